package server

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/redwingdb/redwing/internal/clock"
)

const (
	loopEvents = 128
	// Sockets are polled level-triggered: what a turn leaves is announced again.
	pollIn  = syscall.EPOLLIN
	pollOut = syscall.EPOLLOUT
	// rawWait is for how many milliseconds a loop waits before it tells the scheduler. Most waits of
	// a busy loop are shorter, and telling costs more than a microsecond. After 10 ms the scheduler
	// would interrupt the loop.
	rawWait = 5
	// timerSlack is how much later than asked Linux ends a sleep, by default.
	timerSlack = 50 * time.Microsecond
)

// loop is the event loop driver: one goroutine that polls many sockets, and gives each ready
// socket one turn to read, run and write. The sockets have descriptors that the runtime's
// poller does not know. As with the goroutine driver, the holder of a connection's mutex owns
// its session. A connection with long turns leaves the loop (conn.leaveLoopLocked).
//
// Each step is done for all ready sockets before the next one, so that the kernel and the
// commands do not push each other out of the processor's caches.
//
//	poll --> read --> run --> commit --> send --> posts --> commit --> pause, if it pays --> poll
type loop struct {
	epfd, eventfd int
	// idle is set while the loop sleeps or is about to. A post then signals the eventfd.
	idle  atomic.Bool
	ended atomic.Bool
	conns atomic.Pointer[[]atomic.Pointer[conn]] // by descriptor; a snapshot that grows
	mu    struct {
		sync.Mutex
		posted []*conn // whose sessions are to be woken
	}
}

// newLoop returns a loop. run serves it.
func newLoop() (*loop, error) {
	epfd, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("epoll_create1: %w", err)
	}
	const flags = syscall.O_CLOEXEC | syscall.O_NONBLOCK
	fd, _, errno := syscall.RawSyscall(syscall.SYS_EVENTFD2, 0, flags, 0)
	if errno != 0 {
		syscall.Close(epfd)
		return nil, fmt.Errorf("eventfd: %w", errno)
	}
	l := &loop{epfd: epfd, eventfd: int(fd)}
	l.conns.Store(&[]atomic.Pointer[conn]{})
	event := syscall.EpollEvent{Events: pollIn, Fd: int32(l.eventfd)}
	if err := syscall.EpollCtl(epfd, syscall.EPOLL_CTL_ADD, l.eventfd, &event); err != nil {
		l.closeFDs()
		return nil, fmt.Errorf("epoll_ctl: %w", err)
	}
	return l, nil
}

func (l *loop) closeFDs() {
	syscall.Close(l.epfd)
	syscall.Close(l.eventfd)
}

// run serves until end is called. One commit covers the writes of all sockets that were ready.
func (l *loop) run(spent *loopTime, set *Settings, commit func(inPlace bool)) {
	defer l.closeFDs()
	var events [loopEvents]syscall.EpollEvent
	var posted []*conn
	var batch batching
	var pause time.Duration
	turned := make([]*conn, 0, loopEvents)
	for turn := 1; ; turn++ {
		n := 0
		l.idle.Store(true)
		if posted = l.takePosted(posted); len(posted) > 0 {
			l.idle.Store(false)
			n = l.poll(events[:], 0)
		} else {
			if pause > 0 {
				rest(pause)
				spent.pauses.Add(1)
			}
			if n = l.poll(events[:], rawWait); n == 0 {
				n = l.sleep(events[:])
			}
			l.idle.Store(false)
		}
		began := int64(0)
		if turn%timedTurns == 0 {
			began = clock.Mono()
		}
		for i := range events[:n] {
			fd := int(events[i].Fd)
			if fd == l.eventfd {
				l.clearSignal()
			} else if c := l.at(fd); c != nil {
				c.beginTurn(events[i].Events)
				turned = append(turned, c)
			}
		}
		batch.delay = time.Duration(set.BatchDelayMicros.Load()) * time.Microsecond
		for _, c := range turned {
			c.runTurn(&batch)
		}
		pause = batch.pauseAfter(len(turned))
		commit(true)
		for i, c := range turned {
			c.endTurn()
			turned[i] = nil
		}
		turned = turned[:0]
		for i, c := range posted {
			c.wakeFromLoop()
			posted[i] = nil
		}
		if len(posted) > 0 {
			commit(true) // they may have written, too
			posted = posted[:0]
		}
		if began != 0 {
			spent.turns.Add(timedTurns)
			spent.nanos.Add(timedTurns * (clock.Mono() - began))
		}
		if l.ended.Load() {
			return
		}
	}
}

// poll returns the sockets that are ready. It waits for at most millis, and the scheduler is not told
// of that.
func (l *loop) poll(events []syscall.EpollEvent, millis uintptr) int {
	n, _, errno := syscall.RawSyscall6(syscall.SYS_EPOLL_PWAIT, uintptr(l.epfd), uintptr(unsafe.Pointer(&events[0])), uintptr(len(events)), millis, 0, 0)
	if errno != 0 {
		return 0 // EINTR: sleep polls again
	}
	return int(n)
}

