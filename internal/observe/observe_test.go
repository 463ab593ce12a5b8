package observe

import (
	"bytes"
	"strings"
	"testing"
	"time"
)

func TestBuckets(t *testing.T) {
	last := -1
	for nanos := int64(0); nanos < 1<<maxBits; nanos += max(1, nanos/100) {
		i := int(Bucket(nanos))
		if i != last && i != last+1 {
			t.Fatalf("%d ns: bucket %d after %d", nanos, i, last)
		}
		last = i
		end := bucketEnd(i)
		if nanos >= end || i > 0 && nanos < bucketEnd(i-1) {
			t.Fatalf("%d ns is in bucket %d, which ends at %d", nanos, i, end)
		}
		if width := end - nanos; width > max(1<<unitBits, nanos/16+1) {
			t.Fatalf("%d ns: the bucket ends %d ns later", nanos, width)
		}
	}
	if got := Bucket(1 << 40); int(got) != buckets-1 {
		t.Errorf("more than a second: bucket %d of %d", got, buckets)
	}
}

func TestDistribution(t *testing.T) {
	var h Histogram
	h.Add(Bucket(900), 50)
	h.Add(Bucket(3000), 49)
	h.Add(Bucket(1_000_000), 1)
	d := h.Distribution()
	for _, want := range []struct {
		percent  float64
		from, to int64
	}{{0, 900, 1024}, {50, 900, 1024}, {51, 3000, 3200}, {99, 3000, 3200}, {100, 1_000_000, 1_070_000}} {
		if got := d.Percentile(want.percent); got < want.from || got >= want.to {
			t.Errorf("percentile %g: %d ns", want.percent, got)
		}
	}
	if share := d.Nanos() / (50*900 + 49*3000 + 1_000_000); share < 0.97 || share > 1.03 {
		t.Errorf("%.0f ns in all", d.Nanos())
	}
	below := map[int64]uint64{}
	d.EachPower(func(micros int64, calls uint64) { below[micros] = calls })
	for micros, want := range map[int64]uint64{1: 50, 2: 50, 4: 99, 33: 99, 528: 99, 1056: 100, 1082130: 100} {
		if below[micros] != want {
			t.Errorf("%d calls below %d us, want %d", below[micros], micros, want)
		}
	}
}

func TestLogIsBounded(t *testing.T) {
	o := New()
	set := Settings{SlowMicros: 5, SlowLen: 3, RequestBytes: -1, ReplyBytes: -1}
	o.Configure(set)
	if o.Notable(4999) || !o.Notable(5000) || o.Large(1<<30) || o.Slow.Wants(4) || !o.Slow.Wants(5) {
		t.Error("the thresholds do not hold")
	}
	for i := range 10 {
		o.Slow.Add(int64(i), [][]byte{[]byte("get")}, "a:1", "")
	}
	if got := o.Slow.Newest(-1); len(got) != 3 || got[0].ID != 9 || got[2].Value != 7 {
		t.Errorf("entries %+v", got)
	}
	if got := o.Slow.Newest(1); len(got) != 1 || got[0].ID != 9 {
		t.Errorf("the newest %+v", got)
	}
	set.SlowLen = 0
	o.Configure(set)
	o.Slow.Add(1, nil, "", "")
	if n := o.Slow.Len(); n != 0 {
		t.Errorf("%d entries with a length of 0", n)
	}
	set.SlowMicros = -1
	o.Configure(set)
	if o.Notable(1 << 62) {
		t.Error("a log that is off wants commands")
	}
}

// TestGraph has the delays and the drawing of a redis-server 7.0.15.
func TestGraph(t *testing.T) {
	var e Events
	e.threshold.Store(1)
	for _, s := range []Sample{{1000, 17}, {1002, 12}, {1002, 40}, {1003, 76}, {1003, 3}} {
		e.add("command", s)
	}
	ev, ok := e.Get("COMMAND")
	want := "command - high 76 ms, low 17 ms (all time high 76 ms)\n" + strings.Repeat("-", 80) +
		"\n  #\n  |\n o|\n_||\n   \n532\nsss\n"
	if got := ev.Graph(time.Unix(1005, 0)); !ok || got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
	if report := e.Report(); !strings.Contains(report, "command: 3 times (44 ms on average, mean deviation 21 ms") {
		t.Error(report)
	}
	for i := range 1000 {
		e.add("command", Sample{int64(2000 + i), 1})
	}
	if ev, _ = e.Get("command"); len(ev.Samples) != eventSamples || ev.Max != 76 || e.Reset("x", "command") != 1 || len(e.All()) != 0 {
		t.Errorf("%d samples, longest %d ms", len(ev.Samples), ev.Max)
	}
	e.Add("command", time.Millisecond-1)
	if len(e.All()) != 0 {
		t.Error("a delay below the threshold is kept")
	}
}

func TestLine(t *testing.T) {
	got := AppendLine(nil, time.UnixMicro(1_700_000_000_000_042), 3, "lua", [][]byte{[]byte("set"), []byte("a\"\\\n\r\t\a\b\v\x00\xff~")})
	if want := `+1700000000.000042 [3 lua] "set" "a\"\\\n\r\t\a\b\x0b\x00\xff~"` + "\r\n"; !bytes.Equal(got, []byte(want)) {
		t.Errorf("%s want %s", got, want)
	}
}
