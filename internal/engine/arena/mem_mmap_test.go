//go:build linux && !race && !arenacheck

package arena

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// TestLargeSystemPages returns free runs to an emulated kernel with larger pages than the arena's. As
// Linux does, the kernel refuses an unaligned start and rounds the length up.
func TestLargeSystemPages(t *testing.T) {
	for _, page := range []int{4 << 10, 16 << 10, 64 << 10} {
		t.Run(fmt.Sprint(page), func(t *testing.T) {
			a, err := New(256 << 20)
			if err != nil {
				t.Fatal(err)
			}
			defer a.Close()
			returned := 0
			a.mem.systemPage = int64(page)
			a.mem.madvise = func(b []byte, advice int) error {
				if len(b) == 0 {
					return nil
				}
				from := int(uintptr(unsafe.Pointer(&b[0])) - uintptr(a.mem.base))
				if from%page != 0 {
					t.Errorf("advice %d at the unaligned offset %d", advice, from)
					return unix.EINVAL
				}
				if advice == unix.MADV_DONTNEED {
					n := (len(b) + page - 1) / page * page
					clear(a.mem.data[from : from+n])
					returned += n
				}
				return nil
			}
			r := rand.New(rand.NewPCG(1, 2))
			refs, sizes := make([]Ref, 200), make([]int, 200)
			for i := range refs {
				if h, ok := a.TakeAhead(); ok {
					a.Populate(h)
				}
				sizes[i] = 40_000 + r.IntN(200_000)
				if refs[i], err = a.Alloc(sizes[i]); err != nil {
					t.Fatal(err)
				}
				copy(a.Bytes(refs[i], sizes[i]), bytes.Repeat([]byte{0xff}, sizes[i]))
			}
			a.GiveBackAhead()
			returned = 0
			for i := 0; i < len(refs); i += 2 {
				a.Free(refs[i])
			}
			for idle, ok := a.TakeIdle(); ok; idle, ok = a.TakeIdle() {
				a.Advise(idle)
				a.PutBack(idle)
			}
			for i := 1; i < len(refs); i += 2 {
				if at := bytes.IndexByte(a.Bytes(refs[i], sizes[i]), 0); at >= 0 {
					t.Errorf("live block %d was zeroed at byte %d", i, at)
				}
			}
			if returned == 0 {
				t.Error("no page was returned")
			}
		})
	}
}
