package admin

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/observe"
	"github.com/redwingdb/redwing/internal/resp"
)

func (d *Deps) latencySpec(top func(command.Spec) command.Spec) command.Spec {
	sub := func(name string, arity int, since, summary, complexity string, run command.Handler) command.Spec {
		return top(command.Spec{Name: name, Arity: arity, Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
			Since: since, Summary: summary, Complexity: complexity, Run: run,
			Tips: []string{"nondeterministic_output", "request_policy:all_nodes", "response_policy:special"}})
	}
	reset := sub("reset", -2, "2.8.13", "Resets the latency data for one or more events.", "O(1)", d.latencyReset)
	reset.Tips = []string{"request_policy:all_nodes", "response_policy:all_succeeded"}
	help := sub("help", 2, "2.8.13", "Returns helpful text about the different subcommands.", "O(1)", latencyHelp)
	help.Flags, help.Tips = command.Loading|command.Stale, nil
	return top(command.Spec{Name: "latency", Arity: -2, Since: "2.8.13",
		Summary: "A container for latency diagnostics commands.", Complexity: "Depends on subcommand.",
		Subs: []command.Spec{
			sub("doctor", 2, "2.8.13", "Returns a human-readable latency analysis report.", "O(1)", d.latencyDoctor),
			sub("graph", 3, "2.8.13", "Returns a latency graph for an event.", "O(1)", d.latencyGraph),
			sub("histogram", -2, "7.0.0", "Returns the cumulative distribution of latencies of a subset or all commands.",
				"O(N) where N is the number of commands with latency information being retrieved.", d.latencyHistogram),
			sub("history", 3, "2.8.13", "Returns timestamp-latency samples for an event.", "O(1)", d.latencyHistory),
			sub("latest", 2, "2.8.13", "Returns the latest latency samples for all events.", "O(1)", d.latencyLatest),
			reset, help,
		}})
}

func (d *Deps) latencyLatest(c *command.Ctx) error {
	events := d.Observe.Events.All()
	c.Out.Array(len(events))
	for i := range events {
		ev := &events[i]
		last := ev.Samples[len(ev.Samples)-1]
		c.Out.Array(4)
		c.Out.BulkString(ev.Name)
		c.Out.Int(last.Unix)
		c.Out.Int(last.Millis)
		c.Out.Int(ev.Max)
	}
	return nil
}

func (d *Deps) latencyHistory(c *command.Ctx) error {
	ev, _ := d.Observe.Events.Get(string(c.Args[2]))
	c.Out.Array(len(ev.Samples))
	for _, s := range ev.Samples {
		c.Out.Array(2)
		c.Out.Int(s.Unix)
		c.Out.Int(s.Millis)
	}
	return nil
}

func (d *Deps) latencyGraph(c *command.Ctx) error {
	ev, ok := d.Observe.Events.Get(string(c.Args[2]))
	if !ok {
		return resp.QuoteError("ERR No samples available for event '", string(c.Args[2]), "'")
	}
	c.Out.Verbatim("txt", ev.Graph(time.Now()))
	return nil
}

func (d *Deps) latencyDoctor(c *command.Ctx) error {
	c.Out.Verbatim("txt", d.Observe.Events.Report())
	return nil
}

func (d *Deps) latencyReset(c *command.Ctx) error {
	names := make([]string, 0, len(c.Args)-2)
	for _, a := range c.Args[2:] {
		names = append(names, string(a))
	}
	c.Out.Int(int64(d.Observe.Events.Reset(names...)))
	return nil
}

// distribution is how long the calls of one command took.
type distribution struct {
	spec *command.Spec
	*observe.Distribution
}

// distributions returns those of all commands that were called, by name.
func (d *Deps) distributions(c *command.Ctx) (all []distribution) {
	if d.Stats == nil {
		return nil
	}
	d.Stats.EachLatency(c.Client, func(s *command.Spec, l *observe.Distribution) { all = append(all, distribution{s, l}) })
	slices.SortFunc(all, func(a, b distribution) int { return cmp.Compare(a.spec.FullName(), b.spec.FullName()) })
	return all
}

// latencyHistogram is LATENCY HISTOGRAM [command ...]. A container stands for all of its subcommands.
func (d *Deps) latencyHistogram(c *command.Ctx) error {
	all := d.distributions(c)
	chosen := all
	if names := c.Args[2:]; len(names) > 0 {
		chosen = nil
		for _, name := range names {
			for _, l := range all {
				if p := l.spec.Parent(); command.Is(name, l.spec.FullName()) || p != nil && command.Is(name, p.Name) {
					chosen = append(chosen, l)
				}
			}
		}
	}
	c.Out.Map(len(chosen))
	for _, l := range chosen {
		var times []int64
		var told uint64
		l.EachPower(func(micros int64, calls uint64) {
			if calls > told { // Redis leaves out empty buckets
				times, told = append(times, micros, int64(calls)), calls
			}
		})
		c.Out.BulkString(l.spec.FullName())
		c.Out.Map(2)
		c.Out.BulkString("calls")
		c.Out.Int(int64(l.Calls))
		c.Out.BulkString("histogram_usec")
		c.Out.Map(len(times) / 2)
		for _, n := range times {
			c.Out.Int(n)
		}
	}
	return nil
}

func (d *Deps) infoLatencyStats(f *fields, c *command.Ctx) {
	percentiles := d.Config.LatencyPercentiles.Get()
	for _, l := range d.distributions(c) {
		f.text = append(append(append(f.text, "latency_percentiles_usec_"...), l.spec.FullName()...), ':')
		for i, word := range percentiles {
			if i > 0 {
				f.text = append(f.text, ',')
			}
			percent, _ := strconv.ParseFloat(word, 64) // checked by the directive
			f.text = append(append(append(f.text, 'p'), word...), '=')
			f.text = strconv.AppendFloat(f.text, float64(l.Percentile(percent))/1000, 'f', 3, 64)
		}
		f.text = append(f.text, "\r\n"...)
	}
}

func latencyHelp(c *command.Ctx) error {
	c.ReplyHelp(
		"DOCTOR",
		"    Return a human readable latency analysis report.",
		"GRAPH <event>",
		"    Return an ASCII latency graph for the <event> class.",
		"HISTORY <event>",
		"    Return time-latency samples for the <event> class.",
		"LATEST",
		"    Return the latest latency samples for all events.",
		"RESET [<event> ...]",
		"    Reset latency data of one or more <event> classes.",
		"    (default: reset all data for all event classes)",
		"HISTOGRAM [COMMAND ...]",
		"    Return a cumulative distribution of latencies in the format of a histogram for the specified command names.",
		"    If no commands are specified then all histograms are replied.",
	)
	return nil
}
