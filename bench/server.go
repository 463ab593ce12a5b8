package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// server is one server process.
type server struct {
	program
	port int
	cmd  *exec.Cmd
	log  string
}

// startAll starts the programs in the given mode, on free ports and in new folders. env is added to
// their environment. stop ends them and deletes the folders.
func startAll(ctx context.Context, programs []program, mode string, env ...string) (servers []*server, stop func() error, err error) {
	dir, err := os.MkdirTemp("", "redwing-bench")
	if err != nil {
		return nil, nil, err
	}
	stop = func() error {
		for _, s := range servers {
			s.kill()
		}
		return os.RemoveAll(dir)
	}
	for i, p := range programs {
		s, err := startServer(ctx, p, filepath.Join(dir, strconv.Itoa(i)), mode, env, nil, nil)
		if s != nil {
			servers = append(servers, s)
		}
		if err != nil {
			return nil, nil, errors.Join(err, stop())
		}
	}
	return servers, stop, nil
}

// startServer starts a server in a new folder, with dump as its RDB file unless it is nil.
func startServer(ctx context.Context, p program, dir, mode string, env, extra []string, dump []byte) (*server, error) {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}
	if dump != nil {
		if err := os.WriteFile(filepath.Join(dir, "dump.rdb"), dump, 0o600); err != nil {
			return nil, err
		}
	}
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	args := append([]string{"--port", strconv.Itoa(port), "--bind", "127.0.0.1", "--dir", dir, "--save", ""}, extra...)
	switch mode {
	case "cluster", "member":
		args = append(args, "--cluster-enabled", "yes")
	case "two loops":
		args = append(args, "--io-threads", "2")
	case "everysec", "always":
		args = append(args, "--appendonly", "yes", "--appendfsync", mode)
	}
	s := &server{program: p, port: port, log: filepath.Join(dir, "log")}
	out, err := os.Create(s.log)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	s.cmd = exec.Command(p.path, args...)
	s.cmd.Env = append(os.Environ(), env...)
	s.cmd.Stdout, s.cmd.Stderr = out, out
	if err := s.cmd.Start(); err != nil {
		return nil, err
	}
	if mode == "cluster" {
		err = s.await(ctx, "CLUSTER ADDSLOTSRANGE 0 16383", "+OK")
		if err == nil {
			err = s.await(ctx, "CLUSTER INFO", "cluster_state:ok")
		}
	} else {
		err = s.await(ctx, "PING", "+PONG")
	}
	return s, err
}

// freePort returns a port p for which p and the bus port p + 10000 are free.
func freePort() (int, error) {
	for range 100 {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return 0, err
		}
		port := ln.Addr().(*net.TCPAddr).Port
		if err := ln.Close(); err != nil {
			return 0, err
		}
		if port+10000 > 65535 {
			port -= 20000
		}
		free := true
		for _, p := range []int{port, port + 10000} {
			ln, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", p))
			if err != nil {
				free = false
				break
			}
			if err := ln.Close(); err != nil {
				return 0, err
			}
		}
		if free {
			return port, nil
		}
	}
	return 0, errors.New("found no free port")
}

// await repeats an inline command until its reply contains want, for at most 20 s.
func (s *server) await(ctx context.Context, command, want string) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	var last string
	for {
		reply, err := s.ask(command)
		if err == nil && strings.Contains(reply, want) {
			return nil
		}
		if err != nil {
			last = err.Error()
		} else {
			last = reply
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			text, _ := os.ReadFile(s.log) // the log may show the reason
			return fmt.Errorf("%s: no %q to %q: %s\n%s", s.name, want, command, last, text)
		}
	}
}

