package web

import (
	"context"
	"crypto/tls"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/acl"
	"github.com/redwingdb/redwing/internal/clusterctl"
)

// PageOptions are what the page needs of its node.
type PageOptions struct {
	Users *acl.Users
	// MayRun is that of Options.
	MayRun func(user *acl.User, args ...string) bool
	// Cluster is false for a node in plain mode.
	Cluster bool
	// Seed returns the address of this node for clients on the same machine.
	Seed func() string
	// TLS returns the settings of connections to nodes that speak TLS only. nil: they need none.
	TLS    func() *tls.Config
	Logger *zap.Logger
}

// Page is the page for operators and the JSON that it shows.
type Page struct {
	o       PageOptions
	logins  logins
	readers readers
	work    work
}

// NewPage returns a page.
func NewPage(o PageOptions) *Page { return &Page{o: o} }

//go:embed page
var files embed.FS

// How old an answer may be that another page has got.
const (
	statusMaxAge = time.Second
	slotsMaxAge  = 4 * time.Second
	listsMaxAge  = 1900 * time.Millisecond
)

// maxBody bounds what a browser sends.
const maxBody = 64 << 10

// query is a request with who asks, and the reader of that user.
type query struct {
	*http.Request
	who identity
	r   *reader
}

// Register hangs the page in.
func (p *Page) Register(s *Server) {
	root, err := fs.Sub(files, "page")
	if err != nil {
		panic(err) // a bug: the folder is part of the program
	}
	s.Handle("GET /", People, http.FileServerFS(root))
	s.Handle("GET /api/session", People, http.HandlerFunc(p.session))
	s.Handle("POST /api/login", People, http.HandlerFunc(p.login))
	s.Handle("POST /api/logout", People, http.HandlerFunc(p.logout))
	for pattern, f := range map[string]func(q query) (any, error){
		"GET /api/status":     shared("status", statusMaxAge, (*reader).readStatus),
		"GET /api/migrations": shared("migrations", statusMaxAge, (*reader).readMigrations),
		"GET /api/events":     events,
		"GET /api/slots":      slotMap,
		"GET /api/slots/{slot}": func(q query) (any, error) {
			slot, err := strconv.ParseUint(q.PathValue("slot"), 10, 14)
			if err != nil {
				return nil, fmt.Errorf("%w: want a slot from 0 to 16383", clusterctl.ErrUsage)
			}
			return q.r.slotKeys(q.Context(), int(slot))
		},
		"GET /api/commands": shared("commands", listsMaxAge, (*reader).readCommands),
		"GET /api/memory":   shared("survey", listsMaxAge, (*reader).readSurvey),
		"GET /api/hotkeys":  shared("hotkeys", listsMaxAge, (*reader).readHotKeys),
		"GET /api/slowlog":  shared("slowlog", listsMaxAge, (*reader).readSlowLog),
		"GET /api/clients":  shared("clients", listsMaxAge, (*reader).readClients),
		"GET /api/work":     func(query) (any, error) { return p.work.state(), nil },

		"POST /api/plans":             p.makePlan,
		"POST /api/plans/{id}/apply":  func(q query) (any, error) { return nil, p.begin(q.who, q.PathValue("id")) },
		"POST /api/migrations/cancel": p.cancelMoves,
		"POST /api/hotkeys":           p.measureHotKeys,
	} {
		s.Handle(pattern, People, p.answer(f))
	}
}

// Close ends what the page does.
func (p *Page) Close() {
	p.work.close()
	p.readers.close()
}

// shared returns a handler whose answers serve all pages of a user for some time.
func shared[T any](name string, age time.Duration, f func(*reader, context.Context) (T, error)) func(query) (any, error) {
	return func(q query) (any, error) {
		return find(q.Context(), q.r, name, age, func(ctx context.Context) (T, error) { return f(q.r, ctx) })
	}
}

// answer returns a handler that writes the result of f as JSON.
func (p *Page) answer(f func(query) (any, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		req.Body = http.MaxBytesReader(w, req.Body, maxBody)
		who, err := p.identify(req)
		if err != nil {
			fail(w, err)
			return
		}
		r, err := p.readerOf(who)
		if err != nil {
			fail(w, err)
			return
		}
		v, err := f(query{req, who, r})
		if err != nil {
			fail(w, err)
			return
		}
		write(w, http.StatusOK, v)
	})
}

func write(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // the browser may have gone
}

// fail writes an error as JSON.
func fail(w http.ResponseWriter, err error) {
	status := http.StatusBadGateway // a node has not answered as it should
	var denied *deniedError
	switch {
	case errors.Is(err, errNoLogin), errors.Is(err, errBadLogin):
		status = http.StatusUnauthorized
	case errors.As(err, &denied), errors.Is(err, clusterctl.ErrDenied), redis.HasErrorPrefix(err, "NOPERM"):
		status = http.StatusForbidden
	case errors.Is(err, clusterctl.ErrUsage):
		status = http.StatusBadRequest
	case errors.Is(err, errNoPlan), errors.Is(err, errWorking), errors.Is(err, clusterctl.ErrStalePlan):
		status = http.StatusConflict
	case errors.Is(err, errBusy):
		status = http.StatusServiceUnavailable
	}
	write(w, status, map[string]string{"error": strings.TrimPrefix(err.Error(), clusterctl.ErrUsage.Error()+": ")})
}

