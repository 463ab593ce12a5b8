//go:build linux && !race && !arenacheck

package arena

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// memory is one reserved address range, and the map from page to run in another. The system
// provides each page when it is first written.
type memory struct {
	base   unsafe.Pointer
	data   []byte
	pageTo []uint32
	meta   []byte

	// The page of the kernel, in bytes, and its system call. Tests replace both.
	systemPage int64
	madvise    func(b []byte, advice int) error
}

func (m *memory) reserve(limit int64) error {
	const flags = unix.MAP_PRIVATE | unix.MAP_ANON | unix.MAP_NORESERVE
	limit = limit &^ (pageSize - 1)
	data, err := unix.Mmap(-1, 0, int(limit), unix.PROT_READ|unix.PROT_WRITE, flags)
	if err != nil {
		return err
	}
	meta, err := unix.Mmap(-1, 0, int(limit>>pageShift)*4, unix.PROT_READ|unix.PROT_WRITE, flags)
	if err != nil {
		_ = unix.Munmap(data)
		return err
	}
	// Huge pages would make sparse slabs expensive. A kernel without the feature refuses
	// the advice, which does no harm.
	_ = unix.Madvise(data, unix.MADV_NOHUGEPAGE)
	m.data, m.meta = data, meta
	m.systemPage, m.madvise = int64(os.Getpagesize()), unix.Madvise
	m.base = unsafe.Pointer(unsafe.SliceData(data))
	m.pageTo = unsafe.Slice((*uint32)(unsafe.Pointer(unsafe.SliceData(meta))), limit>>pageShift)
	return nil
}

func (m *memory) release() error {
	if m.data == nil {
		return nil
	}
	err := unix.Munmap(m.data)
	if err2 := unix.Munmap(m.meta); err == nil {
		err = err2
	}
	*m = memory{}
	return err
}

func (m *memory) pages() uint32 { return uint32(len(m.pageTo)) }

func (m *memory) at(ref Ref) unsafe.Pointer { return unsafe.Add(m.base, uintptr(ref)*Unit) }

func (m *memory) guess(ref Ref, offset uintptr) unsafe.Pointer {
	offset += uintptr(ref) * Unit
	if ref == 0 || offset > uintptr(len(m.data))-pageSize {
		return nil
	}
	return unsafe.Add(m.base, offset)
}

func (m *memory) runOf(page uint32) uint32 { return m.pageTo[page] }

func (m *memory) setRun(page, id uint32) { m.pageTo[page] = id }

// extend returns the first page of a new range of pages at top.
func (m *memory) extend(top, pages, limit uint32) (uint32, bool) {
	return top, pages <= limit-top
}

// boundary reports whether the memory of page is not contiguous with the page before.
func (m *memory) boundary(uint32) bool { return false }

// systemPages returns the pages of the kernel that lie entirely within a range of the arena's pages.
// The arena's page is always 4 KiB, but arm64 kernels may have 16 or 64 KiB. madvise refuses an
// unaligned start and rounds the length up, so MADV_DONTNEED would zero live blocks after a free run.
// The partial pages at both ends stay resident.
func (m *memory) systemPages(start, pages uint32) []byte {
	from := (int64(start)<<pageShift + m.systemPage - 1) &^ (m.systemPage - 1)
	to := int64(start+pages) << pageShift &^ (m.systemPage - 1)
	if from >= to {
		return nil
	}
	return m.data[from:to]
}

// populate makes pages resident before they are written. One call for many pages costs a
// fraction of the page faults.
func (m *memory) populate(start, pages uint32) {
	b := m.systemPages(start, pages)
	for len(b) > 0 {
		n := min(len(b), adviseBytes)
		if m.madvise(b[:n], unix.MADV_POPULATE_WRITE) != nil {
			return // a kernel before 5.14: each write makes its page resident
		}
		b = b[n:]
	}
}

// hugeFrom returns the first page from page on at which a huge page can begin.
func (m *memory) hugeFrom(page uint32) uint32 {
	at := uintptr(m.base)>>pageShift + uintptr(page)
	return page + uint32(-at%aheadPages)
}

// populateHuge is populate for aheadPages pages from hugeFrom. The system uses a huge page if it has one.
// Only this one: later it must not join the pages of a sparse slab.
func (m *memory) populateHuge(start, pages uint32) {
	b := m.systemPages(start, pages)
	_ = m.madvise(b, unix.MADV_HUGEPAGE) // refused by a kernel without them
	m.populate(start, pages)
	_ = m.madvise(b, unix.MADV_NOHUGEPAGE)
}

func (m *memory) advise(start, pages uint32) {
	b := m.systemPages(start, pages)
	for len(b) > 0 {
		n := min(len(b), adviseBytes)
		// A refusal leaves the pages resident, as they were.
		_ = m.madvise(b[:n], unix.MADV_DONTNEED)
		b = b[n:]
	}
}
