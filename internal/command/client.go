package command

import (
	"net"
	"time"

	"github.com/redwingdb/redwing/internal/acl"
	"github.com/redwingdb/redwing/internal/resp"
)

// Client is what a command may ask of its connection.
type Client interface {
	// ClientID returns the connection's id, as CLIENT ID has it.
	ClientID() uint64
	// User returns whose rights the connection has now.
	User() *acl.User
	// Secure reports whether the client speaks TLS.
	Secure() bool
	// IPv6 reports whether the client has connected by IPv6.
	IPv6() bool
	// LastWrite returns the log offset after the last write of this connection, 0 if there
	// was none (WAIT).
	LastWrite() int64
	// Block parks the connection after this command, without a reply. The connection calls
	// resume after each wake, and once with timedOut at the deadline (zero: none), until
	// resume has appended the reply and returns true. wake may be called from any goroutine
	// and never blocks. onEnd, if not nil, is called once when the connection is no longer
	// parked, whatever the reason. Commands that block on keys call BlockOn instead.
	Block(deadline time.Time, resume func(out *resp.Writer, timedOut bool) (done bool), onEnd func()) (wake func())
	// RunNested runs the command that Ctx.RunNested has begun, if the server's state allows it. An
	// error replaces the reply. It sets Nested.Wrote.
	RunNested(c *Ctx) error
	// Hijack takes the connection from the server after this command. The server sends the
	// output so far, then calls take in a new goroutine with the socket and the bytes that it
	// has already read. take must close the socket.
	Hijack(take func(conn net.Conn, unread []byte))
}
