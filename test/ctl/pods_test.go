package ctl

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/redwingdb/redwing/test/realnode"
)

// workload is what TestPods needs of a StatefulSet or a Deployment.
type workload struct {
	Kind string
	Spec struct {
		Replicas int
		Service  string `yaml:"serviceName"`
		Template struct {
			Spec struct {
				Grace    int `yaml:"terminationGracePeriodSeconds"`
				Security struct {
					User int `yaml:"runAsUser"`
				} `yaml:"securityContext"`
				Containers []podContainer
			}
		}
	}
}

type podContainer struct {
	Args  []string
	Env   []struct{ Name string }
	Ports []struct {
		Name   string
		Number int `yaml:"containerPort"`
	}
	Mounts []struct {
		Path string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
	Live  podProbe `yaml:"livenessProbe"`
	Ready podProbe `yaml:"readinessProbe"`
}

type podProbe struct {
	Get struct{ Path, Port string } `yaml:"httpGet"`
}

// podSecret is the value of all variables of a pod.
const podSecret = "secret"

// readWorkloads returns the objects of the manifest by kind.
func readWorkloads(t *testing.T) map[string]workload {
	text, err := os.ReadFile("../../deploy/kubernetes.yaml")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]workload{}
	for in := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var w workload
		if err := in.Decode(&w); err == io.EOF {
			return all
		} else if err != nil {
			t.Fatal(err)
		}
		all[w.Kind] = w
	}
}

// start runs a pod in the network that is named after the image. Its probes answer at a port of this machine.
func (w workload) start(t *testing.T, image, name string, probePort int) {
	t.Helper()
	pod := w.Spec.Template.Spec
	c := pod.Containers[0]
	run := []string{"run", "-d", "--name", name, "--network", image, "--no-healthcheck", "--stop-timeout", strconv.Itoa(pod.Grace),
		"--user", strconv.Itoa(pod.Security.User), "--read-only", "--cap-drop", "ALL", "--security-opt", "no-new-privileges"}
	if w.Spec.Service != "" {
		run = append(run, "--network-alias", w.Spec.Service)
	}
	for _, m := range c.Mounts {
		run = append(run, "-v", name+":"+m.Path)
	}
	for _, p := range c.Ports {
		if p.Name == c.Ready.Get.Port {
			run = append(run, "-p", fmt.Sprintf("127.0.0.1:%d:%d", probePort, p.Number))
		}
	}
	args := strings.Join(c.Args, "\n")
	for _, e := range c.Env {
		run = append(run, "-e", e.Name+"="+podSecret)
		args = strings.ReplaceAll(args, "$("+e.Name+")", podSecret)
	}
	program(t, nil, "docker", append(append(run, image), strings.Split(args, "\n")...)...)
}

func (p podProbe) await(t *testing.T, port int) {
	t.Helper()
	realnode.Eventually(t, time.Minute, func() error {
		res, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d%s", port, p.Get.Path))
		if err != nil {
			return err
		}
		defer res.Body.Close()
		text, err := io.ReadAll(res.Body)
		if res.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: %s", p.Get.Path, text)
		}
		return err
	})
}

// TestPods runs the pods of the Kubernetes manifest with docker, and drains them as its disruption budget
// allows: the next one ends as soon as the last one is ready. Each returns at another address. All shards
// must be handed over, and no key lost.
func TestPods(t *testing.T) {
	image, port := buildImage(t)
	all := readWorkloads(t)
	set := all["StatefulSet"]
	docker := func(args ...string) string {
		t.Helper()
		return program(t, nil, "docker", args...)
	}
	docker("network", "create", image)
	t.Cleanup(func() {
		for id := range strings.FieldsSeq(docker("ps", "-aq", "--filter", "name="+image)) {
			if t.Failed() {
				t.Log(docker("logs", "--tail", "30", id))
			}
			docker("rm", "-f", "-v", id)
		}
		for volume := range strings.FieldsSeq(docker("volume", "ls", "-q", "--filter", "name="+image)) {
			docker("volume", "rm", volume)
		}
		docker("network", "rm", image)
	})
	pod := func(i int) string { return fmt.Sprintf("%s-%d", image, i) }
	for i := range set.Spec.Replicas {
		set.start(t, image, pod(i), port+i)
	}
	tool := image + "-tool"
	all["Deployment"].start(t, image, tool, 0)
	await := func(command, want string) {
		t.Helper()
		realnode.Eventually(t, time.Minute, func() error {
			out, err := exec.Command("docker", "exec", tool, "clusterctl", "-a", pod(0)+":6379", command).CombinedOutput()
			if err != nil || !strings.Contains(string(out), want) {
				return fmt.Errorf("%v: %s", err, out)
			}
			return nil
		})
	}
	cli := func(args ...string) string {
		t.Helper()
		return docker(append([]string{"exec", pod(0), "redis-cli", "-c", "-a", podSecret}, args...)...)
	}
	await("check", "healthy: 6 nodes")
	for _, key := range []string{"a", "b", "c"} { // one in each shard
		cli("set", key, "value")
	}

	for i := range set.Spec.Replicas {
		docker("stop", pod(i))
		docker("rm", pod(i))
		docker("run", "-d", "--name", pod(i)+"-stranger", "--network", image, image) // takes the address
		set.start(t, image, pod(i), port+i)
		c := set.Spec.Template.Spec.Containers[0]
		c.Live.await(t, port+i)
		c.Ready.await(t, port+i)
	}
	await("check", "healthy: 6 nodes")
	await("status", " 3 keys")
	if info := cli("info", "everything"); !strings.Contains(info, "redwing_failovers:0") {
		t.Errorf("a shard was not handed over:\n%s", docker("exec", tool, "clusterctl", "-a", pod(0)+":6379", "events"))
	}
}
