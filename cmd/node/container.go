package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/redwingdb/redwing/internal/config"
	"github.com/redwingdb/redwing/internal/disk"
)

// In a container this program is also the entrypoint and the health check: the image has links with
// these names. Arguments, environment, volume and user are those of the official images of Redis and
// Valkey.
const (
	entrypointName  = "docker-entrypoint.sh"
	healthcheckName = "docker-healthcheck"
)

// containerUser is the user and group of the server in those images.
const containerUser = 999

// runInContainer does the work of the entrypoint or the health check. It returns false if this process
// is neither.
func runInContainer() (code int, mine bool) {
	var err error
	switch filepath.Base(os.Args[0]) {
	case entrypointName:
		err = enterContainer(os.Args[1:])
	case healthcheckName:
		err = checkHealth()
	default:
		return 0, false
	}
	if err != nil {
		printError(err)
		return 1, true
	}
	return 0, true
}

// enterContainer replaces this process by the command of the container.
func enterContainer(args []string) error {
	command, serves := containerCommand(args, os.Getenv, readConfig)
	if serves && os.Getuid() == 0 && os.Getenv("SKIP_DROP_PRIVS") == "" {
		if err := dropRights("."); err != nil {
			return err
		}
	}
	if first := os.Getenv("REDWING_FIRST_PORT"); first != "" && serves {
		port, err := takeFolder(first)
		if err != nil {
			return err
		}
		command = append(command, "--dir", port, "--port", port)
	}
	path, err := exec.LookPath(command[0])
	if err != nil {
		return err
	}
	return fmt.Errorf("%s: %w", path, syscall.Exec(path, command, os.Environ()))
}

func readConfig(path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		return "" // the server says why
	}
	return string(text)
}

// containerCommand returns the command for the arguments of docker run, and whether it is the server.
//
//	(nothing)                                redwing --protected-mode no
//	--appendonly yes                         redwing --protected-mode no --appendonly yes
//	redis-server /redis.conf --port 1        redis-server /redis.conf --protected-mode no --port 1
//	redis-cli -h db, sh                      as they are
func containerCommand(args []string, env func(string) string, read func(path string) string) (command []string, serves bool) {
	if len(args) == 0 || strings.HasPrefix(args[0], "-") || strings.HasSuffix(args[0], ".conf") {
		args = append([]string{"redwing"}, args...)
	}
	switch filepath.Base(args[0]) {
	case "redwing", "redwing-server", "redis-server", "valkey-server":
	default:
		return args, false
	}
	command, rest := slices.Clone(args[:1]), args[1:]
	protected := false // the file has a word on it
	if len(rest) > 0 && !strings.HasPrefix(rest[0], "-") {
		command = append(command, rest[0])
		for line := range strings.Lines(read(rest[0])) {
			words := strings.Fields(line)
			protected = protected || len(words) > 0 && strings.EqualFold(words[0], "protected-mode")
		}
		rest = rest[1:]
	}
	// Only published ports can be reached from outside of the container.
	if !protected && !slices.Contains([]string{"--help", "-h", "--version", "-v"}, strings.Join(rest, " ")) {
		command = append(command, "--protected-mode", "no")
	}
	command = append(command, rest...)
	for _, variable := range []string{"REDWING_EXTRA_FLAGS", "VALKEY_EXTRA_FLAGS"} {
		if words, err := config.SplitWords(env(variable)); err == nil {
			command = append(command, words...)
		}
	}
	return command, true
}

// maxFolders bounds how many containers can share a volume.
const maxFolders = 1000

// takeFolder is for containers that share a volume and the host's network, as those of a service that
// compose scales. Each takes the first folder of the volume that no other one uses, and the port after
// which the folder is named. So a new container goes on as the node that an old one was.
func takeFolder(first string) (port string, err error) {
	from, err := strconv.Atoi(first)
	if err != nil {
		return "", fmt.Errorf("REDWING_FIRST_PORT: %w", err)
	}
	for n := from; n < from+maxFolders; n++ {
		port = strconv.Itoa(n)
		if err := os.MkdirAll(port, 0o755); err != nil {
			return "", err
		}
		lock, err := disk.Lock(filepath.Join(port, "container.lock"))
		if errors.Is(err, disk.ErrInUse) {
			continue
		}
		if err != nil {
			return "", err
		}
		// The server inherits a copy, which holds the lock until the server ends.
		_, err = syscall.Dup(int(lock.Fd()))
		return port, err
	}
	return "", fmt.Errorf("all of the %d folders are in use", maxFolders)
}

// dropRights makes the data folder the server's own and goes on without the rights of root.
func dropRights(dir string) error {
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, containerUser, containerUser)
	})
	if err != nil && !errors.Is(err, syscall.EROFS) && !errors.Is(err, syscall.EPERM) { // the server says if it cannot write there
		return err
	}
	return errors.Join(syscall.Setgroups(nil), syscall.Setgid(containerUser), syscall.Setuid(containerUser))
}

// healthTimeout bounds the health check. Docker's own limit is 30 seconds.
const healthTimeout = 10 * time.Second

// checkHealth asks the server of this container for an answer. Any will do: it may be loading, or want a
// password. The port is in the arguments of the server.
func checkHealth() error {
	ctx, cancel := context.WithTimeout(context.Background(), healthTimeout)
	defer cancel()
	cfg, err := runningConfig()
	if err != nil {
		return err
	}
	var c net.Conn
	switch port, secure := cfg.Port.Get(), cfg.TLS.Port.Get(); {
	case port != 0:
		c, err = dialOwn(ctx, cfg.Bind.Get(), port)
	case secure != 0:
		if c, err = dialOwn(ctx, cfg.Bind.Get(), secure); err == nil {
			c = tls.Client(c, &tls.Config{InsecureSkipVerify: true}) // it is this container
			var refused tls.AlertError
			if err := c.(*tls.Conn).HandshakeContext(ctx); err != nil && !errors.As(err, &refused) {
				return err
			}
			return c.Close() // it speaks TLS, and may want a certificate
		}
	default:
		c, err = (&net.Dialer{}).DialContext(ctx, "unix", cfg.UnixSocket.Get())
	}
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.SetDeadline(time.Now().Add(healthTimeout)); err != nil {
		return err
	}
	if _, err := c.Write([]byte("PING\r\n")); err != nil {
		return err
	}
	_, err = c.Read(make([]byte, 1))
	return err
}

// dialOwn connects to the first address of a bind directive that answers.
func dialOwn(ctx context.Context, bind []string, port int64) (c net.Conn, err error) {
	err = errors.New("the server is bound to no address")
	for _, addr := range bind {
		host := strings.Trim(addr, "-*") // "" and "::" are this machine
		if c, err = (&net.Dialer{}).DialContext(ctx, "tcp", net.JoinHostPort(host, strconv.FormatInt(port, 10))); err == nil {
			break
		}
	}
	return c, err
}

// runningConfig reads the arguments of the server in this container. It is process 1, or a child of an
// init process.
func runningConfig() (*config.Config, error) {
	processes, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		return nil, err
	}
	for _, path := range processes {
		text, err := os.ReadFile(path)
		args := strings.Split(strings.TrimSuffix(string(text), "\x00"), "\x00")
		if err != nil || !slices.Contains([]string{"redwing", "redwing-server", "redis-server", "valkey-server"}, filepath.Base(args[0])) {
			continue // it has ended, or is something else
		}
		return config.Load(args[1:], strings.NewReader(""))
	}
	return nil, errors.New("no server runs in this container")
}
