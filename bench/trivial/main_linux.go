package main

import (
	"flag"
	"log"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"unsafe"

	"github.com/redwingdb/redwing/internal/resp"
)

var (
	value   = "$64\r\n" + strings.Repeat("v", 64) + "\r\n"
	hundred = "*100\r\n" + strings.Repeat("$16\r\nelement:00000000\r\n", 100)
)

// reply returns a reply as long as that of a real server to the loads of bench.
func reply(command []byte) string {
	switch string(command) {
	case "GET":
		return value
	case "LRANGE":
		return hundred
	case "PING":
		return "+PONG\r\n"
	case "CONFIG": // redis-benchmark asks for two settings
		return "*2\r\n$0\r\n\r\n$0\r\n\r\n"
	}
	return "+OK\r\n"
}

// client is a connection. Its socket blocks, so a write sends everything.
type client struct {
	in, out []byte
	parser  resp.Parser
}

// maxRequest bounds a request, in bytes.
const maxRequest = 64 << 10

type server struct {
	poll, listener int
	clients        map[int32]*client // by descriptor
	args           [][]byte
	file           *os.File // nil: nothing is appended
	unwritten      []byte
}

func main() {
	port, bind := flag.Int("port", 6379, "port"), flag.String("bind", "127.0.0.1", "IPv4 address")
	dir, fsync := flag.String("dir", ".", "folder of the file"), flag.String("appendfsync", "", "always, or no file is written")
	flag.String("save", "", "ignored")
	flag.String("appendonly", "", "ignored")
	flag.Parse()
	s := &server{clients: map[int32]*client{}, poll: must(syscall.EpollCreate1(0))}
	if *fsync == "always" {
		s.file = must(os.Create(filepath.Join(*dir, "requests")))
	}
	s.listener = must(syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0))
	check(syscall.SetsockoptInt(s.listener, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
	check(syscall.SetsockoptInt(s.listener, syscall.IPPROTO_TCP, syscall.TCP_NODELAY, 1))
	check(syscall.Bind(s.listener, &syscall.SockaddrInet4{Port: *port, Addr: must(netip.ParseAddr(*bind)).As4()}))
	check(syscall.Listen(s.listener, syscall.SOMAXCONN))
	s.watch(s.listener)
	var events [128]syscall.EpollEvent
	for {
		s.turn(s.wait(events[:]))
	}
}

func (s *server) watch(fd int) {
	check(syscall.EpollCtl(s.poll, syscall.EPOLL_CTL_ADD, fd, &syscall.EpollEvent{Events: syscall.EPOLLIN, Fd: int32(fd)}))
}

// wait returns the ready sockets. Go's scheduler is told only of waits of more than 5 ms.
func (s *server) wait(events []syscall.EpollEvent) []syscall.EpollEvent {
	n, _, errno := syscall.RawSyscall6(syscall.SYS_EPOLL_PWAIT, uintptr(s.poll), uintptr(unsafe.Pointer(&events[0])), uintptr(len(events)), 5, 0, 0)
	if errno == 0 && n > 0 {
		return events[:n]
	}
	ready, _ := syscall.EpollWait(s.poll, events, -1) // -1 after a signal
	return events[:max(ready, 0)]
}

func (s *server) turn(ready []syscall.EpollEvent) {
	for _, e := range ready {
		if int(e.Fd) == s.listener {
			fd, _, err := syscall.Accept(s.listener)
			check(err)
			s.clients[int32(fd)] = &client{in: make([]byte, 0, maxRequest)}
			s.watch(fd)
		} else if !s.read(e.Fd) {
			delete(s.clients, e.Fd)
			check(syscall.Close(int(e.Fd)))
		}
	}
	if len(s.unwritten) > 0 {
		must(s.file.Write(s.unwritten))
		check(syscall.Fdatasync(int(s.file.Fd())))
		s.unwritten = s.unwritten[:0]
	}
	for _, e := range ready {
		if c := s.clients[e.Fd]; c != nil && len(c.out) > 0 {
			transfer(syscall.SYS_SENDTO, e.Fd, c.out) // the next read notices an error
			c.out = c.out[:0]
		}
	}
}

// read answers the requests that have arrived. It returns false at the end of the connection.
func (s *server) read(fd int32) bool {
	c := s.clients[fd]
	n := transfer(syscall.SYS_RECVFROM, fd, c.in[len(c.in):cap(c.in)])
	if n <= 0 {
		return false
	}
	for rest := c.in[:len(c.in)+n]; ; rest = rest[n:] {
		var err *resp.Error
		if s.args, n, err = c.parser.AppendNext(s.args[:0], rest); n == 0 || err != nil {
			c.in = append(c.in[:0], rest...)
			return err == nil
		}
		if len(s.args) > 0 {
			c.out = append(c.out, reply(s.args[0])...)
		}
		if s.file != nil {
			s.unwritten = append(s.unwritten, rest[:n]...)
		}
	}
}

// transfer sends or receives, and returns the number of bytes or -1.
func transfer(call uintptr, fd int32, b []byte) int {
	n, _, _ := syscall.RawSyscall6(call, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)), 0, 0, 0)
	return int(n)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
