package command

import (
	"iter"

	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/slots"
)

// EachKey yields the argument index and slot of each key, where the keys are every step-th argument
// from first on. It prefetches the memory of several keys at once, so that their lookups do not
// wait for memory one after the other. REQUIRES: their shards locked.
func (c *Ctx) EachKey(first, step int) iter.Seq2[int, slots.Slot] {
	return func(yield func(int, slots.Slot) bool) {
		var in [engine.PrefetchMax]slots.Slot
		var keys [engine.PrefetchMax][]byte
		var sums [engine.PrefetchMax]uint64
		defer c.DB.Known(nil, 0) // the access may outlive the arguments
		for i := first; i < len(c.Args); {
			n := 0
			for at := i; at < len(c.Args) && n < len(in); at += step {
				in[n], keys[n] = c.Slot(at), c.Args[at]
				n++
			}
			if sums[0] = 0; n > 1 {
				c.Keyspace.Prefetch(c.DB.DB(), c.Spec.Has(Write), in[:n], keys[:n], &sums)
			}
			for j := range n {
				if sums[j] != 0 {
					c.DB.Known(keys[j], sums[j])
				}
				if !yield(i, in[j]) {
					return
				}
				i += step
			}
		}
	}
}
