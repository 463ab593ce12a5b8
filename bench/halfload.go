package main

import (
	"bufio"
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// steadyLoad is clients without a pipeline that send GET and SET in turn, at a fixed rate. One thread
// drives them all with blocking sockets, which leaves most of the machine to the server.
type steadyLoad struct {
	clients int
	rate    float64 // requests per second
	key     func() string
}

// steadyGroup is how many clients send at the same moment.
const steadyGroup = 5

// halfLoad returns a load of half of what the slowest of the servers can take.
func halfLoad(ctx context.Context, o *options, servers []*server, key func() string) (steadyLoad, error) {
	rates, err := forAll(servers, func(s *server) (float64, error) {
		got, err := s.benchmark(ctx, o, 40_000, 1, 1, []string{"SET", key(), value})
		return got.rate, err
	})
	if err != nil {
		return steadyLoad{}, err
	}
	return steadyLoad{max(o.clients, steadyGroup), slices.Min(rates) / 2, key}, nil
}

// during returns the waits of all requests while f runs, sorted.
func (l steadyLoad) during(s *server, f func() error) ([]time.Duration, error) {
	sockets := make([]*os.File, l.clients)
	for i := range sockets {
		conn, err := net.Dial("tcp", s.addr())
		if err != nil {
			return nil, err
		}
		socket, err := blocking(conn.(*net.TCPConn))
		if err != nil {
			return nil, err
		}
		defer socket.Close()
		sockets[i] = socket
	}
	var over atomic.Bool
	ended := make(chan error, 1)
	go func() {
		ended <- f()
		over.Store(true)
	}()
	waits, err := l.send(sockets, &over)
	slices.Sort(waits)
	return waits, errors.Join(err, <-ended)
}

// blocking takes the socket of conn from the runtime's poller.
func blocking(conn *net.TCPConn) (*os.File, error) {
	defer conn.Close()
	polled, err := conn.File()
	if err != nil {
		return nil, err
	}
	defer polled.Close()
	fd, err := syscall.Dup(int(polled.Fd())) // Fd makes it block
	if err != nil {
		return nil, err
	}
	syscall.CloseOnExec(fd)
	return os.NewFile(uintptr(fd), "socket"), nil
}

// send sends until over is set. The groups that become due while one waits would have waited too, each a
// period less. They count so, or a stall would be only one sample (coordinated omission).
func (l steadyLoad) send(sockets []*os.File, over *atomic.Bool) ([]time.Duration, error) {
	waits := make([]time.Duration, 0, 1<<20)
	period := time.Duration(steadyGroup * float64(time.Second) / l.rate)
	in := bufio.NewReader(nil)
	var request []byte
	for first, due := 0, time.Now(); first == 0 || !over.Load(); first += steadyGroup {
		began := time.Now()
		for i := first; i < first+steadyGroup; i++ {
			words := []string{"GET", l.key()}
			if i%2 == 0 {
				words = []string{"SET", words[1], value}
			}
			request = appendRequest(request[:0], words)
			if _, err := sockets[i%len(sockets)].Write(request); err != nil {
				return nil, err
			}
		}
		for i := first; i < first+steadyGroup; i++ {
			in.Reset(sockets[i%len(sockets)])
			if err := skipReply(in); err != nil {
				return nil, err
			}
			wait := time.Since(began)
			for waits = append(waits, wait); wait >= 2*period; wait -= period {
				waits = append(waits, wait-period)
			}
		}
		due = due.Add(period)
		if left := time.Until(due); left > 0 {
			nap(left)
		} else if left < -period {
			due = time.Now()
		}
	}
	return waits, nil
}

// nap is time.Sleep for less than a millisecond.
func nap(d time.Duration) {
	limit := unix.NsecToTimeval(int64(d))
	_, _ = unix.Select(0, nil, nil, nil, &limit) // a signal ends it early
}
