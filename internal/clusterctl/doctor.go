package clusterctl

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// Diagnosis is what one check of the doctor has found. Severity is "ok", "skipped", "warning" or "error".
type Diagnosis struct {
	Check string
	Finding
}

// MarshalJSON implements json.Marshaler.
func (d Diagnosis) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		Check    string `json:"check"`
		Severity string `json:"severity"`
		Node     orNull `json:"node"`
		Text     string `json:"text"`
	}{d.Check, d.Severity, orNull(d.Node), d.Text})
}

// Examination is the result of the doctor.
type Examination struct {
	Healthy   bool        `json:"healthy"` // nothing is an error
	Diagnoses []Diagnosis `json:"diagnoses"`
}

// patient is what a node says of itself.
type patient struct {
	Node
	info  map[string]string
	ahead time.Duration // its clock minus that of this machine
	fuzz  time.Duration // how wrong ahead may be
	hot   hotSlot
}

// hotSlot is the slot on which a primary spends most time.
type hotSlot struct {
	measured     bool // the primary counts the time of each slot
	slot         int
	spent, total time.Duration // on this slot, and on all
}

// Limits beyond which the doctor warns.
const (
	clockLimit   = 500 * time.Millisecond
	syncLimit    = 50 * time.Millisecond
	lagPercent   = 50 // of the backlog
	hotPercent   = 30
	hotAtLeast   = time.Second  // of a few commands, one always takes most of the time
	wantedFiles  = 10_000 + 256 // default maxclients, and what a node keeps for itself
	renewalLimit = 14 * 24 * time.Hour
	diskPatience = 5 * time.Second // for the first measurement of a disk
)

// machineChecks are in the order in which the doctor reports.
var machineChecks = []func(*Examination, []*patient){
	checkClocks, checkDisks, checkMemory, checkFiles, checkHugePages, checkCertificates, checkLag, checkHotSlots, checkHosts, checkVersions,
}

// Examine is Check, and looks at the machines and the settings of all nodes. It changes nothing.
func Examine(ctx context.Context, c *Conns, seed string) (*Examination, error) {
	report, err := Check(ctx, c, seed)
	if err != nil {
		return nil, err
	}
	st, err := c.State(ctx, seed)
	if err != nil {
		return nil, err
	}
	all := make([]*patient, len(st.Nodes))
	each(len(all), func(i int) { all[i] = c.examine(ctx, &st.Nodes[i]) })
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("interrupted: %w", err)
	}
	all = slices.DeleteFunc(all, func(p *patient) bool { return p == nil }) // the report says that they do not answer
	e := &Examination{Healthy: report.Healthy()}
	for _, f := range report.Findings {
		e.Diagnoses = append(e.Diagnoses, Diagnosis{"cluster", f})
	}
	if len(report.Findings) == 0 {
		e.add("cluster", "ok", "", "every node answers, and all slots are served")
	}
	for _, check := range machineChecks {
		check(e, all)
	}
	return e, nil
}

func (e *Examination) add(check, severity, node, format string, args ...any) {
	e.Diagnoses = append(e.Diagnoses, Diagnosis{check, Finding{severity, node, fmt.Sprintf(format, args...)}})
	if severity == "error" {
		e.Healthy = false
	}
}

// eachBad calls f for every node. If f has found nothing, the check is ok and text says so.
func (e *Examination) eachBad(check string, all []*patient, text string, f func(p *patient)) {
	before := len(e.Diagnoses)
	for _, p := range all {
		f(p)
	}
	if len(e.Diagnoses) == before {
		e.add(check, "ok", "", "%s", text)
	}
}

// examine asks a node. It returns nil if the node does not answer.
func (c *Conns) examine(ctx context.Context, n *Node) *patient {
	ctx, cancel := context.WithTimeout(ctx, diskPatience)
	defer cancel()
	p := &patient{Node: *n}
	// An error means that the disk is too slow to be measured, which its check says.
	_ = waitFor(ctx, diskPatience, func() (bool, string, error) {
		info, err := c.Fields(ctx, n.Addr, "INFO", "everything")
		if err == nil {
			p.info = info
		}
		return err != nil || info["host_disk_sync_usec"] != "-1", "the disk is measured", nil
	})
	if p.info == nil {
		return nil
	}
	asked := time.Now()
	if reply, err := c.Do(ctx, n.Addr, "TIME"); err == nil {
		took := time.Since(asked)
		if words, ok := reply.([]any); ok && len(words) == 2 {
			now := time.Unix(number(fmt.Sprint(words[0])), number(fmt.Sprint(words[1]))*1000)
			p.ahead, p.fuzz = now.Sub(asked.Add(took/2)), took/2
		}
	}
	if n.IsPrimary() && !n.Slots.Empty() {
		p.hot = c.hottest(ctx, n.Addr)
	}
	return p
}

