package web

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Command is how one command ran on all nodes in the last seconds.
type Command struct {
	Name  string `json:"command"`
	Calls int64  `json:"calls"` // since the nodes have started
	// PerSecond and the percentiles are about the time since the answer before, or since the nodes have started.
	PerSecond float64 `json:"calls_per_second"`
	// The percentiles are rounded up to a power of two.
	P50  int64 `json:"p50_usec"`
	P99  int64 `json:"p99_usec"`
	P999 int64 `json:"p999_usec"`
	// Monitoring is set for commands that look at the server, as this page does many times a second.
	Monitoring bool `json:"monitoring"`
}

// monitors reports whether a command, named as in LATENCY HISTOGRAM, is one of those that the page sends.
func monitors(name string) bool {
	switch container, _, _ := strings.Cut(name, "|"); container {
	case "client", "cluster", "config", "hello", "hotkeys", "info", "latency", "memory", "slowlog", "type":
		return true
	}
	return false
}

// calls are the calls of one command, and how many of them took up to a number of microseconds, by ranges.
type calls struct {
	count  int64
	byTime map[int64]int64
}

// commandRates remembers the counts of each node, so that two of them make a rate.
type commandRates struct {
	at     time.Time
	before map[string]map[string]calls // by node and command
}

// next returns the commands of all nodes, busiest first. now has the counts of each node at the time at.
func (r *commandRates) next(at time.Time, now map[string]map[string]calls) []Command {
	sums, totals := map[string]*calls{}, map[string]int64{}
	for node, commands := range now {
		for name, c := range commands {
			sum := sums[name]
			if sum == nil {
				sum = &calls{byTime: map[int64]int64{}}
				sums[name] = sum
			}
			totals[name] += c.count
			if r.before != nil && r.before[node] == nil {
				continue // it did not answer the last time, so the age of its calls is unknown
			}
			old := r.before[node][name]
			if old.count > c.count { // it has started again
				old = calls{}
			}
			sum.count += c.count - old.count
			for usec, n := range c.byTime {
				sum.byTime[usec] += max(0, n-old.byTime[usec])
			}
		}
	}
	seconds := at.Sub(r.at).Seconds()
	out := make([]Command, 0, len(sums))
	for name, sum := range sums {
		c := Command{Name: name, Monitoring: monitors(name), Calls: totals[name], P50: sum.percentile(0.5), P99: sum.percentile(0.99), P999: sum.percentile(0.999)}
		if r.before != nil {
			c.PerSecond = float64(sum.count) / seconds
		}
		out = append(out, c)
	}
	slices.SortFunc(out, func(a, b Command) int {
		return cmp.Or(cmp.Compare(b.PerSecond, a.PerSecond), cmp.Compare(b.Calls, a.Calls), cmp.Compare(a.Name, b.Name))
	})
	r.at, r.before = at, now
	return out
}

// percentile returns the time that a share of the calls did not exceed.
func (c *calls) percentile(share float64) int64 {
	var total, sum int64
	var times []int64
	for usec, n := range c.byTime {
		total += n
		times = append(times, usec)
	}
	slices.Sort(times)
	for _, usec := range times {
		if sum += c.byTime[usec]; float64(sum) >= share*float64(total) && total > 0 {
			return usec
		}
	}
	return 0
}

// parseHistograms parses the reply of LATENCY HISTOGRAM: for each command its calls, and how many took less than
// each of some times.
func parseHistograms(reply any) map[string]calls {
	out := map[string]calls{}
	for name, v := range pairs(reply) {
		fields := pairs(v)
		c := calls{byTime: map[int64]int64{}}
		c.count, _ = fields["calls"].(int64)
		below := int64(0)
		list, _ := fields["histogram_usec"].([]any)
		for i := 0; i+1 < len(list); i += 2 { // in order of time
			usec, _ := list[i].(int64)
			upTo, _ := list[i+1].(int64)
			c.byTime[usec] = upTo - below
			below = upTo
		}
		out[name] = c
	}
	return out
}

// pairs returns the fields of a list of name, value, ...
func pairs(reply any) map[string]any {
	list, _ := reply.([]any)
	out := make(map[string]any, len(list)/2)
	for i := 0; i+1 < len(list); i += 2 {
		out[fmt.Sprint(list[i])] = list[i+1]
	}
	return out
}

// readCommands asks all nodes how their commands run.
func (r *reader) readCommands(ctx context.Context) ([]Command, error) {
	addrs, err := r.addrs(ctx, false)
	if err != nil {
		return nil, err
	}
	replies, err := r.askAll(ctx, addrs, "LATENCY", "HISTOGRAM")
	if err != nil {
		return nil, err
	}
	now := map[string]map[string]calls{}
	for i, reply := range replies {
		if reply != nil {
			now[addrs[i]] = parseHistograms(reply)
		}
	}
	return r.commands.next(time.Now(), now), nil
}
