package migration

import (
	"sync"

	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// departed holds the slots that the primary's stream has dropped before this replica's View shows that
// they have left. The stream and the topology log reach a replica independently. By its old View the
// replica would serve READONLY clients, and tell them that keys do not exist. They wait instead, and are
// redirected.
type departed struct {
	holds *Holds

	mu    sync.Mutex // before Holds.mu
	slots slots.Set
	index uint64 // of the newest View by which the primary has dropped some of the slots
}

const departedHolder = "departed"

// add holds set until the View has index. REQUIRES: the shards of set locked.
func (d *departed) add(set *slots.Set, index uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.slots.Union(set)
	d.index = max(d.index, index)
	d.holds.set(departedHolder, &d.slots, slots.HoldAll, stagedSlots)
}

// follow ends the hold if v is new enough. Only a replica keeps it: the append-only file of another
// node may have indexes of a log that was recovered since, or of another cluster.
func (d *departed) follow(v *topology.View, self topology.NodeID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := v.ShardOf(self); s == nil || s.Primary == self || v.Index >= d.index {
		d.releaseLocked()
	}
}

// release ends the hold.
func (d *departed) release() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.releaseLocked()
}

// releaseLocked REQUIRES: d.mu held.
func (d *departed) releaseLocked() {
	if !d.slots.Empty() {
		d.slots, d.index = slots.Set{}, 0
		d.holds.Lower(departedHolder)
	}
}
