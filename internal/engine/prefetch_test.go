package engine

import (
	"fmt"
	"sync"
	"testing"
	"unsafe"

	"github.com/redwingdb/redwing/internal/slots"
)

// Prefetch changes nothing, and runs beside writers and flushes without a lock.
func TestPrefetch(t *testing.T) {
	k, err := New(Options{Databases: 2, Shards: 2, Seed: 3})
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	keys, in := make([][]byte, 3*prefetchKeys), make([]slots.Slot, 3*prefetchKeys)
	for i := range keys {
		keys[i] = fmt.Appendf(nil, "key:%d", i)
		in[i] = slots.Of(keys[i])
	}
	a := k.Access(0, 1, ModePrimary)
	put := func() {
		for i := range keys {
			s := slots.Of(keys[i])
			k.Lock(k.Mask(s))
			if err := a.SetString(s, keys[i], keys[i], 0); err != nil {
				t.Error(err)
			}
			k.Unlock(k.Mask(s))
		}
	}
	put()
	var group sync.WaitGroup
	group.Go(func() {
		var sums [PrefetchMax]uint64
		for i := range 2000 {
			k.Prefetch(i&1, i&2 != 0, in[i:], keys[i:i+PrefetchMax+1], &sums)
			k.Prefetch(0, true, []slots.Slot{slots.Of([]byte("no such key")), 0}, [][]byte{[]byte("no such key"), nil}, &sums)
		}
	})
	put()
	k.Own(k.AllShards())
	k.Flush(0)
	k.Disown(k.AllShards())
	put()
	group.Wait()
	if n := k.Len(0); n != int64(len(keys)) {
		t.Errorf("%d keys, want %d", n, len(keys))
	}
	var sums [PrefetchMax]uint64
	if n := testing.AllocsPerRun(100, func() { k.Prefetch(0, false, in, keys[:PrefetchMax], &sums) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
	for i, key := range keys[:PrefetchMax] {
		a.Known(key, sums[i])
		if r, ok := a.Peek(in[i], key); !ok || string(r.Key()) != string(key) {
			t.Fatalf("%s is not found by its known hash", key)
		}
	}
}

// PrefetchElements relies on this.
func TestRootsBeginWithTheirTable(t *testing.T) {
	if unsafe.Offsetof(hashRoot{}.fields)+unsafe.Offsetof(setRoot{}.members)+unsafe.Offsetof(zsetRoot{}.members) != 0 {
		t.Error("a root has something before its table")
	}
}
