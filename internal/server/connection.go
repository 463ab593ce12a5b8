package server

import (
	"crypto/x509"
	"strconv"

	"github.com/redwingdb/redwing/internal/acl"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/resp"
)

// Texts of these commands. Source: Redis 7.2, acl.c, networking.c and db.c.
var (
	errNoPassword = resp.NewError("ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?")
	errHelloAuth  = resp.NewError("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time")
	errHelloVer   = resp.NewError("ERR Protocol version is not an integer or out of range")
	errClientName = resp.NewError("ERR Client names cannot contain spaces, newlines or special characters.")
)

func runAuth(c *command.Ctx) error {
	s := session(c)
	user, pass := []byte(acl.DefaultUser), c.Args[1]
	switch len(c.Args) {
	case 2:
		if !s.srv.needsAuth() {
			return errNoPassword
		}
	case 3:
		user, pass = c.Args[1], c.Args[2]
	default:
		return resp.ErrSyntax
	}
	if !s.authenticate(c, user, pass) {
		return resp.ErrWrongPass
	}
	c.Out.OK()
	return nil
}

func secretsOfAuth(args [][]byte, hide func(i int)) {
	for i := 1; i < len(args); i++ {
		hide(i)
	}
}

// authenticate logs the connection in as user, which the current command asks for.
func (s *Session) authenticate(c *command.Ctx, user, pass []byte) bool {
	account := s.srv.o.Users.Authenticate(user, pass)
	if account == nil {
		s.logDenied(acl.Event{Reason: acl.DeniedLogin, Object: string(c.Args[0]), User: string(user)}, c.InExec)
		return false
	}
	s.login(account)
	return true
}

// login gives the connection the rights of an account.
func (s *Session) login(account *acl.Account) {
	s.client.account = account
	s.client.authenticated = true
	s.in.parser.Unauthenticated = false
}

// CertUser says what of a certificate is the name of its client's user.
type CertUser int32

// The values of CertUser are those of tls-auth-clients-user.
const (
	CertUserOff CertUser = iota
	CertUserCN           // the common name
	CertUserURI          // the first URI among the alternative names that names a user
)

// loginBy logs the connection in as the user whom its verified certificate names, if there is one.
func (s *Session) loginBy(chain []*x509.Certificate) {
	if len(chain) == 0 {
		return
	}
	var names []string
	switch CertUser(s.srv.o.Settings.CertUser.Load()) {
	case CertUserCN:
		names = append(names, chain[0].Subject.CommonName)
	case CertUserURI:
		for _, uri := range chain[0].URIs {
			names = append(names, uri.String())
		}
	}
	for i, name := range names {
		if account := s.srv.o.Users.Named(name); account != nil {
			s.login(account)
			return
		}
		if i == len(names)-1 {
			s.logDenied(acl.Event{Reason: acl.DeniedCertificate, User: name}, false)
		}
	}
}

func runHello(c *command.Ctx) error {
	s := session(c)
	args := c.Args
	proto := 0
	if len(args) > 1 {
		v, err := strconv.ParseInt(string(args[1]), 10, 64)
		switch {
		case err != nil:
			return errHelloVer
		case v != 2 && v != 3:
			return resp.ErrNoProto
		}
		proto = int(v)
	}
	var user, pass, name []byte
	for i := 2; i < len(args); i++ {
		more := len(args) - 1 - i
		switch {
		case more >= 2 && command.Is(args[i], "auth"):
			user, pass = args[i+1], args[i+2]
			i += 2
		case more >= 1 && command.Is(args[i], "setname"):
			name = args[i+1]
			if !plainName(name) {
				return errClientName
			}
			i++
		default:
			return resp.QuoteError("ERR Syntax error in HELLO option '", string(args[i]), "'")
		}
	}
	if user != nil && !s.authenticate(c, user, pass) {
		return resp.ErrWrongPass
	}
	if !s.loggedIn() {
		return errHelloAuth
	}
	if name != nil {
		s.client.name = string(name)
	}
	if proto != 0 {
		c.Out.RESP3 = proto == 3
	}
	s.hello(c.Out)
	return nil
}

func secretsOfHello(args [][]byte, hide func(i int)) {
	for i := 2; i < len(args); i++ {
		if command.Is(args[i], "auth") {
			for secret := i + 1; secret < min(i+3, len(args)); secret++ {
				hide(secret)
			}
			return
		}
	}
}

