package replication

import (
	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/persist"
)

// Position returns where in the stream this node's data are, for a file that is begun now. It
// returns persist.ErrNoData while they are being replaced. REQUIRES: all shards locked.
func (r *Replication) Position() (persist.Position, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.data.dirty {
		return persist.NoPosition, persist.ErrNoData
	}
	p := persist.Position{Offset: r.o.Log.StartOffset(), StreamDB: -1, Identity: r.mu.data.identity.String()}
	if r.isReplica.Load() {
		p.StreamDB = r.mu.data.streamDB
	}
	// A node that restarts without its staged slots cannot continue the stream.
	var whole bool
	p.Stages, whole = r.stages()
	if r.o.Log.Backlog().On && r.o.Log.Refused() == 0 && whole {
		p.ReplID = string(r.mu.data.history.id)
	}
	return p, nil
}

// stages calls Options.Stages.
func (r *Replication) stages() (stages string, ok bool) {
	if r.o.Stages == nil {
		return "", true
	}
	return r.o.Stages()
}

// Recover records that the data of this node, just loaded from a file, are at position p. As a
// replica the node can continue from there. As a primary it begins a new history, which its old
// replicas share if they have no more than the file. REQUIRES: no write yet, and no shard locked;
// Follow or Promote comes next.
func (r *Replication) Recover(p persist.Position) {
	backlog := r.settings().BacklogBytes
	ks := r.o.Keyspace
	ks.Lock(ks.AllShards())
	defer ks.Unlock(ks.AllShards())
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.data.recovered = true
	r.mu.data.identity, _ = ParseIdentity(p.Identity) // a file of another server has none
	r.o.Log.Reset(p.Offset)
	if !validID(p.ReplID) {
		return
	}
	r.mu.data.history = history{id: ID(p.ReplID), id2: noID, second: -1}
	r.mu.data.streamDB = p.StreamDB
	r.o.Log.SetBacklog(true, backlog)
}

// dropOtherShard drops the data if they are from a file of another shard than the one whose primary
// this node becomes. The node has joined its shard later, and has none of that shard's data.
func (r *Replication) dropOtherShard(identity Identity) {
	r.mu.Lock()
	foreign := r.mu.data.recovered && identity != (Identity{}) && r.mu.data.identity != (Identity{}) && !r.mu.data.identity.sameShard(identity)
	if foreign {
		r.log.Warn("the file belongs to another shard: its data is discarded", zap.String("mark", r.mu.data.identity.String()))
		r.mu.data.recovered, r.mu.data.identity, r.mu.data.history = false, Identity{}, newHistory()
	}
	r.mu.Unlock()
	if !foreign {
		return
	}
	ks := r.o.Keyspace
	all := ks.AllShards()
	ks.Own(all)
	r.observers.BeforeReplace()
	ks.FlushAll()
	ks.FlushStaged()
	ks.Disown(all)
	if r.o.OnDropData != nil {
		r.o.OnDropData()
	}
	ks.NoteMoved(1)
}

// Identity returns whose data this node has.
func (r *Replication) Identity() Identity {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.data.identity
}
