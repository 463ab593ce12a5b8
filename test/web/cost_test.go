package web

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/redis/go-redis/v9"

	"github.com/redwingdb/redwing/test/realnode"
)

// TestCostOfAnOpenPage measures the CPU time of the node that serves the page: closed and open in turn,
// with all panels in sight.
func TestCostOfAnOpenPage(t *testing.T) {
	if testing.Short() {
		t.Skip("measures for two minutes")
	}
	nodes, http := start(t)
	c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{nodes[0].Addr}})
	defer c.Close()
	fill(t, c)
	b := open(t, "about:blank")
	var owners, heat []float64
	for range 3 {
		b.do("close", chromedp.Navigate("about:blank"))
		closed := percentOfCore(t, nodes[0], 5*time.Second)
		b.do("open", chromedp.EmulateViewport(1240, 3000), chromedp.Navigate(fmt.Sprintf("http://127.0.0.1:%d/", http)))
		b.reads("#memory", "string")
		owners = append(owners, percentOfCore(t, nodes[0], 15*time.Second)-closed)
		b.await("(m => (m.value = 'cpu_usec') && m.dispatchEvent(new Event('change')))(document.querySelector('#slots select'))")
		heat = append(heat, percentOfCore(t, nodes[0], 15*time.Second)-closed)
	}
	for colours, costs := range map[string][]float64{"owner": owners, "CPU time": heat} {
		slices.Sort(costs)
		t.Logf("slots by %s: %.2f %% of a core", colours, costs)
		if costs[1] > 1 {
			t.Errorf("slots by %s: the median is above 1 %%", colours)
		}
	}
}

// percentOfCore returns what a node uses in the next span of time.
func percentOfCore(t *testing.T, p *realnode.Process, span time.Duration) float64 {
	used := func() (seconds float64) {
		for _, name := range []string{"used_cpu_sys", "used_cpu_user"} {
			text, err := p.Field(name, "INFO", "cpu")
			n, parseErr := strconv.ParseFloat(text, 64)
			if parseErr != nil {
				t.Fatal(err, parseErr)
			}
			seconds += n
		}
		return seconds
	}
	before := used()
	time.Sleep(span)
	return 100 * (used() - before) / span.Seconds()
}
