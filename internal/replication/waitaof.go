package replication

import (
	"strconv"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/resp"
)

// Texts of WAITAOF. Source: Redis 7.2, replication.c.
var (
	errWaitAOFReplica = resp.NewError("ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas are just local and are not propagated.")
	errWaitAOFOff     = resp.NewError("ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.")
	errWaitAOFLocal   = resp.NewError("ERR value is out of range, value must between 0 and 1")
)

// AOF is the append-only file, as replication uses it. Its methods take no lock.
type AOF interface {
	// Enabled reports whether this node is configured to have one (appendonly).
	Enabled() bool
	// Synced returns the offset up to which the effect log is on disk. ok is false if that is
	// unknown, because there is no file, or not yet.
	Synced() (offset int64, ok bool)
}

// noAOF is the AOF of a node that has none.
type noAOF struct{}

func (noAOF) Enabled() bool         { return false }
func (noAOF) Synced() (int64, bool) { return 0, false }

// waitAOF is WAITAOF numlocal numreplicas timeout. It waits until numlocal (0 or 1) and numreplicas
// copies have the writes of this connection on disk, or for the timeout, and replies whether this
// node has and how many replicas have.
func (r *Replication) waitAOF(c *command.Ctx) error {
	w := &waiter{aof: true}
	var ok bool
	if w.local, ok = command.ParseInt(c.Args[1]); !ok {
		return resp.ErrNotInteger
	}
	if w.local < 0 || w.local > 1 {
		return errWaitAOFLocal
	}
	if w.want, ok = command.ParseInt(c.Args[2]); !ok {
		return resp.ErrNotInteger
	}
	if w.want < 0 {
		return resp.ErrPositiveOutOfRange
	}
	return r.await(c, 3, w)
}

// waitError returns an error if w cannot wait on this node.
func (r *Replication) waitError(w *waiter) *resp.Error {
	switch {
	case !w.aof:
		return nil // wait has checked the role before the arguments
	case r.isReplica.Load():
		return errWaitAOFReplica
	case w.local > 0 && !r.o.AOF.Enabled():
		return errWaitAOFOff
	}
	return nil
}

// syncedLocally returns 1 if the log is on disk up to offset, otherwise 0.
func (r *Replication) syncedLocally(offset int64) int64 {
	if at, ok := r.o.AOF.Synced(); ok && at >= offset {
		return 1
	}
	return 0
}

// AOFSynced is called when more of the log is on disk, or when the append-only file was turned on
// or off. It does not block for long, since the lock of the file may be held.
func (r *Replication) AOFSynced() {
	if _, on := r.o.AOF.Synced(); !on {
		r.fileOutdated.Store(false)
	}
	if r.ack.due.Swap(false) {
		wake(r.ack.wake)
	}
	if r.waiterCount.Load() == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for w := range r.mu.waiters {
		if w.aof && !w.woken && (w.met(r.countLocked(w)) || r.waitError(w) != nil) {
			w.woken = true
			w.wake()
		}
	}
}

// ack acknowledges what has been applied, and how much of it is on disk.
func (st *stream) ack() error {
	r := st.r
	outdated := r.fileOutdated.Load()
	words := []string{"REPLCONF", "ACK", strconv.FormatInt(r.acknowledged(), 10)}
	if at, ok := r.o.AOF.Synced(); ok && !outdated {
		words = append(words, "FACK", strconv.FormatInt(at, 10))
	} else if r.o.InSync.needsFile() {
		words = append(words, ackVolatile, "1")
	}
	return st.send(words...)
}

// acknowledged returns the offset that this node may acknowledge.
func (r *Replication) acknowledged() int64 {
	end := r.o.Log.Offset()
	if r.o.InSync.diskOnly() {
		at, _ := r.o.AOF.Synced()
		end = min(end, at)
	}
	return end
}
