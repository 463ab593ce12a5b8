package clusterctl

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
)

// Member is a node for the JSON output.
type Member struct {
	ID        string `json:"id"`
	Addr      string `json:"addr"`
	Role      string `json:"role"`       // "primary", "replica"
	Primary   orNull `json:"primary"`    // address of a replica's primary
	PrimaryID orNull `json:"primary_id"` // its id
	Healthy   bool   `json:"healthy"`
	// State is "ok", or "fail" if the cluster considers the node failed or suspects it. In a Status it
	// may be "unreachable".
	State  string          `json:"state"`
	Epoch  uint64          `json:"epoch"`
	Slots  int             `json:"slots"`
	Ranges string          `json:"slot_ranges"`
	Flags  orEmpty[string] `json:"flags"`
}

// Members returns the nodes of s. Replicas follow their primary.
func (s *State) Members() []Member {
	nodes := s.byShard()
	out := make([]Member, len(nodes))
	for i := range nodes {
		out[i] = s.member(&nodes[i])
	}
	return out
}

func (s *State) member(n *Node) Member {
	m := Member{
		ID: n.ID, Addr: n.Addr, Role: n.Role(), PrimaryID: orNull(n.Primary), Healthy: !n.Failed(), State: "ok",
		Epoch: n.Epoch, Slots: n.Slots.Len(), Ranges: n.Slots.String(), Flags: n.Flags,
	}
	if p := s.Node(n.Primary); p != nil {
		m.Primary = orNull(p.Addr)
	}
	if n.Failed() {
		m.State = "fail"
	}
	return m
}

// NodeStatus is a member with its own figures. A value is nil if it is unknown or does not apply to
// the role.
type NodeStatus struct {
	Member
	Keys     *int64 `json:"keys"`
	Memory   *int64 `json:"used_memory"`
	Clients  *int64 `json:"clients"`
	Offset   *int64 `json:"offset"`
	LagBytes *int64 `json:"lag_bytes"` // of a replica: offset of its primary minus its own
	Link     orNull `json:"link"`      // of a replica: "up", "down"
	InSync   *bool  `json:"in_sync"`   // nil if writes are never synchronous
	Version  orNull `json:"redwing_version"`
	// Protocol is the newest version of the cluster protocol that the node speaks.
	Protocol *int64 `json:"protocol_version_max"`
	Zone     orNull `json:"availability_zone"`
	Voter    bool   `json:"voter"`
	Pinned   bool   `json:"pinned"` // as a voter
}

// Status is an overview of the cluster. Members of shards that are down come first. Replicas follow
// their primary.
type Status struct {
	Healthy bool   `json:"healthy"`       // Check has found no error
	State   string `json:"state"`         // cluster_state of the node that was asked
	Quorum  bool   `json:"quorum"`        // that node hears a majority of the voters
	Covered int    `json:"slots_covered"` // slots that are served
	// Down are the addresses of the primaries whose slots are not served.
	Down  orEmpty[string] `json:"down"`
	Keys  int64           `json:"keys"` // on primaries that answer
	Epoch uint64          `json:"epoch"`
	// Protocol is the cluster's protocol version; nil for a server without a cluster.
	Protocol *int64       `json:"protocol_version"`
	Nodes    []NodeStatus `json:"nodes"`

	info    map[string]string // CLUSTER INFO of the node that was asked
	upgrade string            // what remains to be done of an upgrade
	isNew   bool              // the node that was asked is in no cluster yet
}

// ReadStatus reads the topology from the node at seed, and the figures of each member.
func ReadStatus(ctx context.Context, c *Conns, seed string) (*Status, error) {
	st, info, err := c.stateAndInfo(ctx, seed)
	if err != nil {
		return nil, err
	}
	out := &Status{
		State: info["cluster_state"], Quorum: !lacksQuorum(info), Covered: st.covered(info), Epoch: uint64(number(info["cluster_current_epoch"])),
		Down: addrsOf(st.Down()), info: info, isNew: errors.Is(quorumError(info), errNoCluster),
	}
	st.Nodes = st.byShard()
	st.putFirst(st.Down())
	var report *Report
	var checked error
	var checking sync.WaitGroup
	checking.Go(func() { report, checked = Check(ctx, c, seed) })
	out.Nodes = make([]NodeStatus, len(st.Nodes))
	each(len(st.Nodes), func(i int) { out.Nodes[i] = c.nodeStatus(ctx, st, &st.Nodes[i]) })
	checking.Wait()
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("interrupted: %w", err)
	}
	if checked != nil {
		return nil, checked
	}
	out.Healthy, out.Protocol, out.upgrade = report.Healthy(), new(protocolIn(info).cluster), report.upgrade.pending()
	c.inSync(ctx, st, seed, out.Nodes)
	voters, pinned := votersIn(info)
	offset := map[string]*int64{} // of primaries, by id
	for i := range out.Nodes {    // a primary comes before its replicas
		ns := &out.Nodes[i]
		if newest, ok := report.upgrade.speaks[ns.ID]; ok {
			ns.Protocol = &newest
		}
		ns.Voter, ns.Pinned = slices.Contains(voters, ns.ID), slices.Contains(pinned, ns.ID)
		if ns.Role == "primary" {
			offset[ns.ID] = ns.Offset
			if ns.Keys != nil {
				out.Keys += *ns.Keys
			}
		} else if head := offset[string(ns.PrimaryID)]; head != nil && ns.Offset != nil {
			ns.LagBytes = new(max(0, *head-*ns.Offset))
		}
	}
	return out, nil
}

