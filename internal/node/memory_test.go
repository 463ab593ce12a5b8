package node

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/redwingdb/redwing/internal/disk"
)

// Over maxmemory what takes little or frees some still runs, in a transaction too (Redis
// 8.0.6, Valkey 9.1.2).
func TestExpiriesAreSetWithoutMemory(t *testing.T) {
	s := serve(t, disk.OS{}, t.TempDir()).up()
	c := s.dial()
	defer c.Close()
	c.Do("SET", "k", "v")
	c.Do("HSET", "h", "f", "v")
	c.Do("CONFIG", "SET", "maxmemory", "1")
	for _, step := range []struct {
		want  string
		words []string
	}{
		{"-OOM command not allowed when used memory > 'maxmemory'.", []string{"SET", "k", "v"}},
		{"1", []string{"EXPIRE", "k", "100"}},
		{"1", []string{"HEXPIRE", "h", "100", "FIELDS", "1", "f"}},
		{"1", []string{"HPEXPIREAT", "h", "9999999999999", "FIELDS", "1", "f"}},
		{"OK", []string{"MULTI"}},
		{"QUEUED", []string{"GET", "k"}},
		{"QUEUED", []string{"DEL", "k"}},
		{"v\n1", []string{"EXEC"}},
	} {
		if got := c.Do(step.words...); got != step.want {
			t.Errorf("%q: %s, want %s", step.words, got, step.want)
		}
	}
}

// TestEvictionIgnoresItsNotifications goes a little over maxmemory while clients listen for every change of a
// key and do not read.
func TestEvictionIgnoresItsNotifications(t *testing.T) {
	const keys, more = 10_000, 500
	for name, listen := range map[string][][]string{
		"invalidations": {{"hello", "3"}, {"client", "tracking", "on", "bcast"}},
		"events":        {{"psubscribe", "__key*"}},
	} {
		r, port := startForScripts(t, "--maxmemory-policy", "allkeys-lru", "--notify-keyspace-events", "KEA")
		c := dialScripts(t, port)
		set := func(from int) {
			for i := range more {
				c.send("set", fmt.Sprintf("%0200d", from+i), "v")
			}
			for range more {
				if e := errorOf(c.reply()); e != "" {
					t.Fatalf("%s: %s", name, e)
				}
			}
		}
		for i := 0; i < keys; i += more {
			set(i)
		}
		for range 10 {
			listener := dialScripts(t, port)
			for _, request := range listen {
				listener.mustRun(request...)
			}
		}
		c.mustRun("config", "set", "maxmemory", strconv.Itoa(c.usedMemory()+20_000))
		set(keys)
		if left := c.do("dbsize").(float64); left < keys*0.9 || left == keys+more {
			t.Errorf("%s: %v keys are left", name, left)
		}
		r.end()
	}
}

func (c *scriptClient) usedMemory() (bytes int) {
	c.t.Helper()
	_, rest, _ := strings.Cut(fmt.Sprint(c.do("info", "memory")), "used_memory:")
	if _, err := fmt.Sscan(rest, &bytes); err != nil {
		c.t.Fatal(err)
	}
	return bytes
}

// TestEvictionPrecedesRead checks that the read after a write that exceeds maxmemory finds the key evicted.
func TestEvictionPrecedesRead(t *testing.T) {
	r, port := startForScripts(t, "--maxmemory-policy", "volatile-lru")
	defer r.end()
	c := dialScripts(t, port)
	c.mustRun("config", "set", "maxmemory", strconv.Itoa(c.usedMemory()+500_000))
	c.mustRun("setex", "volatile", "10000", "v")
	// One packet, so that eviction in the background cannot come between the two.
	if _, err := fmt.Fprint(c.nc, "setbit big 8000000 0\r\nget volatile\r\n"); err != nil {
		t.Fatal(err)
	}
	c.reply()
	if got := c.reply(); got != nil {
		t.Errorf("the key has %v", got)
	}
}
