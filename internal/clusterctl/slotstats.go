package clusterctl

import (
	"encoding/binary"
	"iter"
	"strings"

	"github.com/redwingdb/redwing/internal/slots"
)

// UnpackSlotStats yields each slot with its number from a reply to CLUSTER SLOT-STATS PACKED. It yields
// nothing if the node does not measure the metric, or if reply is nil.
func UnpackSlotStats(reply any) iter.Seq2[int, int64] {
	return func(yield func(int, int64) bool) {
		text, _ := reply.(string)
		packed := strings.NewReader(text)
		for slot := range slots.Count {
			n, err := binary.ReadUvarint(packed)
			if err != nil || !yield(slot, int64(n)) {
				return
			}
		}
	}
}
