package ctl

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redwingdb/redwing/test/realnode"
)

// TestDashboard lets a Prometheus read a cluster in which a primary dies. The alerts of deploy must tell,
// and every query of its Grafana dashboard must have a result.
func TestDashboard(t *testing.T) {
	if _, err := exec.LookPath("prometheus"); err != nil || testing.Short() {
		t.Skip("needs prometheus (Debian's package of that name), and half a minute")
	}
	const nodes = 6
	d := newDev(t, 3, 1, 0)
	d.up()
	port := realnode.FreePorts(t, nodes+1)
	var targets []string
	for i := range nodes {
		if err := ask(d.addr(i), func(c *redis.Client) error { return c.ConfigSet(t.Context(), "http-port", strconv.Itoa(port+i)).Err() }); err != nil {
			t.Fatal(err)
		}
		targets = append(targets, fmt.Sprintf("127.0.0.1:%d", port+i))
	}
	if err := ask(d.addr(0), func(c *redis.Client) error { return c.Set(t.Context(), "b", 1, 0).Err() }); err != nil {
		t.Fatal(err)
	}
	await := startPrometheus(t, port+nodes, targets)
	await(fmt.Sprintf("count(count_over_time(redwing_quorum[1m]) > 2) == %d", nodes))
	await("absent(ALERTS)")
	d.kill(1)
	await(`count(ALERTS{alertname="RedwingFailover"}) == 1`)
	await(`count(ALERTS{alertname="RedwingNodeDown"}) == 1`)

	variables := strings.NewReplacer("$job", "redwing", "$instance", ".*", "$__rate_interval", "1m")
	queries := regexp.MustCompile(`"expr": (".*")`).FindAllStringSubmatch(deployed(t, "grafana.json"), -1)
	if len(queries) == 0 {
		t.Fatal("found no query in the dashboard")
	}
	for _, match := range queries {
		query, err := strconv.Unquote(match[1])
		if err != nil {
			t.Fatal(err)
		}
		await(variables.Replace(query))
	}

	d.kill(4) // which has taken over
	await(`ALERTS{alertname="RedwingSlotsNotServed"}`)
	if err := ask(d.addr(0), func(c *redis.Client) error { return c.ConfigSet(t.Context(), "maxmemory", "1").Err() }); err != nil {
		t.Fatal(err)
	}
	await(`ALERTS{alertname="RedwingMemoryNearlyFull"}`)
}

// deployed returns a file of deploy.
func deployed(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join("../../deploy", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// startPrometheus starts one with the files of deploy. await waits until a query has a result.
func startPrometheus(t *testing.T, port int, targets []string) (await func(query string)) {
	dir, addr := t.TempDir(), fmt.Sprintf("127.0.0.1:%d", port)
	config := regexp.MustCompile(`targets: .*`).ReplaceAllString(deployed(t, "prometheus.yml"), `targets: ["`+strings.Join(targets, `", "`)+`"]`)
	config = strings.Replace(config, "scrape_interval: 15s", "scrape_interval: 1s\n  evaluation_interval: 1s", 1)
	for name, text := range map[string]string{"prometheus.yml": config, "alerts.yml": deployed(t, "alerts.yml")} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), "prometheus", "--config.file", "prometheus.yml", "--storage.tsdb.path", "data", "--web.listen-address", addr)
	cmd.Dir = dir
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
	return func(query string) {
		t.Helper()
		realnode.Eventually(t, time.Minute, func() error {
			res, err := http.PostForm("http://"+addr+"/api/v1/query", url.Values{"query": {query}})
			if err != nil {
				return err
			}
			defer res.Body.Close()
			var answer struct {
				Error string
				Data  struct{ Result []any }
			}
			if err := json.NewDecoder(res.Body).Decode(&answer); err != nil || len(answer.Data.Result) > 0 {
				return err
			}
			return fmt.Errorf("%s has no result %s", query, answer.Error)
		})
	}
}