// hottest returns the slot on which the node has spent most time, if it measures slots.
func (c *Conns) hottest(ctx context.Context, addr string) (top hotSlot) {
	reply, _ := c.Do(ctx, addr, "CLUSTER", "SLOT-STATS", "PACKED", "cpu-usec") // no answer: not measured
	for slot, usec := range UnpackSlotStats(reply) {
		spent := time.Duration(usec) * time.Microsecond
		top.measured, top.total = true, top.total+spent
		if spent > top.spent {
			top.spent, top.slot = spent, slot
		}
	}
	return top
}

func checkClocks(e *Examination, all []*patient) {
	if len(all) == 0 {
		return
	}
	first := slices.MinFunc(all, func(a, b *patient) int { return int(a.ahead - b.ahead) })
	last := slices.MaxFunc(all, func(a, b *patient) int { return int(a.ahead - b.ahead) })
	apart := last.ahead - first.ahead
	if apart-first.fuzz-last.fuzz > clockLimit {
		e.add("clocks", "warning", last.Addr, "is %v ahead of %s: keys expire too early or too late after a failover. Run an NTP client", apart.Round(time.Millisecond), first.Addr)
		return
	}
	e.add("clocks", "ok", "", "differ by %v at most", max(apart, first.fuzz+last.fuzz).Round(time.Millisecond))
}

func checkDisks(e *Examination, all []*patient) {
	var slowest time.Duration
	for _, p := range all {
		slowest = max(slowest, p.micros("host_disk_sync_usec"))
	}
	e.eachBad("disk", all, fmt.Sprintf("a small write is durable after %v at most", slowest.Round(10*time.Microsecond)), func(p *patient) {
		const why = "failovers and appendfsync always wait for that"
		if p.info["host_disk_sync_usec"] == "-1" {
			e.add("disk", "warning", p.Addr, "has not made a small write durable within %v: "+why, diskPatience)
		} else if took := p.micros("host_disk_sync_usec"); took > syncLimit {
			e.add("disk", "warning", p.Addr, "needs %v to make a small write durable: "+why, took.Round(time.Millisecond))
		}
	})
}

func (p *patient) micros(field string) time.Duration {
	return time.Duration(max(0, number(p.info[field]))) * time.Microsecond
}

func checkMemory(e *Examination, all []*patient) {
	limits := map[string]int64{} // maxmemory of all nodes of a host
	for _, p := range all {
		limits[hostOf(p.Addr)] += number(p.info["maxmemory"])
	}
	e.eachBad("memory", all, "no node is swapped out, and no limit is above the RAM", func(p *patient) {
		if swapped := number(p.info["host_swapped_bytes"]); swapped > 0 {
			e.add("memory", "warning", p.Addr, "has %s in the swap: commands wait for the disk", bytesText(swapped))
		}
		if ram := number(p.info["total_system_memory"]); ram > 0 && limits[hostOf(p.Addr)] > ram {
			e.add("memory", "warning", p.Addr, "may use more than its machine has: maxmemory of the nodes there is %s, the RAM %s", bytesText(limits[hostOf(p.Addr)]), bytesText(ram))
		}
	})
}

func checkFiles(e *Examination, all []*patient) {
	e.eachBad("limits", all, "every node may open enough files for 10000 clients", func(p *patient) {
		if limit, known := p.info["host_open_files_limit"]; known && number(limit) < wantedFiles && number(limit) >= 0 {
			e.add("limits", "warning", p.Addr, "may open only %s files, so it lets in %s clients: raise LimitNOFILE or ulimit -n", limit, p.info["maxclients"])
		}
	})
}