func (r *reader) readStatus(ctx context.Context) (*clusterctl.Status, error) {
	if r.plain {
		return clusterctl.ReadServer(ctx, r.conns, r.seed)
	}
	return clusterctl.ReadStatus(ctx, r.conns, r.seed)
}

func (r *reader) readMigrations(ctx context.Context) ([]clusterctl.Migration, error) {
	st, err := r.state(ctx)
	if err != nil {
		return nil, err
	}
	return r.conns.Migrations(ctx, st)
}

// events answers with the events after the one that the page has seen last.
func events(q query) (any, error) {
	after, err := strconv.ParseInt("0"+q.FormValue("after"), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("%w: after: want the number of an event", clusterctl.ErrUsage)
	}
	return q.r.conns.Events(q.Context(), q.r.seed, after)
}

func slotMap(q query) (any, error) {
	metric := q.FormValue("metric")
	switch {
	case metric == "memory_bytes":
		s, err := find(q.Context(), q.r, "survey", listsMaxAge, q.r.readSurvey)
		if err != nil {
			return nil, err
		}
		return &SlotValues{metric, s.bySlot}, nil
	case slotMetrics[metric] == "":
		return nil, fmt.Errorf("%w: metric: want keys, calls, cpu_usec, network_bytes or memory_bytes", clusterctl.ErrUsage)
	}
	return q.r.slotValuesOf(q.Context(), metric)
}

// slotValuesOf is slotValues, shared by all pages.
func (r *reader) slotValuesOf(ctx context.Context, metric string) (*SlotValues, error) {
	return find(ctx, r, "slots "+metric, slotsMaxAge, func(ctx context.Context) (*SlotValues, error) { return r.slotValues(ctx, metric) })
}

func (p *Page) cancelMoves(q query) (any, error) {
	if err := p.may(q.who, "CLUSTER CANCELSLOTMIGRATIONS"); err != nil {
		return nil, err
	}
	return clusterctl.CancelAll(q.Context(), q.r.conns, q.r.seed)
}

func (p *Page) measureHotKeys(q query) (any, error) {
	if err := p.may(q.who, "HOTKEYS START", "HOTKEYS RESET"); err != nil {
		return nil, err
	}
	return nil, q.r.startHotKeys(q.Context())
}

// Session says who looks at the page.
type Session struct {
	User     string   `json:"user"` // "": a login is needed
	LoggedIn bool     `json:"logged_in"`
	May      []string `json:"actions"` // of Change, that this user may carry out
	Node     string   `json:"node"`    // that answers
	Cluster  bool     `json:"cluster"`
}

func (p *Page) session(w http.ResponseWriter, r *http.Request) {
	who, err := p.identify(r)
	if err != nil && !errors.Is(err, errNoLogin) {
		fail(w, err)
		return
	}
	write(w, http.StatusOK, p.sessionOf(who))
}

func (p *Page) sessionOf(who identity) *Session {
	out := &Session{User: who.user, LoggedIn: who.loggedIn, May: []string{}, Node: p.o.Seed(), Cluster: p.o.Cluster}
	for _, action := range slices.Sorted(maps.Keys(needs)) {
		if p.may(who, needs[action]...) == nil {
			out.May = append(out.May, action)
		}
	}
	return out
}

func (p *Page) login(w http.ResponseWriter, r *http.Request) {
	var form struct{ User, Password string }
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBody)).Decode(&form); err != nil {
		fail(w, fmt.Errorf("%w: want user and password in JSON", clusterctl.ErrUsage))
		return
	}
	who, err := p.checkLogged(r, form.User, form.Password)
	if err != nil {
		fail(w, err)
		return
	}
	p.setCookie(w, r, p.logins.add(who), int(loginLasts.Seconds()))
	write(w, http.StatusOK, p.sessionOf(who))
}

func (p *Page) logout(w http.ResponseWriter, r *http.Request) {
	if c, err := r.Cookie(cookieName(r)); err == nil {
		p.logins.end(c.Value)
	}
	p.setCookie(w, r, "", -1)
	write(w, http.StatusOK, nil)
}

func (p *Page) setCookie(w http.ResponseWriter, r *http.Request, token string, seconds int) {
	http.SetCookie(w, &http.Cookie{
		Name: cookieName(r), Value: token, Path: "/", MaxAge: seconds, HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteStrictMode,
	})
}

// ShownPlan is a plan that can be carried out by its id.
type ShownPlan struct {
	ID string `json:"plan_id"`
	*clusterctl.Plan
}

func (p *Page) makePlan(q query) (any, error) {
	var c Change
	if err := json.NewDecoder(q.Body).Decode(&c); err != nil {
		return nil, fmt.Errorf("%w: want a change in JSON", clusterctl.ErrUsage)
	}
	plan, err := p.plan(q.Context(), q.who, q.r, &c)
	if err != nil {
		return nil, err
	}
	return &ShownPlan{p.work.show(q.who, plan), plan}, nil
}