// byShard returns the nodes. Replicas follow their primary.
func (s *State) byShard() []Node {
	var out []Node
	for _, p := range s.Primaries() {
		out = append(out, *p)
		for _, r := range s.ReplicasOf(p.ID) {
			out = append(out, *r)
		}
	}
	for i := range s.Nodes {
		if n := &s.Nodes[i]; !n.IsPrimary() && s.Node(n.Primary) == nil {
			out = append(out, *n)
		}
	}
	return out
}

// covered returns the number of slots that are served. info is CLUSTER INFO of the same node.
// Unless its state is fail, slots of suspected nodes count as served: they are back in a moment.
func (s *State) covered(info map[string]string) int {
	served := s.Served()
	if lacksQuorum(info) && info["cluster_state"] != "ok" {
		return 0
	}
	if ok, known := info["cluster_slots_ok"]; known && info["cluster_state"] != "ok" {
		return min(served.Len(), int(number(ok)))
	}
	return served.Len()
}

// putFirst moves the members of the given primaries' shards to the front.
func (s *State) putFirst(primaries []*Node) {
	var first, rest []Node
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if slices.ContainsFunc(primaries, func(p *Node) bool { return n.ID == p.ID || n.Primary == p.ID }) {
			first = append(first, *n)
		} else {
			rest = append(rest, *n)
		}
	}
	s.Nodes = append(first, rest...)
}

// inSync sets InSync. A cluster that does not know the command has no synchronous writes.
func (c *Conns) inSync(ctx context.Context, st *State, seed string, nodes []NodeStatus) {
	s, err := ConfirmedSettings(ctx, c, st, seed)
	on := err == nil && s.SyncWrites != "no"
	for i := range nodes {
		if on {
			id := nodes[i].ID
			nodes[i].InSync = new(slices.ContainsFunc(s.Shards, func(x InSyncSet) bool { return slices.Contains(x.InSync, id) }))
		}
	}
}

func (c *Conns) nodeStatus(ctx context.Context, st *State, n *Node) NodeStatus {
	ctx, cancel := overview(ctx, n)
	defer cancel()
	ns := NodeStatus{Member: st.member(n)}
	info, err := c.statusFields(ctx, n.Addr)
	if err != nil {
		ns.State, ns.Healthy = "unreachable", false
		return ns
	}
	ns.setFigures(info)
	return ns
}

func (c *Conns) statusFields(ctx context.Context, addr string) (map[string]string, error) {
	return c.Fields(ctx, addr, "INFO", "server", "clients", "memory", "replication", "keyspace")
}

// setFigures sets what a node says of itself.
func (ns *NodeStatus) setFigures(info map[string]string) {
	ns.Keys = new(keysIn(info))
	ns.Memory = new(number(info["used_memory"]))
	ns.Clients = new(number(info["connected_clients"]))
	ns.Version = orNull(info["redwing_version"])
	ns.Zone = orNull(info["availability_zone"])
	ns.Offset = new(number(info["master_repl_offset"]))
	if ns.Role == "replica" {
		ns.Offset = new(number(info["slave_repl_offset"]))
		ns.Link = orNull(info["master_link_status"])
		ns.Healthy = ns.Healthy && ns.Link == "up"
	}
}

// ReadServer returns the status of a server without a cluster, as that of a cluster of one node without slots.
func ReadServer(ctx context.Context, c *Conns, addr string) (*Status, error) {
	info, err := c.statusFields(ctx, addr)
	if err != nil {
		return nil, err
	}
	n := NodeStatus{Member: Member{ID: info["run_id"], Addr: addr, Role: "primary", Healthy: true, State: "ok"}}
	if info["role"] == "slave" {
		n.Role, n.Primary = "replica", orNull(net.JoinHostPort(info["master_host"], info["master_port"]))
	}
	n.setFigures(info)
	return &Status{Healthy: n.Healthy, State: "ok", Quorum: true, Keys: *n.Keys, Nodes: []NodeStatus{n}}, nil
}

// number parses a field of INFO. A missing field is 0.
func number(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// decimal is number for fractions.
func decimal(text string) float64 {
	v, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return 0
	}
	return v
}
