package ctl

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redwingdb/redwing/test/realnode"
)

// program runs a program with its output and returns that.
func program(t *testing.T, env []string, name string, args ...string) string {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Env = append(append(os.Environ(), "CGO_ENABLED=0", "DOCKER_BUILDKIT=0"), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// buildImage builds an image of the binaries under test. It is gone after the test.
func buildImage(t *testing.T) (name string, port int) {
	t.Helper()
	if testing.Short() {
		t.Skip("builds an image and starts containers: a minute")
	}
	if out, err := exec.Command("docker", "version").CombinedOutput(); err != nil {
		t.Skipf("no docker here: %v: %.200s", err, out)
	}
	folder := t.TempDir()
	links := filepath.Join(folder, "bin", "links")
	if err := os.MkdirAll(links, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"redwing", "clusterctl"} {
		program(t, nil, "cp", filepath.Join(bin, file), filepath.Join(folder, "bin"))
	}
	for link, target := range map[string]string{"docker-entrypoint.sh": "redwing", "docker-healthcheck": "redwing", "redis-server": "redwing", "redis-cli": "clusterctl"} {
		if err := os.Symlink(target, filepath.Join(links, link)); err != nil {
			t.Fatal(err)
		}
	}
	port = realnode.FreePorts(t, 8)
	name = "redwing-test-" + strconv.Itoa(port)
	program(t, nil, "docker", "build", "-q", "-t", name, "-f", "../../deploy/Dockerfile", folder)
	t.Cleanup(func() { program(t, nil, "docker", "rmi", "-f", name) })
	return name, port
}

// TestImage uses the image as those of Redis and Valkey are used: their commands, their variable, a
// volume, and a redis-cli inside. The data of a container must be in the volume for the next one.
func TestImage(t *testing.T) {
	name, port := buildImage(t)
	program(t, nil, "docker", "volume", "create", name)
	t.Cleanup(func() { program(t, nil, "docker", "volume", "rm", name) })
	container := func(args ...string) (id string) {
		t.Helper()
		id = program(t, nil, "docker", append([]string{"run", "-d", "-p", fmt.Sprintf("127.0.0.1:%d:6379", port), "-v", name + ":/data"}, args...)...)
		t.Cleanup(func() { program(t, nil, "docker", "rm", "-f", id) })
		realnode.Eventually(t, time.Minute, func() error {
			return ask(fmt.Sprintf("127.0.0.1:%d", port), func(c *redis.Client) error { return c.Ping(t.Context()).Err() })
		})
		return id
	}
	first := container(name, "redis-server", "--appendonly", "yes")
	program(t, nil, "docker", "exec", first, "redis-cli", "set", "greeting", "hello")
	program(t, nil, "docker", "exec", first, "docker-healthcheck")
	program(t, nil, "docker", "stop", "-t", "60", first)
	second := container("-e", "VALKEY_EXTRA_FLAGS=--appendonly yes", name)
	if got := program(t, nil, "docker", "exec", second, "redis-cli", "get", "greeting"); got != "hello" {
		t.Errorf("got %q", got)
	}
	if got := program(t, nil, "docker", "top", second, "-o", "pid,uid"); !strings.HasSuffix(got, " 999") {
		t.Errorf("the server runs as user %q", got)
	}
	bound := program(t, nil, "docker", "run", "-d", name, "--bind", "127.0.0.2")
	t.Cleanup(func() { program(t, nil, "docker", "rm", "-f", "-v", bound) })
	realnode.Eventually(t, time.Minute, func() error { return exec.Command("docker", "exec", bound, "docker-healthcheck").Run() })
}

// TestCompose lets the compose file create a cluster, kills a primary, takes the containers down and up
// again, adds two nodes, and removes them.
func TestCompose(t *testing.T) {
	if _, err := exec.LookPath("docker-compose"); err != nil {
		t.Skip("no docker-compose here")
	}
	name, port := buildImage(t)
	env := []string{"REDWING_IMAGE=" + name, fmt.Sprintf("REDWING_FIRST_PORT=%d", port), fmt.Sprintf("REDWING_PORTS=%d-%d", port, port+7)}
	compose := func(args ...string) string {
		t.Helper()
		return program(t, env, "docker-compose", append([]string{"-p", name, "-f", "../../deploy/compose.yaml"}, args...)...)
	}
	t.Cleanup(func() { compose("down", "-v") })
	addr := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", port+i) }
	// healthy waits until check is content with so many nodes.
	healthy := func(nodes int) {
		t.Helper()
		realnode.Eventually(t, 3*time.Minute, func() error {
			out, err := exec.Command(filepath.Join(bin, "clusterctl"), "-a", addr(0)+","+addr(1), "check").CombinedOutput()
			if want := fmt.Sprintf("healthy: %d nodes", nodes); err != nil || !strings.HasPrefix(string(out), want) {
				return fmt.Errorf("%v: %s", err, out)
			}
			return nil
		})
	}
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{addr(0), addr(1)}})
	defer client.Close()
	compose("up", "-d")
	healthy(6)
	for i := range 100 {
		if err := client.Set(t.Context(), strconv.Itoa(i), i, 0).Err(); err != nil {
			t.Fatal(err)
		}
	}
	// containerOf returns the container of node i.
	containerOf := func(i int) string {
		t.Helper()
		for id := range strings.FieldsSeq(program(t, nil, "docker", "ps", "-q", "--filter", "label=com.docker.compose.project="+name)) {
			if strings.Contains(program(t, nil, "docker", "top", id), fmt.Sprintf("--port %d", port+i)) {
				return id
			}
		}
		t.Fatalf("no container has port %d", port+i)
		return ""
	}
	program(t, nil, "docker", "kill", containerOf(2))
	realnode.Eventually(t, time.Minute, func() error {
		if r := ctl("-a", addr(0), "events"); !strings.Contains(r.out, "took over from "+addr(2)) {
			return fmt.Errorf("no failover: %s", r)
		}
		return nil
	})
	compose("down")
	compose("up", "-d", "--scale", "node=8")
	healthy(8)
	realnode.Eventually(t, time.Minute, func() error {
		if log := compose("logs", "cluster"); !strings.Contains(log, "the cluster has 8 nodes") {
			return fmt.Errorf("the new primary has no slots yet: %s", log)
		}
		return nil
	})
	for _, i := range []int{7, 6} {
		ctl("-a", addr(0), "remove-node", addr(i), "--yes").want(t, 0)
	}
	compose("down")
	compose("up", "-d")
	healthy(6)
	for i := range 100 {
		if got, err := client.Get(t.Context(), strconv.Itoa(i)).Int(); err != nil || got != i {
			t.Fatalf("key %d: %d, %v", i, got, err)
		}
	}
}
