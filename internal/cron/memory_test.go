package cron

import (
	"strconv"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/slots"
)

// deletions appends the deletion of each evicted key to a log.
type deletions struct{ log *effects.Log }

func (d deletions) Append(slot slots.Slot, db int, e engine.Effect) {
	d.log.AppendEntry(slot, db, []byte("UNLINK"), e.Key)
}

// TestEvictionDoesNotChaseBacklog evicts keys that are smaller than their deletions into an empty backlog.
func TestEvictionDoesNotChaseBacklog(t *testing.T) {
	const keys = 20_000
	log := effects.NewLog(effects.Options{BacklogBytes: 64 << 20})
	defer log.Close()
	log.SetBacklog(true, 0)
	ks, err := engine.New(engine.Options{Seed: 1, Sink: deletions{log}})
	if err != nil {
		t.Fatal(err)
	}
	defer ks.Close()
	db := ks.Access(0, 1, engine.ModePrimary)
	ks.Lock(ks.AllShards())
	for i := range keys {
		key := []byte("{k}" + strconv.Itoa(i))
		if err := db.SetString(slots.Of(key), key, []byte("v"), 0); err != nil {
			t.Fatal(err)
		}
	}
	ks.Unlock(ks.AllShards())
	m := NewMemory(ks, log)
	ks.SetEviction(engine.EvictionSettings{LimitBytes: ks.CountedBytes() - 20_000, Policy: engine.AllKeysRandom})
	for ks.OverLimit() && ks.Evict(1, time.Minute) != engine.EvictFailed {
		m.Count()
	}
	if left := ks.Len(0); left < keys*0.9 || left == keys {
		t.Errorf("%d keys are left", left)
	}
	before := m.BacklogBytes()
	log.AppendEntry(0, 0, []byte("SET"), []byte("k"), make([]byte, 1000))
	if m.Count(); m.BacklogBytes() < before+1000 {
		t.Errorf("a write of 1000 bytes counts as %d", m.BacklogBytes()-before)
	}
}
