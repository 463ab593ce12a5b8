package topology

import "cmp"

// Node is a member of the cluster.
type Node struct {
	ID NodeID `json:"id"`
	// Incarnation distinguishes the memberships of ID: RESET draws a higher one. (ID,
	// Incarnation) is never a member twice.
	Incarnation uint64 `json:"incarnation"`
	// Run is the newest run of the process that was announced.
	Run      RunID  `json:"run"`
	Addr     Addr   `json:"addr"`
	Hostname string `json:"hostname,omitempty"`
	// Zone is the failure domain for the distribution of voters; empty: the host.
	Zone string `json:"zone,omitempty"`
	// Shard is the cluster shard of the node. Each node belongs to exactly one.
	Shard ShardID `json:"shard"`
	// Voter: the node votes in the log. This copies raft's configuration for people;
	// decisions use raft's own.
	Voter bool `json:"voter,omitempty"`
	// Pinned: an operator wants the node to vote (PinVoters).
	Pinned bool `json:"pinned,omitempty"`
	// Priority is replica-priority: the lowest is promoted first, and 0 only by an order.
	Priority int `json:"priority"`
	// Databases is the node's number of databases; 0: one.
	Databases int `json:"databases,omitempty"`
}

// RaftID returns the node's id in raft's configuration. It includes the incarnation, so a
// node that left and returned is a different server there.
func (n *Node) RaftID() string { return raftID(n.ID, n.Incarnation) }

// ForClients returns n with the address that clients are told. ipv6: the client has connected by
// IPv6.
func (n *Node) ForClients(ipv6 bool) *Node {
	host, port, tlsPort := n.Addr.ClientIPv4, n.Addr.ClientPort, n.Addr.ClientTLSPort
	if ipv6 {
		host = n.Addr.ClientIPv6
	}
	if host == "" && port == 0 && tlsPort == 0 {
		return n
	}
	told := *n
	told.Addr.Host, told.Addr.Port, told.Addr.TLSPort = cmp.Or(host, n.Addr.Host), cmp.Or(port, n.Addr.Port), cmp.Or(tlsPort, n.Addr.TLSPort)
	return &told
}

// FailureDomain returns the failure domain of the node: Zone, or the host.
func (n *Node) FailureDomain() string {
	if n.Zone != "" {
		return n.Zone
	}
	return n.Addr.Host
}

// Removed is a membership that has ended. The node can only return with a higher
// incarnation.
type Removed struct {
	ID          NodeID `json:"id"`
	Incarnation uint64 `json:"incarnation"`
	// Replica: the node was a replica. Its keys are a copy that the cluster does not need.
	Replica bool `json:"replica,omitempty"`
}
