package web

import (
	"context"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/redwingdb/redwing/internal/clusterctl"
	"github.com/redwingdb/redwing/internal/slots"
)

// SlotValues is one number for each slot.
type SlotValues struct {
	Metric string `json:"metric"` // keys, calls, cpu_usec, network_bytes or memory_bytes
	// Values are in the order of the slots. null: the nodes do not measure them.
	Values []int64 `json:"values"`
}

// slotMetrics are the names that CLUSTER SLOT-STATS PACKED has for the metrics.
var slotMetrics = map[string]string{"keys": "key-count", "calls": "calls", "cpu_usec": "cpu-usec", "network_bytes": "network-bytes"}

// slotValues asks the primaries for one of slotMetrics.
func (r *reader) slotValues(ctx context.Context, metric string) (*SlotValues, error) {
	addrs, err := r.addrs(ctx, true)
	if err != nil {
		return nil, err
	}
	replies, err := r.askAll(ctx, addrs, "CLUSTER", "SLOT-STATS", "PACKED", slotMetrics[metric])
	if err != nil {
		return nil, err
	}
	out := &SlotValues{Metric: metric}
	for _, reply := range replies {
		for slot, n := range clusterctl.UnpackSlotStats(reply) {
			if out.Values == nil {
				out.Values = make([]int64, slots.Count)
			}
			out.Values[slot] += n
		}
	}
	return out, nil
}

// Key is a key with what it takes.
type Key struct {
	Key    string `json:"key"`
	Type   string `json:"type"`
	Slot   int    `json:"slot"`
	Memory int64  `json:"memory_bytes"`

	denied bool // the user may not measure it
}

// SlotKeys are the first keys of a slot.
type SlotKeys struct {
	Slot int    `json:"slot"`
	Node string `json:"node"` // address of the primary; "": the slot has no owner
	Keys int64  `json:"keys"`
	List []Key  `json:"key_list"`
}

// maxSlotKeys is how many keys of a slot are shown.
const maxSlotKeys = 100

// slotKeys asks the owner of a slot for its keys.
func (r *reader) slotKeys(ctx context.Context, slot int) (*SlotKeys, error) {
	st, err := r.state(ctx)
	if err != nil {
		return nil, err
	}
	n := st.Owner(slots.Slot(slot))
	if n == nil {
		return &SlotKeys{Slot: slot, List: []Key{}}, nil
	}
	replies, err := r.conns.Pipe(ctx, n.Addr, [][]any{{"CLUSTER", "COUNTKEYSINSLOT", slot}, {"CLUSTER", "GETKEYSINSLOT", slot, maxSlotKeys}})
	if err != nil {
		return nil, err
	}
	for _, reply := range replies {
		if err, refused := reply.(error); refused {
			return nil, fmt.Errorf("%s: %w", n.Addr, err)
		}
	}
	out := &SlotKeys{Slot: slot, Node: n.Addr, List: []Key{}}
	out.Keys, _ = replies[0].(int64)
	names, _ := replies[1].([]any)
	for _, name := range names {
		text, _ := name.(string)
		out.List = append(out.List, Key{Key: text, Slot: slot})
	}
	return out, r.measure(ctx, n.Addr, out.List)
}

// measure sets the type and memory of keys on the node at addr. Those that the user may not read stay without.
func (r *reader) measure(ctx context.Context, addr string, keys []Key) error {
	if len(keys) == 0 {
		return nil
	}
	commands := make([][]any, 0, 2*len(keys))
	for i := range keys {
		commands = append(commands, []any{"TYPE", keys[i].Key}, []any{"MEMORY", "USAGE", keys[i].Key})
	}
	replies, err := r.conns.Pipe(ctx, addr, commands)
	if err != nil {
		return err
	}
	for i := range keys {
		keys[i].Type, _ = replies[2*i].(string)
		keys[i].Memory, _ = replies[2*i+1].(int64)
		refusal, _ := replies[2*i+1].(error)
		keys[i].denied = refusal != nil && redis.HasErrorPrefix(refusal, "NOPERM")
	}
	return nil
}