func checkHugePages(e *Examination, all []*patient) {
	on := slices.ContainsFunc(all, func(p *patient) bool { return p.info["host_huge_pages"] == "always" })
	if on {
		e.add("huge pages", "ok", "", "are always on, which does no harm: keys and values do without them")
		return
	}
	e.add("huge pages", "ok", "", "are off, or only for programs that ask for them")
}

func checkCertificates(e *Examination, all []*patient) {
	e.eachBad("certificates", all, "none expires within two weeks", func(p *patient) {
		for _, kind := range []string{"server", "client", "ca"} {
			if serial := p.info["tls_"+kind+"_cert_serial"]; serial == "" || serial == "none" {
				continue
			}
			left := time.Duration(number(p.info["tls_"+kind+"_cert_expires_in_seconds"])) * time.Second
			if left <= 0 {
				e.add("certificates", "error", p.Addr, "has a %s certificate that has expired", kind)
			} else if left < renewalLimit {
				e.add("certificates", "warning", p.Addr, "has a %s certificate that expires in %s", kind, Count(int64(left/(24*time.Hour)), "day"))
			}
		}
	})
}

func checkLag(e *Examination, all []*patient) {
	e.eachBad("lag", all, "no replica that answers is far behind", func(p *patient) {
		i := slices.IndexFunc(all, func(q *patient) bool { return q.ID == p.Primary })
		if i < 0 {
			return
		}
		lag, backlog := number(all[i].info["master_repl_offset"])-number(p.info["slave_repl_offset"]), number(all[i].info["repl_backlog_size"])
		if backlog > 0 && lag > backlog*lagPercent/100 {
			e.add("lag", "warning", p.Addr, "is %s behind %s: a short break would cost a full sync. Raise repl-backlog-size", bytesText(lag), all[i].Addr)
		}
	})
}

func checkHotSlots(e *Examination, all []*patient) {
	if !slices.ContainsFunc(all, func(p *patient) bool { return p.hot.measured }) {
		e.add("hot slots", "skipped", "", "are not measured: CONFIG SET cluster-slot-stats-enabled yes")
		return
	}
	e.eachBad("hot slots", all, "no slot takes much of its primary's time", func(p *patient) {
		if percent := int(100 * p.hot.spent / max(p.hot.total, 1)); percent > hotPercent && p.hot.spent >= hotAtLeast {
			e.add("hot slots", "warning", p.Addr, "spends %d %% of its time on slot %d: HOTKEYS finds the keys", percent, p.hot.slot)
		}
	})
}

// checkHosts finds replicas that would die together with their primary.
func checkHosts(e *Examination, all []*patient) {
	if len(all) > 1 && !slices.ContainsFunc(all, func(p *patient) bool { return hostOf(p.Addr) != hostOf(all[0].Addr) }) {
		e.add("hosts", "warning", "", "all nodes run on one machine: the cluster does not survive its death")
		return
	}
	e.eachBad("hosts", all, "no replica runs on the machine of its primary", func(p *patient) {
		i := slices.IndexFunc(all, func(q *patient) bool { return q.ID == p.Primary })
		if i >= 0 && hostOf(all[i].Addr) == hostOf(p.Addr) {
			e.add("hosts", "warning", p.Addr, "runs on the machine of its primary %s: they die together", all[i].Addr)
		}
	})
}

func checkVersions(e *Examination, all []*patient) {
	var versions []string
	for _, p := range all {
		if v := p.info["redwing_version"]; !slices.Contains(versions, v) {
			versions = append(versions, v)
		}
	}
	if len(versions) > 1 {
		slices.Sort(versions)
		e.add("versions", "warning", "", "differ (%s): finish the upgrade", strings.Join(versions, ", "))
		return
	}
	e.add("versions", "ok", "", "all nodes that answer run %s", strings.Join(versions, ""))
}

// PrintExamination writes a line for each diagnosis.
func PrintExamination(w io.Writer, e *Examination, colours Colours) error {
	for _, d := range e.Diagnoses {
		var line strings.Builder
		if err := printHanging(&line, fmt.Sprintf("%-8s %-13s", d.Severity, d.Check), joinWords(d.Node, d.Text)); err != nil {
			return err
		}
		if _, err := io.WriteString(w, strings.Replace(line.String(), d.Severity, colours.state(d.Severity), 1)); err != nil {
			return err
		}
	}
	return nil
}
