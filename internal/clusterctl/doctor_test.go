package clusterctl

import (
	"strings"
	"testing"
	"time"
)

// Each case changes one thing of a healthy cluster, and wants one warning or error about it.
func TestExamination(t *testing.T) {
	healthy := func() []*patient {
		info := func() map[string]string {
			return map[string]string{
				"host_disk_sync_usec": "900", "host_open_files_limit": "65536", "host_swapped_bytes": "0", "maxmemory": "1000", "total_system_memory": "4000",
				"tls_server_cert_serial": "1", "tls_server_cert_expires_in_seconds": "9999999", "master_repl_offset": "5000", "slave_repl_offset": "5000",
				"repl_backlog_size": "1000", "redwing_version": "1.0",
			}
		}
		return []*patient{
			{Node: Node{ID: "a", Addr: "10.0.0.1:7000"}, info: info(), hot: hotSlot{true, 5, time.Second, time.Minute}},
			{Node: Node{ID: "b", Addr: "10.0.0.2:7000", Primary: "a"}, info: info()},
		}
	}
	for want, spoil := range map[string]func(p []*patient){
		"":                       func(p []*patient) { p[0].hot.spent, p[0].hot.total = time.Millisecond, time.Millisecond }, // nearly idle
		"warning clocks":         func(p []*patient) { p[1].ahead = time.Second },
		"warning disk":           func(p []*patient) { p[1].info["host_disk_sync_usec"] = "80000" },
		"warning memory":         func(p []*patient) { p[1].info["host_swapped_bytes"] = "4096" },
		"warning memory limit":   func(p []*patient) { p[1].info["maxmemory"] = "5000" },
		"warning limits":         func(p []*patient) { p[1].info["host_open_files_limit"] = "1024" },
		"warning certificates":   func(p []*patient) { p[1].info["tls_server_cert_expires_in_seconds"] = "90000" },
		"error certificates":     func(p []*patient) { p[1].info["tls_server_cert_expires_in_seconds"] = "-5" },
		"warning lag":            func(p []*patient) { p[1].info["slave_repl_offset"] = "4000" },
		"warning hot slots":      func(p []*patient) { p[0].hot.spent = 50 * time.Second },
		"skipped hot slots":      func(p []*patient) { p[0].hot = hotSlot{} },
		"warning hosts":          func(p []*patient) { p[1].Addr = "10.0.0.1:7001" },
		"warning versions":       func(p []*patient) { p[1].info["redwing_version"] = "1.1" },
		"warning disk, no value": func(p []*patient) { p[1].info["host_disk_sync_usec"] = "-1" },
	} {
		all, e := healthy(), &Examination{Healthy: true}
		spoil(all)
		for _, check := range machineChecks {
			check(e, all)
		}
		var bad []string
		for _, d := range e.Diagnoses {
			if d.Severity != "ok" {
				bad = append(bad, d.Severity+" "+d.Check)
			}
		}
		if got := strings.Join(bad, "; "); got != want && (got == "" || !strings.HasPrefix(want, got)) {
			t.Errorf("%q: got %q", want, got)
		}
		if e.Healthy == strings.HasPrefix(want, "error") {
			t.Errorf("%q: healthy: %v", want, e.Healthy)
		}
	}
}

func TestSlowDiskIsToldWithItsTime(t *testing.T) {
	e := &Examination{}
	checkDisks(e, []*patient{{info: map[string]string{"host_disk_sync_usec": "80000"}}})
	if got := e.Diagnoses[0].Text; !strings.HasPrefix(got, "needs 80ms ") {
		t.Errorf("got %q", got)
	}
}

func TestSettingsTextHidesSecrets(t *testing.T) {
	got := settingsText([]any{"port", "7000", "requirepass", "s3cret", "masterauth", "", "bus-secret", "s3cret"})
	if want := "bus-secret \"(redacted)\"\nmasterauth \"\"\nport \"7000\"\nrequirepass \"(redacted)\"\n"; got != want {
		t.Errorf("got %q", got)
	}
}

func TestLoad(t *testing.T) {
	sample := func(at int64, calls, usec string) *Sample {
		return &Sample{
			at: time.Unix(at, 0), status: &Status{Nodes: []NodeStatus{{Member: Member{ID: "a", Addr: "a:1", State: "ok"}}}},
			info: []map[string]string{{"run_id": "r", "total_commands_processed": calls, "used_cpu_user": calls, "cmdstat_get": "calls=" + calls + ",usec=" + usec}},
		}
	}
	l := sample(12, "30", "1000000").Since(sample(10, "10", "0"))
	if l.Ops != 10 || *l.Nodes[0].CPU != 1000 || len(l.Commands) != 1 || *l.Commands[0] != (CommandLoad{"get", 10, 50, 50000}) {
		t.Errorf("%+v %+v", l, l.Commands[0])
	}
}
