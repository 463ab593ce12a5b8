package clusterctl

import (
	"strings"
	"testing"
)

func TestPendingUpgrade(t *testing.T) {
	st := &State{Nodes: []Node{{ID: "a", Addr: "a:1"}, {ID: "b", Addr: "b:1"}}}
	old, upgraded, raised := protocolIn(nil), protocol{1, 2}, protocol{2, 2}
	for _, c := range []struct {
		said []protocol
		want string
	}{
		{[]protocol{old, old}, ""},
		{[]protocol{upgraded, old}, "has not reached b:1"},
		{[]protocol{upgraded, upgraded}, "run clusterctl finalize-upgrade"},
		{[]protocol{upgraded, raised}, ""},
		{[]protocol{{}, raised}, ""},
	} {
		u := newUpgrade(st, c.said)
		if got := u.pending(); (got == "") != (c.want == "") || !strings.HasSuffix(got, c.want) {
			t.Errorf("%v: %q, want %q", c.said, got, c.want)
		}
	}
}
