package web

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/redis/go-redis/v9"

	"github.com/redwingdb/redwing/internal/clusterctl"
	"github.com/redwingdb/redwing/test/realnode"
)

var update = flag.Bool("update", false, "replace the pictures in docs/img")

// bin has the binaries under test.
var bin string

func TestMain(m *testing.M) {
	flag.Parse()
	if findBrowser() == "" {
		fmt.Println("skipped: there is no chromium here")
		return
	}
	clusterctl.Quiet() // the test kills a node
	os.Exit(realnode.Main(m, &bin, false))
}

const size = 6 // three primaries and their replicas

// start starts a cluster in three zones, with the page of the first node on port http.
func start(t *testing.T) (nodes []*realnode.Process, http int) {
	port := realnode.FreePorts(t, size+1)
	http = port + size
	args := []string{"create", "--yes", "--replicas", "1"}
	for i := range size {
		directives := []string{
			"--cluster-enabled", "yes", "--cluster-slot-stats-enabled", "yes", "--cluster-move-max-rate", "100000",
			"--availability-zone", string("abc"[(i+i/3)%3]),
		}
		if i == 0 {
			directives = append(directives, "--http-port", strconv.Itoa(http))
		}
		p := realnode.Run(t, realnode.Options{Program: filepath.Join(bin, "redwing"), Port: port + i, Args: directives})
		nodes, args = append(nodes, p), append(args, p.Addr)
	}
	if out, err := exec.Command(filepath.Join(bin, "clusterctl"), args...).CombinedOutput(); err != nil {
		t.Fatalf("create: %v\n%s", err, out)
	}
	return nodes, http
}

// fill writes keys of several types.
func fill(t *testing.T, c *redis.ClusterClient) {
	_, err := c.Pipelined(context.Background(), func(p redis.Pipeliner) error {
		for i := range 12000 {
			p.Set(t.Context(), fmt.Sprintf("session:%d", i), strings.Repeat("x", 1500+i%1000), 0)
		}
		for i := range 600 {
			p.HSet(t.Context(), fmt.Sprintf("user:%d", i), "name", "somebody", "mail", "somebody@example.org", "visits", i)
			p.ZAdd(t.Context(), fmt.Sprintf("ranking:%d", i%20), redis.Z{Score: float64(i), Member: i})
			p.RPush(t.Context(), fmt.Sprintf("queue:%d", i%7), strings.Repeat("job", 20))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// work reads and writes until the test ends, so that there is something to see.
func work(t *testing.T, c *redis.ClusterClient) {
	done := make(chan struct{})
	t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		pace := time.NewTicker(5 * time.Millisecond)
		defer pace.Stop()
		for i := 0; t.Context().Err() == nil; i++ {
			<-pace.C
			_, _ = c.Pipelined(t.Context(), func(p redis.Pipeliner) error { // a primary dies on the way
				for k := range 10 {
					p.Get(t.Context(), fmt.Sprintf("session:%d", (i*7+k*k)%12000))
				}
				p.HIncrBy(t.Context(), fmt.Sprintf("user:%d", i%600), "visits", 1)
				p.Set(t.Context(), fmt.Sprintf("session:%d", i%12000), "new", 0)
				return nil
			})
		}
	}()
}

// TestPage sees a slot move and a failover happen on the page, and a plan refused to a user without the right.
func TestPage(t *testing.T) {
	nodes, http := start(t)
	c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{nodes[0].Addr}, ClientName: "shop"})
	t.Cleanup(func() { c.Close() })
	fill(t, c)
	work(t, c)
	if err := c.Do(t.Context(), "ACL", "SETUSER", "watcher", "on", ">secret", "~*", "+@all", "-cluster|migrateslots").Err(); err != nil {
		t.Fatal(err)
	}

	b := open(t, fmt.Sprintf("http://127.0.0.1:%d/", http))
	b.reads("#health", "healthy")
	b.reads("#shards", nodes[5].Addr)
	b.reads("#commands", "get")
	b.reads("#memory", "hash")
	b.reads("#clients", "shop")

	b.login("watcher", "secret")
	b.press("Rebalance")
	b.press("Show the plan")
	b.reads("dialog", "user watcher may not run CLUSTER MIGRATESLOTS")
	b.press("Cancel")
	b.press("Log out watcher")

	b.login("default", "")
	b.press("Move slots")
	b.set("slots", "1500")
	b.set("from", nodes[0].Addr)
	b.set("node", nodes[2].Addr)
	b.press("Show the plan")
	b.reads("dialog", nodes[0].Addr+" gives 1,500 slots to "+nodes[2].Addr)
	b.press("Carry out")
	b.reads("#moves", "1,500 slots "+nodes[0].Addr+" → "+nodes[2].Addr)
	b.reads("#legend", "moving 1,500")
	if err := c.ForEachShard(t.Context(), func(ctx context.Context, c *redis.Client) error {
		return c.ConfigSet(ctx, "cluster-move-max-rate", "0").Err()
	}); err != nil {
		t.Fatal(err)
	}
	b.await("document.querySelector('#moves .ended li') && !document.querySelector('#moves .move')")
	b.reads("#legend", nodes[2].Addr+" 6,962")

	nodes[1].Kill()
	b.reads("#events .timeline", "ms")
	b.reads("#events", nodes[4].Addr+" took over from "+nodes[1].Addr)
	b.reads("#health", "needs attention") // the dead node does not answer
	nodes[1].Start()
	b.reads("#health", "healthy")
	b.await("/^get[1-9]/.test(document.querySelector('#commands tbody tr')?.textContent)") // not the page's own commands
	b.picture("page.png", 1240, 1240)

	b.await("(m => (m.value = 'calls') && m.dispatchEvent(new Event('change')))(document.querySelector('#metric'))")
	b.await("/[1-9]\\d* calls.s/.test(document.querySelector('#legend').textContent)")
	b.keys("#find", "session:1\r")
	b.reads("#slot-keys", "session:1")
	b.await("document.documentElement.scrollWidth <= innerWidth")
	b.do("a phone", chromedp.EmulateViewport(400, 800))
	b.await("document.documentElement.scrollWidth <= 400")

	// With a password the page asks for it by itself, and only once.
	b.press("Log out default")
	b.reads("#user", "Log in")
	if err := c.Do(t.Context(), "ACL", "SETUSER", "default", ">secret").Err(); err != nil {
		t.Fatal(err)
	}
	b.reads("#problem", "log in first")
	b.await("document.querySelector('dialog').open && (window.closes = 0, document.querySelector('dialog').onclose = () => closes++)")
	b.await("(document.querySelector('#health').textContent = 'old')")
	b.keys("[name=password]", "secret\r")
	b.await("scrollTo(0, 0) || document.querySelector('#health').textContent != 'old'")
	b.await("closes == 1 && !document.querySelector('dialog').open && document.querySelector('#problem').hidden")
}

// picture saves what the browser shows for the docs.
func (b *browser) picture(name string, width, height int64) {
	if !*update {
		return
	}
	b.do("resize", chromedp.EmulateViewport(width, height))
	for scheme, suffix := range map[string]string{"dark": "-dark", "light": ""} {
		b.colours(scheme)
		b.await("scrollTo(0, 0) || true")
		png, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
		if err != nil {
			b.fail("picture", err)
		}
		if err := os.WriteFile(filepath.Join("../../docs/img", strings.Replace(name, ".", suffix+".", 1)), png, 0o644); err != nil {
			b.t.Fatal(err)
		}
	}
	b.colours("light")
}
