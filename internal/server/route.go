package server

import (
	"bytes"
	"strconv"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// KeySlot is one key of a request: its index among the arguments, its slot and its database.
type KeySlot struct {
	Arg  int
	Slot slots.Slot
	DB   int32
}

// Access is what a session has said about where it reads and writes.
type Access struct {
	ReadOnly bool // READONLY: reads may be served by a replica
	Asking   bool // ASKING: an importing slot may be used
	// Applied is the replication offset of this replica. It is set only with ReadOnly.
	Applied int64
}

// Lease tells until when this node may serve a shard at a term (clock.Mono).
type Lease struct {
	Now   int64
	Until func(shard topology.ShardID, term uint64) int64
}

// VerdictKind says where a command may run.
type VerdictKind uint8

const (
	Serve       VerdictKind = iota // here
	Moved                          // at Node
	Ask                            // at Node, this once
	TryAgain                       // nowhere until the slot has moved as a whole
	CrossSlot                      // nowhere: its keys are in different slots
	DownUnowned                    // nowhere: no shard owns the slot
	DownLease                      // not here: the lease is over
)

// String names k for tests and logs.
func (k VerdictKind) String() string {
	return [...]string{"Serve", "Moved", "Ask", "TryAgain", "CrossSlot", "DownUnowned", "DownLease"}[k]
}

// Verdict is Route's answer.
type Verdict struct {
	Kind VerdictKind
	Slot slots.Slot
	// Shard owns Slot; nil without keys or owner.
	Shard *topology.Shard
	// Node is where to go for Moved and Ask.
	Node *topology.Node
}

// Route decides where a command may run. It never blocks and reads only at, which is immutable.
//
//	owner is me, slot stable            -> Serve      keys in different slots      -> CrossSlot
//	owner is elsewhere                  -> Moved      migrating, every key absent  -> Ask
//	several keys, some already moved    -> TryAgain   slot unowned, lease expired  -> Down
//	this node has just left the cluster -> Moved
//
// flags are the command's, for EXEC together with those of its queue. present reports whether a
// key exists. It is asked only about keys of open slots, with their shard locked; nil means
// that all exist. The order of the rules is that of Redis 7.2, cluster.c, getNodeByQuery.
func Route(at *localView, flags command.Flags, keys []KeySlot, access Access, lease Lease, present func(arg int) bool) Verdict {
	if len(keys) == 0 {
		return Verdict{}
	}
	slot := keys[0].Slot
	for _, k := range keys[1:] {
		if k.Slot != slot {
			return Verdict{Kind: CrossSlot}
		}
	}
	v, self := at.view, at.self
	owner := v.Owner(slot)
	if owner == nil {
		return routeLeft(v, self, slot, lease.Now)
	}
	// A message on a shard channel is no data: no lease is asked for, and replicas carry
	// it too.
	channel := flags&command.PubSub != 0
	if owner.Primary == self {
		if channel {
			return Verdict{Slot: slot, Shard: owner}
		}
		if lease.Until(owner.ID, owner.Term) <= lease.Now {
			return Verdict{Kind: DownLease, Slot: slot, Shard: owner}
		}
		if len(owner.Open) == 0 {
			return Verdict{Slot: slot, Shard: owner}
		}
		return routeMigrating(v, owner, keys, present)
	}
	if mine := v.ShardOf(self); mine != nil {
		primary, reads := mine.Primary == self, access.ReadOnly && flags&command.Write == 0
		switch asking := access.Asking || flags&command.Asking != 0; {
		case mine == owner && channel && flags&command.Write == 0:
			return Verdict{Slot: slot, Shard: owner}
		case mine == owner && reads && !v.MayLackMovedKeys(owner, slot, access.Applied):
			return routeMigrating(v, owner, keys, present)
		case asking && (primary || reads) && mine.OpenSlotAt(slot) != nil && mine != owner:
			if primary && lease.Until(mine.ID, mine.Term) <= lease.Now {
				return Verdict{Kind: DownLease, Slot: slot, Shard: mine}
			}
			return routeImporting(mine, keys, present)
		}
	}
	return Verdict{Moved, slot, owner, v.Node(owner.Primary)}
}

// routeLeft routes to a slot that has no owner. A node that has left a cluster sends clients with an
// old slot map back to it for a while.
func routeLeft(v *topology.View, self topology.NodeID, slot slots.Slot, now int64) Verdict {
	if left := v.Former(now); left != nil {
		if owner := left.Owner(slot); owner != nil && owner.Primary != self {
			return Verdict{Kind: Moved, Slot: slot, Node: left.Node(owner.Primary)}
		}
	}
	return Verdict{Kind: DownUnowned, Slot: slot}
}

// routeMigrating routes to a slot of this node's shard, which may be migrating.
func routeMigrating(v *topology.View, owner *topology.Shard, keys []KeySlot, present func(arg int) bool) Verdict {
	slot := keys[0].Slot
	here := Verdict{Slot: slot, Shard: owner}
	open := owner.OpenSlotAt(slot)
	if open == nil || open.State != topology.Migrating || present == nil {
		return here
	}
	there, missing := 0, 0
	for _, k := range keys {
		if present(k.Arg) {
			there++
		} else {
			missing++
		}
	}
	switch {
	case missing == 0:
		return here
	case there > 0:
		return Verdict{Kind: TryAgain, Slot: slot, Shard: owner}
	}
	if peer := v.PeerShard(owner, open); peer != nil {
		return Verdict{Ask, slot, owner, v.Node(peer.Primary)}
	}
	return here // the peer has left: the slot is whole here
}

// routeImporting routes an asking request to a slot that this node's shard imports.
func routeImporting(mine *topology.Shard, keys []KeySlot, present func(arg int) bool) Verdict {
	slot := keys[0].Slot
	if len(keys) > 1 && present != nil {
		for _, k := range keys {
			if !present(k.Arg) {
				return Verdict{Kind: TryAgain, Slot: slot, Shard: mine}
			}
		}
	}
	return Verdict{Slot: slot, Shard: mine}
}

// withoutRepeats returns only the first of keys if all are the same key, which cannot be split between
// two nodes. names has their names, by KeySlot.Arg.
func withoutRepeats(keys []KeySlot, names [][]byte) []KeySlot {
	for _, k := range keys {
		if k.DB != keys[0].DB || !bytes.Equal(names[k.Arg], names[keys[0].Arg]) {
			return keys
		}
	}
	return keys[:min(len(keys), 1)]
}

// reach says how a client reaches this node, and so which addresses of others it can use.
type reach struct{ secure, ipv6 bool }

// clientAddr is where such a client reaches node, as redirections name it.
func (r reach) clientAddr(n *topology.Node, endpoint func(*topology.Node) string) string {
	n = n.ForClients(r.ipv6)
	return endpoint(n) + ":" + strconv.Itoa(n.Addr.PortFor(r.secure))
}

// reply returns the error that a client gets for a verdict other than Serve. endpoint
// names the host of a node for clients.
func (v *Verdict) reply(endpoint func(*topology.Node) string, client reach) *resp.Error {
	switch v.Kind {
	case Moved, Ask:
		word := "MOVED"
		if v.Kind == Ask {
			word = "ASK"
		}
		if v.Node == nil {
			return resp.ErrClusterDown
		}
		return resp.Redirect(word, uint16(v.Slot), client.clientAddr(v.Node, endpoint))
	case TryAgain:
		return resp.ErrTryAgain
	case CrossSlot:
		return resp.ErrCrossSlot
	case DownUnowned:
		return resp.ErrClusterDownUnserved
	}
	return resp.ErrClusterDown
}
