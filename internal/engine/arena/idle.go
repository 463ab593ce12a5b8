package arena

const (
	// minIdlePages is the length of the shortest free run that is returned to the system.
	minIdlePages = 4
	// adviseBytes is the length of one madvise call: a multiple of every kernel's page size.
	adviseBytes = 2 << 20
)

// Idle is a free run that is being returned to the system.
type Idle struct{ id, start, pages uint32 }

// IdleBytes returns the free bytes that may still be resident. It may be called without
// the owner's lock.
func (a *Arena) IdleBytes() int64 { return a.dirty.Load() << pageShift }

// TakeIdle takes a free run off the free lists, if there is one that is long enough. The
// caller then calls Advise without the arena's lock, and PutBack with it.
func (a *Arena) TakeIdle() (Idle, bool) {
	for bin := len(a.bins.head) - 1; bin >= binOf(minIdlePages); bin-- {
		id := a.bins.head[bin]
		for range binProbes {
			if id == 0 {
				break
			}
			if a.runs[id].used >= minIdlePages {
				return a.takeIdle(id), true
			}
			id = a.runs[id].next
		}
	}
	return Idle{}, false
}

// takeIdle takes the whole run, however long. The rest of a part would be merged with it
// again, and it would not be known which part is done.
func (a *Arena) takeIdle(id uint32) Idle {
	a.unlinkFree(id)
	r := &a.runs[id]
	r.kind, r.used = runAdvising, 0
	a.setEnds(id)
	return Idle{id, r.start, r.pages}
}

// Advise returns the pages of i to the system. It needs no lock.
func (a *Arena) Advise(i Idle) { a.mem.advise(i.start, i.pages) }

// PutBack adds i to the free lists again.
func (a *Arena) PutBack(i Idle) { a.freeRun(i.id, 0) }