// ask sends an inline command and returns the reply.
func (s *server) ask(command string) (string, error) {
	conn, err := net.DialTimeout("tcp", s.addr(), time.Second)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return "", err
	}
	if _, err := fmt.Fprintf(conn, "%s\r\n", command); err != nil {
		return "", err
	}
	r := bufio.NewReader(conn)
	head, err := r.ReadString('\n')
	if err != nil || head[0] != '$' {
		return head, err
	}
	n, err := strconv.Atoi(strings.TrimSpace(head[1:]))
	if err != nil {
		return "", err
	}
	body := make([]byte, n)
	_, err = io.ReadFull(r, body)
	return string(body), err
}

func (s *server) addr() string { return fmt.Sprintf("127.0.0.1:%d", s.port) }

// benchmark makes redis-benchmark send a command n times, with random numbers below keys.
func (s *server) benchmark(ctx context.Context, o *options, requests, keys, pipeline int, words []string) (sample, error) {
	args := append([]string{"-p", strconv.Itoa(s.port), "-c", strconv.Itoa(o.clients), "-n", strconv.Itoa(requests),
		"-P", strconv.Itoa(pipeline), "-r", strconv.Itoa(keys), "--csv"}, words...)
	before, err := s.cpu()
	if err != nil {
		return sample{}, err
	}
	out, err := exec.CommandContext(ctx, "redis-benchmark", args...).CombinedOutput()
	if err != nil {
		return sample{}, fmt.Errorf("redis-benchmark: %w: %s", err, out)
	}
	after, err := s.cpu()
	if err != nil {
		return sample{}, err
	}
	rate, err := csvRate(string(out))
	if err != nil {
		return sample{}, err
	}
	return sample{rate, (after - before) * 1e6 / float64(requests)}, nil
}

// csvRate returns the requests per second from the last line of redis-benchmark --csv:
// "command","rps",...
func csvRate(out string) (float64, error) {
	lines := strings.Split(strings.TrimSpace(out), "\n")
	fields := strings.Split(lines[len(lines)-1], "\",\"")
	if len(fields) < 2 {
		return 0, fmt.Errorf("unexpected output of redis-benchmark: %s", out)
	}
	return strconv.ParseFloat(strings.Trim(fields[1], "\""), 64)
}

// kill ends the server.
func (s *server) kill() {
	_ = s.cmd.Process.Kill()
	_ = s.cmd.Wait() // it was killed, and the exit status says only that
}

// cpu returns the CPU seconds, user and system, that the threads of the process have used so far. Those
// in /proc/PID/stat are too coarse for short bursts.
func (s *server) cpu() (seconds float64, err error) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", s.cmd.Process.Pid))
	if err != nil || len(threads) == 0 {
		return 0, fmt.Errorf("no schedstat of %s: %w", s.name, err)
	}
	for _, path := range threads {
		stat, err := os.ReadFile(path)
		if errors.Is(err, os.ErrNotExist) { // the thread has ended
			continue
		}
		var nanos int64
		if _, err := fmt.Sscan(string(stat), &nanos); err != nil {
			return 0, fmt.Errorf("%s: %w", path, err)
		}
		seconds += float64(nanos) / 1e9
	}
	return seconds, nil
}

// resident returns VmRSS in bytes.
func (s *server) resident() (int64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.cmd.Process.Pid))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(status)) {
		if rest, ok := strings.CutPrefix(line, "VmRSS:"); ok {
			kb, err := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
			return kb << 10, err
		}
	}
	return 0, errors.New("no VmRSS")
}

// fill sets n keys of 16 bytes with values of 64 bytes, and checks DBSIZE.
func (s *server) fill(ctx context.Context, n int) error {
	value := strings.Repeat("v", 64)
	err := s.send(ctx, n, func(i int) []string { return []string{"SET", fmt.Sprintf("key:%012d", i), value} })
	if err != nil {
		return err
	}
	reply, err := s.ask("DBSIZE")
	if err == nil && strings.TrimSpace(reply) != fmt.Sprintf(":%d", n) {
		err = fmt.Errorf("DBSIZE says %q, want %d", strings.TrimSpace(reply), n)
	}
	return err
}
