package web

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/acl"
)

// newTestServer returns a server for users who may run every command but those of denied.
func newTestServer(denied ...string) *Server {
	users := acl.NewUsers(acl.NewCatalog(nil))
	return New(Options{
		Users: users, Protected: func() bool { return true }, NeedsCertificate: func() bool { return false }, Logger: zap.NewNop(),
		MayRun: func(_ *acl.User, args ...string) bool {
			for _, d := range denied {
				if strings.HasPrefix(strings.Join(args, " "), d) {
					return false
				}
			}
			return true
		},
	})
}

// ask sends a request as if it came from the machine at from over the address at to.
func ask(s *Server, from, to string, r *http.Request) *http.Response {
	local, err := net.ResolveTCPAddr("tcp", to)
	if err != nil {
		panic(err) // a mistake in the test
	}
	r.RemoteAddr = from
	w := httptest.NewRecorder()
	s.mux.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, local)))
	return w.Result()
}

func request(method, path string, headers ...string) *http.Request {
	r := httptest.NewRequest(method, path, nil)
	r.Host = "127.0.0.1:8000"
	for i := 0; i < len(headers); i += 2 {
		if headers[i] == "Host" {
			r.Host = headers[i+1]
		} else {
			r.Header.Set(headers[i], headers[i+1])
		}
	}
	return r
}

func handleAll(s *Server) {
	yes := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "yes") })
	s.Handle("/anyone", Anyone, yes)
	s.Handle("/monitors", Monitors, yes)
	s.Handle("/people", People, yes)
}

const (
	here      = "127.0.0.1:5000"
	own       = "127.0.0.1:8000"
	elsewhere = "10.1.1.1:5000"
	public    = "10.1.1.2:8000"
)

func TestAudiences(t *testing.T) {
	for _, c := range []struct {
		from, to, password string
		unprotected        bool
		want               string // of anyone, monitors, people
	}{
		{from: here, to: own, want: "200 200 200"},
		{from: "[::1]:5000", to: "[::1]:8000", want: "200 200 200"},
		{from: elsewhere, to: public, want: "200 403 403"},
		{from: "10.1.1.2:5000", to: public, want: "200 403 403"},
		{from: elsewhere, to: public, unprotected: true, want: "200 200 403"},
		{from: here, to: own, password: "secret", want: "200 401 200"},
		{from: elsewhere, to: public, password: "secret", want: "200 401 200"},
	} {
		s := newTestServer()
		handleAll(s)
		s.o.Protected = func() bool { return !c.unprotected }
		s.o.Users.SetDefaultPassword(c.password)
		var got []string
		for _, path := range []string{"/anyone", "/monitors", "/people"} {
			got = append(got, strings.Fields(ask(s, c.from, c.to, request("GET", path)).Status)[0])
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestMonitorsLogIn(t *testing.T) {
	for _, c := range []struct {
		name, password, denied string
		want                   int
	}{
		{"default", "secret", "nothing", 200},
		{"", "secret", "nothing", 200},
		{"default", "wrong", "nothing", 401},
		{"nobody", "secret", "nothing", 401},
		{"default", "secret", "info", 403},
	} {
		s := newTestServer(c.denied)
		handleAll(s)
		s.o.Users.SetDefaultPassword("secret")
		r := request("GET", "/monitors")
		r.SetBasicAuth(c.name, c.password)
		if got := ask(s, elsewhere, public, r).StatusCode; got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
		if counted := s.o.Users.Log.Counts() != (acl.Counts{}); counted != (c.want == 401) {
			t.Errorf("%+v: counted as a wrong password: %v", c, counted)
		}
	}
}

func TestOtherOriginsGetNoAnswer(t *testing.T) {
	s := newTestServer()
	handleAll(s)
	for _, c := range []struct {
		headers []string
		want    int
	}{
		{nil, 200},
		{[]string{"Sec-Fetch-Site", "none"}, 200},
		{[]string{"Sec-Fetch-Site", "same-origin", "Origin", "http://127.0.0.1:8000"}, 200},
		{[]string{"Host", "localhost:8000", "Origin", "http://localhost:8000"}, 200},
		{[]string{"Origin", "http://evil.example"}, 403},
		{[]string{"Origin", "null"}, 403},
		{[]string{"Origin", "http://127.0.0.1:8001"}, 403},
		{[]string{"Sec-Fetch-Site", "cross-site"}, 403},
		{[]string{"Sec-Fetch-Site", "same-site", "Sec-Fetch-Mode", "no-cors", "Sec-Fetch-Dest", "image"}, 403},
		{[]string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate", "Sec-Fetch-Dest", "iframe"}, 403},
		{[]string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate", "Sec-Fetch-Dest", "document"}, 200}, // a link
		{[]string{"Host", "evil.example:8000"}, 403},                                                                // a name that points here
	} {
		got := ask(s, here, own, request("GET", "/people", c.headers...))
		if got.StatusCode != c.want {
			t.Errorf("%v: got %d, want %d", c.headers, got.StatusCode, c.want)
		}
		for name, want := range map[string]string{
			"Content-Security-Policy": "default-src 'none'", "X-Content-Type-Options": "nosniff", "X-Frame-Options": "DENY",
			"Cross-Origin-Resource-Policy": "same-origin",
		} {
			if !strings.HasPrefix(got.Header.Get(name), want) {
				t.Errorf("%v: %s is %q", c.headers, name, got.Header.Get(name))
			}
		}
	}
}
