package server

import (
	"net"
	"time"
)

// Conn is what a Session asks of its driver. One goroutine at a time calls the Session, its owner:
// the one that holds the connection's mutex.
//
// The driver calls, as the owner:
//
//	buf := s.ReadSpace()   where the next bytes go; nil: read no more until MayRead
//	s.Advance(n)           n bytes of it are filled: run what is complete
//	s.Received(n)          the same in two steps, with a later Advance(0)
//	s.EOF()                the peer will send no more
//	s.Wake()               after Post or the alarm
//	s.Sendable(), s.Sent   after each of these: send what may be sent
//	s.Turn()               after sending: how to go on
//	s.HandOver(), s.Close  when Turn says that the socket is to be handed over or closed
type Conn interface {
	// Post makes the owner call Session.Wake soon. Any goroutine may call it, the owner too. It
	// never blocks.
	Post()
	// Do runs f as the owner. It returns false without running f if the connection is closed.
	// It may block for a short time; the owner must not call it.
	Do(f func()) bool
	// TryDo is Do that returns false where it would have to wait for the owner.
	TryDo(f func()) bool
	// Alarm makes the owner call Session.Wake at the given time, in place of any earlier alarm.
	// Zero: never. Called by the owner.
	Alarm(at time.Time)
	// Flush sends what may be sent between two commands, without waiting. Called by the owner;
	// the session may be closed when it returns.
	Flush()
	// HungUp reports whether the peer has closed its end, even if input from before that is still
	// unread. Called by the owner.
	HungUp() bool
	// Unread reports whether something has arrived that the driver has not read yet. Called by the
	// owner.
	Unread() bool
	// RemoteAddr and LocalAddr are as CLIENT LIST shows them.
	RemoteAddr() net.Addr
	LocalAddr() net.Addr
	// FD returns the socket's descriptor for CLIENT LIST, or -1.
	FD() int
}
