package generate

import (
	"math"
	"math/rand/v2"
	"strconv"
)

// BusyStream returns n commands on one stream with two groups, nearly all of them valid: entries are
// added, delivered, claimed and acknowledged out of order, and deleted in every way. It uses the commands
// and options of Redis 8.2.
func BusyStream(seed uint64, n int) [][]string {
	d := &Draw{r: rand.New(rand.NewPCG(seed, 2))}
	key := Keys[0]
	id := func() string {
		if d.Chance(2) {
			return highestID
		}
		return strconv.Itoa(d.N(d.clock + 2))
	}
	small := func() string { return strconv.Itoa(d.N(8)) }
	group := func() string { return d.One("g1", "g1", "g2") }
	consumer := func() string { return d.One("alice", "bob") }
	references := func() []string { return d.Option(80, d.One("acked", "acked", "delref", "keepref")) }
	trim := func() []string {
		words := []string{"maxlen", "=", small()}
		if d.Chance(40) {
			words = []string{"minid", "=", id()}
		}
		if d.Chance(60) {
			words[1] = "~"
			words = cat(words, d.Option(40, "limit", small()))
		}
		return cat(words, references())
	}
	commands := []Command{
		{"xadd", 30, func(d *Draw) []string {
			d.clock++
			at := strconv.Itoa(d.clock) + d.One("", "-*")
			if d.Chance(1) {
				at = highestID
			}
			return cat(key, d.Option(10, trim()...), at, "f", "v")
		}},
		{"xtrim", 5, func(*Draw) []string { return cat(key, trim()) }},
		{"xreadgroup", 12, func(d *Draw) []string {
			return cat("group", group(), consumer(), "count", small(), d.Option(25, "noack"), "streams", key, d.One(">", ">", ">", "0"))
		}},
		{"xack", 10, func(*Draw) []string { return cat(key, group(), id(), id(), id()) }},
		{"xdel", 1, func(*Draw) []string { return cat(key, id()) }},
		{"xdelex", 2, func(*Draw) []string { return cat(key, references(), "ids", "2", id(), id()) }},
		{"xackdel", 2, func(*Draw) []string { return cat(key, group(), references(), "ids", "2", id(), id()) }},
		{"xclaim", 4, func(d *Draw) []string {
			return cat(key, group(), consumer(), "0", id(), id(), d.Option(30, "retrycount", d.One("0", strconv.Itoa(math.MaxInt64))),
				d.Option(20, "idle", "5000"), d.Option(30, "force"), d.Option(30, "justid"), d.Option(20, "lastid", id()))
		}},
		{"xautoclaim", 2, func(d *Draw) []string {
			return cat(key, group(), consumer(), "0", id(), "count", small(), d.Option(30, "justid"))
		}},
		{"xgroup create", 2, func(d *Draw) []string { return cat(key, group(), d.One("0", "$")) }},
		{"xgroup setid", 1, func(d *Draw) []string {
			return cat(key, group(), d.One("$", id()), d.Option(30, "entriesread", small()))
		}},
		{"xgroup delconsumer", 1, func(*Draw) []string { return cat(key, group(), consumer()) }},
		{"xgroup destroy", 1, func(*Draw) []string { return cat(key, "g2") }},
	}
	out := [][]string{{"xgroup", "create", key, "g1", "0", "mkstream"}}
	for len(out) < n {
		out = append(out, d.command(commands))
	}
	return out
}

const highestID = "18446744073709551615-18446744073709551615"
