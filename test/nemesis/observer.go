package nemesis

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/redwingdb/redwing/internal/clusterctl"
	"github.com/redwingdb/redwing/internal/slots"
)

// view is the topology as some member has reported it. It is immutable.
type view struct {
	index     int64
	members   []*node
	id        map[*node]string
	primary   map[*node]*node // of every member, primaries included
	slots     map[*node]*slots.Set
	openMoves bool
}

// owner returns the primary of a tag, or nil.
func (v *view) owner(tag int) *node {
	for n, set := range v.slots {
		if set.Has(slotOf(tag)) {
			return n
		}
	}
	return nil
}

func (v *view) tagsOf(primary *node) (out []int) {
	for tag := range tags {
		if v.owner(tag) == primary {
			out = append(out, tag)
		}
	}
	return out
}

func (v *view) primaries() []*node {
	return slices.DeleteFunc(slices.Clone(v.members), func(n *node) bool { return v.primary[n] != n })
}

// copies returns the members of the shard of n.
func (v *view) copies(n *node) []*node {
	return slices.DeleteFunc(slices.Clone(v.members), func(m *node) bool { return v.primary[m] != v.primary[n] })
}

// event is an entry of CLUSTER EVENTS.
type event struct {
	seen                    time.Time
	kind, text, mode, cause string
	node, peer              *node
	lostBytes, keys         int64
}

// observer follows the topology and the events of the cluster.
type observer struct {
	nodes []*node

	mu        sync.Mutex
	clusterID string
	view      *view
	leader    *node
	events    []event // that no round has judged yet
	lastEvent int64
}

func (o *observer) latest() *view {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.view
}

func (o *observer) latestLeader() *node {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.leader
}

func (o *observer) eventsSoFar() []event {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clip(o.events)
}

func (o *observer) forgetEvents(n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.events = o.events[n:]
}

// byAddr returns the node that announces addr, or nil.
func (o *observer) byAddr(addr string) *node {
	if i := slices.IndexFunc(o.nodes, func(n *node) bool { return n.announced == addr }); i >= 0 {
		return o.nodes[i]
	}
	return nil
}

// follow asks one node after the other until ctx ends.
func (o *observer) follow(ctx context.Context) {
	for i := 0; ctx.Err() == nil; i++ {
		if n := o.nodes[i%len(o.nodes)]; n.awake() {
			_, _ = o.poll(n, 300*time.Millisecond) // faults make many attempts fail
		}
		sleep(ctx, 25*time.Millisecond)
	}
}

var errNoMember = errors.New("the node is not a member")

// poll returns the view of a node, and keeps what is new in it.
func (o *observer) poll(n *node, limit time.Duration) (*view, error) {
	o.mu.Lock()
	after := o.lastEvent
	o.mu.Unlock()
	replies, err := n.askWithin(limit, cmd("CLUSTER", "INFO"), cmd("CLUSTER", "NODES"), cmd("CLUSTER", "EVENTS", "AFTER", after))
	if err != nil {
		return nil, err
	}
	info := infoFields(replies[0])
	state, err := clusterctl.ParseNodes(replies[1].Text)
	if err != nil {
		return nil, err
	}
	v := &view{
		index: number(info["redwing_view_index"]), openMoves: info["redwing_open_moves"] != "0",
		id: map[*node]string{}, primary: map[*node]*node{}, slots: map[*node]*slots.Set{},
	}
	for _, m := range o.nodes {
		if i := slices.IndexFunc(state.Nodes, func(s clusterctl.Node) bool { return s.Addr == m.announced }); i >= 0 {
			s := &state.Nodes[i]
			v.members = append(v.members, m)
			v.id[m], v.slots[m] = s.ID, &s.Slots
			if p := state.PrimaryOf(s.ID); p != nil {
				v.primary[m] = o.byAddr(p.Addr)
			}
		}
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	if o.clusterID == "" {
		o.clusterID = info["redwing_cluster_id"]
	}
	if info["redwing_cluster_id"] != o.clusterID || len(v.members) < 2 {
		return nil, errNoMember
	}
	if o.view == nil || v.index >= o.view.index {
		o.view = v
	}
	for _, item := range replies[2].Items {
		f := mapFields(item)
		if id := number(f["event"].Text); id > o.lastEvent {
			e := event{
				seen: time.Now(), kind: f["kind"].Text, text: f["text"].Text, mode: f["mode"].Text, cause: f["cause"].Text,
				node: o.byAddr(f["node"].Text), peer: o.byAddr(f["peer"].Text), lostBytes: number(f["lost_bytes"].Text), keys: number(f["keys"].Text),
			}
			if o.lastEvent, o.events = id, append(o.events, e); e.kind == "leader" {
				o.leader = e.node
			}
		}
	}
	return v, nil
}

// sleep returns early if ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
