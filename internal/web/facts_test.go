package web

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/clusterctl"
)

func histogram(total int64, points ...any) any {
	return []any{"calls", total, "histogram_usec", points}
}

func TestCommandRates(t *testing.T) {
	var r commandRates
	at := time.Unix(0, 0)
	node := func(get, set any) map[string]calls { return parseHistograms([]any{"get", get, "set", set}) }
	r.next(at, map[string]map[string]calls{
		"a": node(histogram(100, int64(1), int64(50), int64(2), int64(100)), histogram(10, int64(8), int64(10))),
		"b": node(histogram(1000, int64(1), int64(1000)), histogram(0)),
	})
	got := r.next(at.Add(2*time.Second), map[string]map[string]calls{
		"a": node(histogram(300, int64(1), int64(50), int64(2), int64(290), int64(1024), int64(300)), histogram(10, int64(8), int64(10))),
		"b": node(histogram(20, int64(1), int64(20)), histogram(0)),                   // it has started again
		"c": parseHistograms([]any{"memory|usage", histogram(5, int64(1), int64(5))}), // it did not answer before
	})
	want := []Command{
		{Name: "get", Calls: 320, PerSecond: 110, P50: 2, P99: 1024, P999: 1024},
		{Name: "set", Calls: 10},
		{Name: "memory|usage", Calls: 5, Monitoring: true},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

// The first answers already estimate the whole, and later ones keep the biggest keys.
func TestSurvey(t *testing.T) {
	var s survey
	s.begin(time.Now())
	for s.next < len(s.order)/2 {
		slot := s.order[s.next]
		s.next++
		keys := []Key{{Key: fmt.Sprint(slot), Type: "string", Memory: 100}}
		if slot == s.order[7] {
			keys = append(keys, Key{Key: "big", Type: "hash", Memory: 1e6})
		}
		s.add(slot, 3*int64(len(keys)), keys)
	}
	r := s.report()
	if len(r.Types) != 2 || r.Types[0].Type != "hash" || r.Types[0].Memory != 6e6 || r.Types[1] != (TypeSize{"string", 3 * 16384, 300 * 16384}) {
		t.Errorf("types: %+v", r.Types)
	}
	if len(r.Biggest) != surveyBiggest || r.Biggest[0].Key != "big" || r.Share != 0.5 {
		t.Errorf("share %v, keys %+v", r.Share, r.Biggest)
	}
	if r.bySlot[s.order[7]] != 3*(1e6+100) {
		t.Errorf("slot of the big key: %d", r.bySlot[s.order[7]])
	}
	s.next, s.ended = len(s.order), time.Now()
	if s.begin(s.ended.Add(time.Second)); s.next == 0 {
		t.Error("no rest after a round")
	}
	if s.begin(s.ended.Add(2 * surveyRests)); s.next != 0 {
		t.Error("no second round")
	}
	if r := s.report(); r.Biggest[0].Key != "big" || len(r.Types) != 2 {
		t.Errorf("the first round is forgotten: %+v", r)
	}
}

// A user who may read no key is told so, and the survey rests all the same.
func TestSurveyOfDeniedKeys(t *testing.T) {
	var s survey
	s.begin(time.Now())
	s.add(0, 2, []Key{{Key: "secret", denied: true}, {Key: "gone"}})
	s.next, s.ended = len(s.order), time.Now()
	if r := s.report(); r.Keys != 0 || r.Denied != 1 {
		t.Errorf("%+v", r)
	}
	if s.begin(s.ended.Add(time.Second)); s.next == 0 {
		t.Error("no rest after a round")
	}
}

func TestClientGroups(t *testing.T) {
	groups := map[[4]string]*ClientGroup{}
	for _, line := range []string{
		"id=3 addr=10.0.0.9:5000 laddr=10.0.0.1:6379 name=shop idle=7 flags=N tot-mem=100 cmd=get user=app lib-name=go-redis lib-ver=9",
		"id=4 addr=10.0.0.9:5001 laddr=10.0.0.1:6379 name=shop idle=2 flags=N tot-mem=200 cmd=set user=app lib-name=go-redis lib-ver=9",
		"id=5 addr=10.0.0.2:5001 laddr=10.0.0.1:6379 name= idle=2 flags=S tot-mem=200 cmd=psync user=(replica) lib-name= lib-ver=",
		"",
	} {
		addClient(groups, "a", parseClient(line))
	}
	want := ClientGroup{Client: "10.0.0.9", Name: "shop", User: "app", Library: "go-redis 9", Connections: 2, Nodes: 1, Memory: 300, Idle: 2, Command: "set", lastNode: "a"}
	if len(groups) != 1 || *groups[[4]string{"10.0.0.9", "shop", "app", "go-redis 9"}] != want {
		t.Errorf("got %+v", groups)
	}
}

// A name has the same type in all JSON of the page, which is also that of clusterctl, and docs/json.md has it.
func TestOneNameOneType(t *testing.T) {
	doc, err := os.ReadFile("../../docs/json.md")
	if err != nil {
		t.Fatal(err)
	}
	kinds := map[string]string{}
	var walk func(where reflect.Type)
	walk = func(where reflect.Type) {
		for where.Kind() == reflect.Pointer || where.Kind() == reflect.Slice {
			where = where.Elem()
		}
		if where.Kind() != reflect.Struct || where == reflect.TypeFor[time.Time]() {
			return
		}
		for f := range where.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if name != "" {
				kind := kindOf(f.Type)
				if kinds[name] != "" && kinds[name] != kind {
					t.Errorf("%s of %v is a %s, elsewhere a %s", name, where, kind, kinds[name])
				}
				kinds[name] = kind
				if !regexp.MustCompile("[\"`]" + name + "[\"`]").Match(doc) {
					t.Errorf("docs/json.md does not have %s of %v", name, where)
				}
			}
			if f.IsExported() {
				walk(f.Type)
			}
		}
	}
	for _, v := range []any{
		clusterctl.Status{}, clusterctl.Migration{}, clusterctl.Event{}, clusterctl.ClusterLoad{},
		ShownPlan{}, Change{}, Work{}, Session{}, Command{}, SlotValues{}, SlotKeys{}, Survey{}, HotKeys{}, SlowCommand{}, ClientGroup{},
	} {
		walk(reflect.TypeOf(v))
	}
}

// kindOf returns the type of a value in JSON.
func kindOf(t reflect.Type) string {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch {
	case t == reflect.TypeFor[time.Time]():
		return "string"
	case t.Kind() >= reflect.Int && t.Kind() <= reflect.Float64:
		return "number"
	}
	return t.Kind().String()
}
