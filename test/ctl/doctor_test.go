package ctl

import (
	"testing"

	"github.com/redis/go-redis/v9"
)

// TestDoctor lets the doctor read the replies of a real node.
func TestDoctor(t *testing.T) {
	t.Parallel()
	d := newDev(t, 1, 0, 0, "--cluster-slot-stats-enabled", "no")
	d.up()
	do := func(args ...any) {
		t.Helper()
		if err := ask(d.addr(0), func(c *redis.Client) error { return c.Do(t.Context(), args...).Err() }); err != nil {
			t.Fatal(err)
		}
	}
	d.ctl("doctor").want(t, 0, "are not measured")

	do("CONFIG", "SET", "cluster-slot-stats-enabled", "yes", "maxmemory", "1000000gb")
	do("SET", "b", 1)
	d.ctl("doctor").want(t, 0, "no slot takes much", "may use more than its machine has")

	const busy = `
		local function micros() local t = redis.call('TIME') return t[1] * 1e6 + t[2] end
		local began = micros()
		while micros() - began < 3e5 do end
		return 1`
	for range 4 {
		do("EVAL", busy, 1, "b")
	}
	d.ctl("doctor").want(t, 0, "of its time on slot 3300")
}
