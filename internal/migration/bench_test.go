package migration

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// BenchmarkMove moves values of 1 KB from one primary to another and back. It reports the CPU time of
// both sides, since its own time depends on what else the machine does.
func BenchmarkMove(b *testing.B) {
	c, a1, a2, b1, b2 := newCluster(b)
	a2.stop()
	b2.stop()
	const keys = 100_000
	set := slots.SetOf(slots.Range{From: 0, To: 4095})
	value := make([]byte, 1024)
	all := a1.ks.AllShards()
	a1.ks.Lock(all)
	db := a1.ks.Access(0, 0, engine.ModeApply)
	for i := range keys {
		slot := slots.Slot(i % 4096)
		if err := db.SetString(slot, fmt.Appendf(nil, "{%s}:%d", slots.Tag(slot), i), value, 0); err != nil {
			b.Fatal(err)
		}
	}
	a1.ks.Unlock(all)
	b.SetBytes(keys * 1024)
	from, to, nodes := shardA, shardB, []*testNode{a1, b1}
	began := cpuTime(b)
	for b.Loop() {
		job, err := nodes[0].mover.Begin(c.ctx, from, to, set, topology.Waivers{})
		if err != nil {
			b.Fatal(err)
		}
		for c.log.newest.Load().Move(job).IsOpen() {
			time.Sleep(time.Millisecond)
		}
		from, to = to, from
		nodes[0], nodes[1] = nodes[1], nodes[0]
	}
	b.ReportMetric(float64(cpuTime(b)-began)/float64(b.N)/keys, "cpu-ns/key")
}

// cpuTime returns the CPU time that this process has used, in nanoseconds.
func cpuTime(b *testing.B) int64 {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return u.Utime.Nano() + u.Stime.Nano()
}
