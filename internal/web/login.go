package web

import (
	"crypto/rand"
	"errors"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/redwingdb/redwing/internal/acl"
)

const (
	maxLogins  = 100 // one more ends the oldest
	loginLasts = 12 * time.Hour
)

var (
	errNoLogin  = errors.New("log in first")
	errBadLogin = errors.New("wrong user name or password")
)

// identity is a user with the password by which the other nodes know him. Without a login it is the default
// user, and may only read.
type identity struct {
	user, password string
	loggedIn       bool
}

// logins are those of browsers, by the token in their cookie.
type logins struct {
	sync.Mutex
	byToken map[string]login
}

type login struct {
	identity
	since time.Time
}

func (l *logins) add(who identity) (token string) {
	l.Lock()
	defer l.Unlock()
	if l.byToken == nil {
		l.byToken = map[string]login{}
	}
	oldest := ""
	for t, one := range l.byToken {
		if oldest == "" || one.since.Before(l.byToken[oldest].since) {
			oldest = t
		}
	}
	if len(l.byToken) >= maxLogins {
		delete(l.byToken, oldest)
	}
	token = rand.Text()
	l.byToken[token] = login{who, time.Now()}
	return token
}

func (l *logins) find(token string) (who identity, ok bool) {
	l.Lock()
	defer l.Unlock()
	one, ok := l.byToken[token]
	if ok && time.Since(one.since) > loginLasts {
		delete(l.byToken, token)
		ok = false
	}
	return one.identity, ok
}

func (l *logins) end(token string) {
	l.Lock()
	defer l.Unlock()
	delete(l.byToken, token)
}

// cookieName contains the port, because browsers send a cookie to every port of a host.
func cookieName(r *http.Request) string {
	if own, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); ok {
		return "redwing-" + strconv.Itoa(own.Port)
	}
	return "redwing"
}

// check returns the identity of a user who knows his password.
func (p *Page) check(user, password string) (identity, error) {
	if user == "" {
		user = acl.DefaultUser
	}
	if user == acl.ReplicaUser || p.o.Users.Authenticate([]byte(user), []byte(password)) == nil {
		return identity{}, errBadLogin
	}
	return identity{user, password, true}, nil
}

// identify returns who asks: by the cookie of a login, by HTTP's basic authentication, or as the default user if
// that needs no password. A login ends when the user's password changes.
func (p *Page) identify(r *http.Request) (identity, error) {
	if c, err := r.Cookie(cookieName(r)); err == nil {
		if who, ok := p.logins.find(c.Value); ok {
			if who, err := p.check(who.user, who.password); err == nil {
				return who, nil
			}
			p.logins.end(c.Value)
		}
	}
	if user, password, ok := r.BasicAuth(); ok {
		return p.checkLogged(r, user, password)
	}
	if p.o.Users.NeedsPassword() {
		return identity{}, errNoLogin
	}
	return identity{user: acl.DefaultUser}, nil
}

// checkLogged is check, and notes a wrong password in ACL LOG.
func (p *Page) checkLogged(r *http.Request, user, password string) (identity, error) {
	who, err := p.check(user, password)
	if err != nil {
		logDenied(p.o.Users, r, user)
	}
	return who, err
}

// logDenied notes a wrong password in ACL LOG.
func logDenied(users *acl.Users, r *http.Request, user string) {
	users.Log.Add(acl.Event{Reason: acl.DeniedLogin, Context: "toplevel", Object: "HTTP", User: user}, "addr="+r.RemoteAddr, time.Now())
}
