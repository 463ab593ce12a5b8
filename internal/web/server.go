package web

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/acl"
)

// Bounds of what clients can make the server do.
const (
	maxConns       = 64 // more are closed
	maxHeaderBytes = 16 << 10
	headerTimeout  = 5 * time.Second
	answerTimeout  = time.Minute
	idleTimeout    = 2 * time.Minute
)

// Options are what the server needs of its node.
type Options struct {
	Users *acl.Users
	// MayRun reports whether a user may run a command.
	MayRun func(user *acl.User, args ...string) bool
	// Protected is protected-mode.
	Protected func() bool
	// NeedsCertificate reports whether the node lets in no client without a certificate.
	NeedsCertificate func() bool
	Logger           *zap.Logger
}

// Server answers HTTP on any number of listeners.
type Server struct {
	o    Options
	mux  *http.ServeMux
	http *http.Server
	open atomic.Int64 // connections
	mu   struct {
		sync.Mutex
		listeners []net.Listener
		closed    bool
	}
	done sync.WaitGroup // of those who serve the listeners
}

// New returns a server without handlers.
func New(o Options) *Server {
	s := &Server{o: o, mux: http.NewServeMux()}
	s.http = &http.Server{
		Handler: s.mux, ReadHeaderTimeout: headerTimeout, ReadTimeout: answerTimeout, WriteTimeout: answerTimeout,
		IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeaderBytes, ConnState: s.count,
		ErrorLog: zap.NewStdLog(zap.NewNop()), // it would tell what clients do wrong
	}
	return s
}

// Handle makes h answer the requests that fit pattern, as http.ServeMux matches them, if they come from
// the audience. REQUIRES: Listen was not called.
func (s *Server) Handle(pattern string, who Audience, h http.Handler) {
	s.mux.Handle(pattern, s.guard(who, h))
}

// Listen answers the connections of list from now on, and closes earlier listeners. If secure is not nil they
// speak TLS with the settings that it returns. Probes have no certificate, so the guard asks for one, not the handshake.
func (s *Server) Listen(list []net.Listener, secure func() *tls.Config) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closed {
		closeAll(list)
		return
	}
	closeAll(s.mu.listeners)
	s.mu.listeners = list
	for _, ln := range list {
		if secure != nil {
			ln = tls.NewListener(ln, &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
				cfg := secure().Clone()
				if cfg.ClientAuth = tls.NoClientCert; s.o.NeedsCertificate() {
					cfg.ClientAuth = tls.VerifyClientCertIfGiven
				}
				return cfg, nil
			}})
		}
		s.done.Go(func() {
			if err := s.http.Serve(ln); !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
				s.o.Logger.Error("http-port is no longer served", zap.String("addr", ln.Addr().String()), zap.Error(err))
			}
		})
	}
}

// Port returns the port that is served, 0 if there is none.
func (s *Server) Port() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.mu.listeners) == 0 {
		return 0
	}
	return s.mu.listeners[0].Addr().(*net.TCPAddr).Port
}

// Close closes the listeners, lets requests finish until ctx ends, and closes all connections.
func (s *Server) Close(ctx context.Context) {
	s.mu.Lock()
	s.mu.closed = true
	s.mu.Unlock()
	if s.http.Shutdown(ctx) != nil {
		_ = s.http.Close() // their clients have waited long enough
	}
	s.done.Wait()
}

func closeAll(list []net.Listener) {
	for _, ln := range list {
		_ = ln.Close() // whoever connects is refused, as wanted
	}
}

// count closes connections beyond maxConns.
func (s *Server) count(c net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		if s.open.Add(1) > maxConns {
			_ = c.Close() // the client sees that it was refused
		}
	case http.StateClosed, http.StateHijacked:
		s.open.Add(-1)
	}
}
