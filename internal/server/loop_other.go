//go:build !linux

package server

import (
	"errors"
	"net"
	"sync/atomic"
)

const (
	pollIn  uint32 = 1
	pollOut uint32 = 2
)

var errNoLoop = errors.New("server: event loops are for Linux")

// loop is for Linux; elsewhere every connection has a goroutine.
type loop struct{}

func newLoop() (*loop, error) { return nil, errNoLoop }

func (*loop) run(*loopTime, *Settings, func(inPlace bool)) {}

func (*loop) end() {}

func (*loop) post(*conn) {}

func (*loop) put(int, *conn) {}

func (*loop) setEvents(fd int, from, to uint32) error { return errNoLoop }

func readFD(int, []byte) (int, error) { return 0, errNoLoop }

func writeFD(int, []byte) (int, error) { return 0, errNoLoop }

func dupFD(net.Conn) (int, error) { return -1, errNoLoop }

func connOf(int) (net.Conn, error) { return nil, errNoLoop }

func closeFD(int) {}

type tcpListener struct{ net.Listener }

func newTCPListener(net.Listener, *atomic.Int64) *tcpListener { return nil }

func (*tcpListener) accept() (int, net.Addr, error) { return -1, nil, errNoLoop }

func localAddr(int) net.Addr { return nil }
