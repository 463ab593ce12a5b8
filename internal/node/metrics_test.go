package node

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/certs/certstest"
	"github.com/redwingdb/redwing/test/realnode"
)

// fetch returns the status and the body.
func fetch(port int, path string) (status int, body string, err error) {
	client := http.Client{Timeout: 30 * time.Second}
	res, err := client.Get(fmt.Sprintf("http://127.0.0.1:%d%s", port, path))
	if err != nil {
		return 0, "", err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	return res.StatusCode, string(text), err
}

// seriesIn returns the names of the metrics in Prometheus' text format.
func seriesIn(text string) map[string]bool {
	names := map[string]bool{}
	for _, match := range regexp.MustCompile(`(?m)^[a-z_]+`).FindAllString(text, -1) {
		names[match] = true
	}
	return names
}

// TestMetrics checks that /metrics has every series that redis_exporter makes of this node.
func TestMetrics(t *testing.T) {
	port, web := freePort(t), freePort(t)
	r := start(t, "--port", strconv.Itoa(port), "--http-port", strconv.Itoa(web), "--dir", t.TempDir())
	defer r.end()
	r.awaitReply("SET a 1", "+OK")
	for _, path := range []string{"/livez", "/readyz"} {
		if status, text, err := fetch(web, path); status != http.StatusOK || !strings.HasPrefix(text, "ok ") {
			t.Errorf("%s: %d %q %v", path, status, text, err)
		}
	}
	status, text, err := fetch(web, "/metrics")
	if err != nil || status != http.StatusOK || !strings.Contains(text, "\nredis_db_keys{db=\"db0\"} 1\n") {
		t.Fatalf("%d %v\n%s", status, err, text)
	}
	if want := `redis_commands_latencies_usec_bucket{cmd="set",le="+Inf"} 1`; !strings.Contains(text, want) {
		t.Errorf("%s is missing", want)
	}
	if _, err := exec.LookPath("prometheus-redis-exporter"); err != nil {
		t.Skip("prometheus-redis-exporter is not installed (Debian's package of that name)")
	}
	other := freePort(t)
	exporter := exec.Command("prometheus-redis-exporter", "-redis.addr", fmt.Sprintf("redis://127.0.0.1:%d", port),
		"-web.listen-address", fmt.Sprintf("127.0.0.1:%d", other), "-redis-only-metrics", "-include-system-metrics")
	if err := exporter.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = exporter.Process.Kill() // it runs
		_ = exporter.Wait()
	}()
	var theirs string
	realnode.Eventually(t, time.Minute, func() (err error) {
		_, theirs, err = fetch(other, "/metrics")
		return err
	})
	ours := seriesIn(text)
	for name := range seriesIn(theirs) {
		own := strings.Contains(name, "exporter_") || strings.Contains(name, "_scrape_") // of the exporter itself
		if !ours[name] && !own && !strings.HasPrefix(name, "redis_config_io") {
			t.Errorf("%s is missing", name)
		}
	}
}

// TestReadyWhileLinkIsDown checks that a replica without its primary is alive, but not ready.
func TestReadyWhileLinkIsDown(t *testing.T) {
	web, nobody := freePort(t), freePort(t)
	r := start(t, "--port", strconv.Itoa(freePort(t)), "--http-port", strconv.Itoa(web), "--dir", t.TempDir(),
		"--replicaof", "127.0.0.1", strconv.Itoa(nobody))
	defer r.end()
	r.awaitReply("PING", "+PONG")
	if status, text, err := fetch(web, "/readyz"); status != http.StatusServiceUnavailable || !strings.Contains(text, "failed replication: ") {
		t.Errorf("%d %q %v", status, text, err)
	}
	if status, text, err := fetch(web, "/livez"); status != http.StatusOK {
		t.Errorf("%d %q %v", status, text, err)
	}
}

// TestNewNodeSaysWhyItIsNotReady checks the reason of a cluster node that serves no keys yet.
func TestNewNodeSaysWhyItIsNotReady(t *testing.T) {
	port := realnode.FreePorts(t, 2)
	r := start(t, "--port", strconv.Itoa(port), "--http-port", strconv.Itoa(port+1), "--dir", t.TempDir(), "--cluster-enabled", "yes")
	defer r.end()
	r.awaitReply("PING", "+PONG")
	if status, text, err := fetch(port+1, "/readyz"); status != http.StatusServiceUnavailable || !strings.Contains(text, "in no cluster yet") {
		t.Errorf("%d %q %v", status, text, err)
	}
}

// Where all clients need a certificate, the page and /metrics do too. Probes do not.
func TestHTTPNeedsCertificate(t *testing.T) {
	a := certstest.New(t)
	port, web := freePort(t), freePort(t)
	r := start(t, tlsArgs(t, a, port, "--http-port", strconv.Itoa(web))...)
	defer r.end()
	with := a.Client("client")
	without := with.Clone()
	without.Certificates = nil
	admin := dialTLS(t, port, with)
	admin.await("set a 1", "+OK")
	want := func(cfg *tls.Config, statuses ...int) {
		t.Helper()
		client := http.Client{Transport: &http.Transport{TLSClientConfig: cfg, DisableKeepAlives: true}}
		for i, path := range []string{"/livez", "/metrics", "/api/status"} {
			res, err := client.Get(fmt.Sprintf("https://127.0.0.1:%d%s", web, path))
			if err != nil {
				t.Fatal(err)
			}
			if res.Body.Close(); res.StatusCode != statuses[i] {
				t.Errorf("%s: %s, want %d", path, res.Status, statuses[i])
			}
		}
	}
	want(with, 200, 200, 200)
	want(without, 200, 403, 403)
	admin.await("config set tls-auth-clients optional", "+OK")
	want(without, 200, 200, 200)
}

// TestBusyScriptIsNoticed checks that PING and /readyz tell of a script without an end, even one that holds
// no key.
func TestBusyScriptIsNoticed(t *testing.T) {
	web := freePort(t)
	r, port := startForScripts(t, "--http-port", strconv.Itoa(web), "--busy-reply-threshold", "20")
	defer r.end()
	runner, other := dialScripts(t, port), dialScripts(t, port)
	runner.send("eval", "while true do end", "0")
	eventually(t, "BUSY", func() bool { return strings.HasPrefix(errorOf(other.do("ping")), "BUSY ") })
	if status, text, err := fetch(web, "/readyz"); status != http.StatusServiceUnavailable || !strings.Contains(text, "failed scripts: ") {
		t.Errorf("%d %q %v", status, text, err)
	}
	other.mustRun("script", "kill")
	runner.reply()
	other.mustRun("ping")
	if status, text, err := fetch(web, "/readyz"); status != http.StatusOK {
		t.Errorf("%d %q %v", status, text, err)
	}
}