// sleep waits until a socket is ready.
func (l *loop) sleep(events []syscall.EpollEvent) int {
	n, err := syscall.EpollWait(l.epfd, events, -1)
	if err != nil {
		return 0
	}
	return n
}

// rest sleeps for about d, whatever arrives. The scheduler is not told of that.
func rest(d time.Duration) {
	ts := syscall.NsecToTimespec(int64(max(d-timerSlack, time.Microsecond)))
	syscall.RawSyscall(syscall.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&ts)), 0, 0) // a signal ends it early
}

// clearSignal resets the eventfd.
func (l *loop) clearSignal() {
	var b [8]byte
	_, _ = syscall.Read(l.eventfd, b[:]) // it never blocks, and may find nothing
}

// signal ends a sleep.
func (l *loop) signal() {
	var b [8]byte
	binary.NativeEndian.PutUint64(b[:], 1)
	_, _ = syscall.Write(l.eventfd, b[:]) // it fails only if a signal is pending
}

// post makes the loop wake c's session soon.
func (l *loop) post(c *conn) {
	l.mu.Lock()
	l.mu.posted = append(l.mu.posted, c)
	l.mu.Unlock()
	if l.idle.Swap(false) {
		l.signal()
	}
}

// takePosted returns the posted connections and leaves spare, which is empty, in their place.
func (l *loop) takePosted(spare []*conn) []*conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.mu.posted) == 0 {
		return spare[:0]
	}
	posted := l.mu.posted
	l.mu.posted = spare[:0]
	return posted
}

// end makes run return. REQUIRES: every connection has ended.
func (l *loop) end() {
	l.ended.Store(true)
	l.signal()
}

// at returns the connection of a descriptor, or nil.
func (l *loop) at(fd int) *conn {
	conns := *l.conns.Load()
	if fd >= len(conns) {
		return nil
	}
	return conns[fd].Load()
}

// put sets the connection of fd. nil: none.
func (l *loop) put(fd int, c *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	conns := *l.conns.Load()
	if fd >= len(conns) {
		grown := make([]atomic.Pointer[conn], max(64, 2*fd))
		for i := range conns {
			grown[i].Store(conns[i].Load())
		}
		l.conns.Store(&grown)
		conns = grown
	}
	conns[fd].Store(c)
}

// setEvents changes the polled events of fd. With none the socket is removed from the poll: its
// end would be announced again and again.
func (l *loop) setEvents(fd int, from, to uint32) error {
	event := syscall.EpollEvent{Events: to, Fd: int32(fd)}
	op := syscall.EPOLL_CTL_MOD
	switch {
	case from == 0:
		op = syscall.EPOLL_CTL_ADD
	case to == 0:
		op = syscall.EPOLL_CTL_DEL
	}
	return syscall.EpollCtl(l.epfd, op, fd, &event)
}

// readFD reads what there is, io.EOF at the end. The calls for sockets skip the checks that read and
// write make for files.
func readFD(fd int, b []byte) (int, error) {
	for {
		n, _, errno := syscall.RawSyscall6(unix.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), 0, 0, 0)
		switch {
		case errno == syscall.EINTR:
		case errno == syscall.EAGAIN:
			return 0, errWouldBlock
		case errno != 0:
			return 0, errno
		case n == 0:
			return 0, io.EOF
		default:
			return int(n), nil
		}
	}
}

// writeFD writes what the socket takes, at most turnWrite bytes.
func writeFD(fd int, b []byte) (int, error) {
	b = b[:min(len(b), turnWrite)]
	for {
		n, _, errno := syscall.RawSyscall6(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), unix.MSG_NOSIGNAL, 0, 0)
		switch errno {
		case 0:
			return int(n), nil
		case syscall.EINTR:
		case syscall.EAGAIN:
			return 0, nil
		default:
			return 0, errno
		}
	}
}

// dupFD returns a second descriptor of nc's socket, which the runtime's poller does not know.
func dupFD(nc net.Conn) (fd int, err error) {
	raw, err := nc.(syscall.Conn).SyscallConn()
	if err != nil {
		return -1, err
	}
	var errno syscall.Errno
	err = raw.Control(func(p uintptr) {
		var n uintptr
		n, _, errno = syscall.Syscall(syscall.SYS_FCNTL, p, syscall.F_DUPFD_CLOEXEC, 0)
		fd = int(n)
	})
	if err == nil && errno != 0 {
		err = errno
	}
	if err != nil {
		return -1, err
	}
	return fd, nil
}

// connOf gives a socket to the runtime's poller. It closes fd in any case.
func connOf(fd int) (net.Conn, error) {
	f := os.NewFile(uintptr(fd), "socket")
	defer f.Close()
	return net.FileConn(f)
}

func closeFD(fd int) { syscall.Close(fd) }
