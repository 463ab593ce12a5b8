package web

import (
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/redwingdb/redwing/internal/acl"
)

// Audience says who gets answers. All but Anyone need a certificate if the clients of the node do.
type Audience int

const (
	// Anyone is for probes: every machine, without a password. The answer must say nothing about data or users.
	Anyone Audience = iota
	// Monitors is for programs that may send INFO, by the rules of a client that does: if the default user has a
	// password, they log in with HTTP's basic authentication. Otherwise they must be on this machine, unless
	// protected-mode is off.
	Monitors
	// People is for the page. While the default user has no password, they must be on this machine. If it has one,
	// the handlers ask for a login.
	People
)

// policy lets the page load nothing from elsewhere, and nobody show it inside of another page.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

func setHeaders(h http.Header) {
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}

// guard answers with h only those who belong to the audience.
func (s *Server) guard(who Audience, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		setHeaders(w.Header())
		switch {
		case foreign(r):
			http.Error(w, "pages of other origins get no answer", http.StatusForbidden)
		case who == Anyone:
			h.ServeHTTP(w, r)
		case s.o.NeedsCertificate() && (r.TLS == nil || len(r.TLS.VerifiedChains) == 0):
			// The page would lend the node's own certificate to whoever asks.
			http.Error(w, "clients of this node need a certificate (tls-auth-clients)", http.StatusForbidden)
		case s.o.Users.NeedsPassword():
			s.guardByPassword(w, r, who, h)
		case !local(r) && (who == People || s.o.Protected()):
			http.Error(w, "the default user has no password, so only this machine gets an answer: set requirepass", http.StatusForbidden)
		case !plainHost(r.Host):
			// A page of another origin can make its name point to this machine. It cannot change the Host header.
			http.Error(w, "the default user has no password: use an IP address or localhost instead of a name", http.StatusForbidden)
		default:
			h.ServeHTTP(w, r)
		}
	})
}

// guardByPassword is guard for a node whose default user has a password.
func (s *Server) guardByPassword(w http.ResponseWriter, r *http.Request, who Audience, h http.Handler) {
	if who == Monitors {
		user := s.basicUser(r)
		if user == nil {
			w.Header().Set("WWW-Authenticate", `Basic realm="redwing", charset="UTF-8"`)
			http.Error(w, "log in as a user who may run INFO", http.StatusUnauthorized)
			return
		}
		if !s.o.MayRun(user, "info") {
			http.Error(w, "user "+user.Name()+" may not run INFO", http.StatusForbidden)
			return
		}
	}
	h.ServeHTTP(w, r)
}

// basicUser returns the user whose name and password the request has, or nil.
func (s *Server) basicUser(r *http.Request) *acl.User {
	name, password, ok := r.BasicAuth()
	if !ok {
		return nil
	}
	if name == "" {
		name = acl.DefaultUser
	}
	account := s.o.Users.Authenticate([]byte(name), []byte(password))
	if account == nil || name == acl.ReplicaUser {
		logDenied(s.o.Users, r, name)
		return nil
	}
	return account.User()
}

// foreign reports whether a page of another origin has made the request. A link to the page may be followed.
func foreign(r *http.Request) bool {
	if origin := r.Header.Get("Origin"); origin != "" {
		_, host, _ := strings.Cut(origin, "://")
		if !strings.EqualFold(host, r.Host) {
			return true
		}
	}
	switch r.Header.Get("Sec-Fetch-Site") {
	case "", "same-origin", "none":
		return false
	}
	follows := r.Method == http.MethodGet && r.Header.Get("Sec-Fetch-Mode") == "navigate" && r.Header.Get("Sec-Fetch-Dest") == "document"
	return !follows
}

// local reports whether both ends of the connection are on this machine.
func local(r *http.Request) bool {
	own, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return own != nil && loopback(own.String()) && loopback(r.RemoteAddr)
}

func loopback(addr string) bool {
	ap, err := netip.ParseAddrPort(addr)
	return err == nil && ap.Addr().Unmap().IsLoopback()
}

// plainHost reports whether a Host header names the machine in a way that no foreign name server decides.
func plainHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil || strings.EqualFold(host, "localhost")
}