func (s *Session) hello(out *resp.Writer) {
	mode, role, proto := "standalone", "master", int64(2)
	if s.srv.cluster != nil {
		mode = "cluster"
	}
	if r := s.srv.o.Replica; r != nil && r.IsReplica() {
		role = "replica"
	}
	if out.RESP3 {
		proto = 3
	}
	zone := ""
	if s.srv.o.Zone != nil {
		zone = s.srv.o.Zone()
	}
	if zone == "" {
		out.Map(7)
	} else {
		out.Map(8)
	}
	out.BulkString("server")
	out.BulkString("redis")
	out.BulkString("version")
	out.BulkString(resp.RedisVersion)
	out.BulkString("proto")
	out.Int(proto)
	out.BulkString("id")
	out.Int(int64(s.id))
	out.BulkString("mode")
	out.BulkString(mode)
	out.BulkString("role")
	out.BulkString(role)
	out.BulkString("modules")
	out.Array(0)
	if zone != "" {
		out.BulkString("availability_zone")
		out.BulkString(zone)
	}
}

func runPing(c *command.Ctx) error {
	// PING waits for no script, but BUSY is how Sentinel learns to send SCRIPT KILL, and how probes notice one.
	if busy := session(c).srv.o.Conditions.Busy; busy != nil && !c.InExec {
		if e := busy(0); e != nil {
			return e
		}
	}
	if s := session(c); c.Nested == nil && s.subs.any() && !c.Out.RESP3 && len(c.Args) <= 2 {
		// In RESP2 the reply must look like a message.
		c.Out.Array(2)
		c.Out.BulkString("pong")
		if len(c.Args) == 2 {
			c.Out.Bulk(c.Args[1])
		} else {
			c.Out.BulkString("")
		}
		return nil
	}
	switch len(c.Args) {
	case 1:
		c.Out.Simple("PONG")
	case 2:
		c.Out.Bulk(c.Args[1])
	default:
		return resp.WrongArity("ping")
	}
	return nil
}

func runEcho(c *command.Ctx) error {
	c.Out.Bulk(c.Args[1])
	return nil
}

func runSelect(c *command.Ctx) error {
	s := session(c)
	n, err := c.Int32(1)
	switch {
	case err != nil:
		return err
	case s.srv.cluster != nil && n != 0 && c.Keyspace.Databases() == 1:
		return resp.ErrClusterSelect
	case n < 0 || int(n) >= c.Keyspace.Databases():
		return resp.ErrDBIndex
	}
	if c.Nested != nil {
		c.Nested.DB = int(n)
		c.DB = c.In(int(n)) // the next command finds its shards by it
	} else {
		s.client.db = int(n)
	}
	c.Out.OK()
	return nil
}

func runQuit(c *command.Ctx) error {
	session(c).end(draining)
	c.Out.OK()
	return nil
}

func runReset(c *command.Ctx) error {
	s := session(c)
	s.endTx()
	s.unsubscribeAll()
	s.stopMonitor()
	if s.inbox.any.Load() {
		s.takeMessages() // after the reply the client expects none
		s.keepReply(c)
	}
	s.subs = subscriptions{}
	s.setNotices(false)
	s.stopTracking()
	skips := s.client.replies == replySkipNext
	s.client.reset(s.srv.o.Users)
	if skips {
		s.client.replies = replySkipNext // CLIENT REPLY SKIP drops this reply, too, as in Redis
	}
	s.in.parser.Unauthenticated = !s.client.authenticated
	c.Out.RESP3 = false
	c.Out.Simple("RESET")
	return nil
}

// readOnly returns the handler of READONLY and READWRITE. Outside of a cluster they are for clients that could
// be redirected.
func readOnly(on bool) command.Handler {
	return func(c *command.Ctx) error {
		s := session(c)
		if s.srv.cluster == nil && !s.client.redirects {
			return resp.ErrClusterDisabled
		}
		if c.Nested == nil {
			s.client.readOnly = on
		}
		c.Out.OK()
		return nil
	}
}

func runAsking(c *command.Ctx) error {
	if c.Nested == nil {
		session(c).client.asking = true
	}
	c.Out.OK()
	return nil
}

// plainName reports whether b may name a connection: printable, no spaces.
func plainName(b []byte) bool {
	for _, ch := range b {
		if ch < '!' || ch > '~' {
			return false
		}
	}
	return true
}
