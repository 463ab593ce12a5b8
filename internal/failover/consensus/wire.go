package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/topology"
)

// Calls between members, within bus.KindConsensus.
const (
	callPropose = bus.KindConsensus + iota
	callFresh
	callAwait
	callStatus
	callStartRaft
	callStopRaft
	callView
	callMembership
	callCanvass
	callReview // from topology.Version2 on
)

// Calls between nodes that may belong to different clusters, or to none.
const (
	openInfo = bus.KindConsensus + iota
	openForm
	openJoinMe
	openJoin
	openNewer
	openView
)

// RefusalError is a refusal that came from another node. errors.Is finds topology's error.
type RefusalError struct {
	Code string
	Text string
}

func (e *RefusalError) Error() string { return e.Text }

// Unwrap returns the topology error of the code.
func (e *RefusalError) Unwrap() error { return topology.ErrorFromCode(e.Code) }

// proposeReply answers callPropose, callFresh, callReview and openJoin.
type proposeReply struct {
	Index     uint64          `json:"index,omitempty"`
	Code      string          `json:"code,omitempty"` // a refusal
	Text      string          `json:"text,omitempty"`
	NotLeader bool            `json:"notLeader,omitempty"`
	Leader    topology.NodeID `json:"leader,omitempty"`
	// Unknown is set if the entry may or may not be in the log.
	Unknown string `json:"unknown,omitempty"`
	// View is the committed View, with openJoin only.
	View json.RawMessage `json:"view,omitempty"`
}

func (r *proposeReply) refuse(err error) {
	r.Code, r.Text = topology.ErrorCode(err), err.Error()
}

// err returns the refusal, or nil.
func (r *proposeReply) err() error {
	if r.Code == "" {
		return nil
	}
	return &RefusalError{Code: r.Code, Text: r.Text}
}

type awaitCall struct {
	Index uint64 `json:"index"`
}

type statusReply struct {
	// Lost: the node was a member, but its stores are missing. It can't vote again in its
	// old role.
	Lost    bool   `json:"lost,omitempty"`
	Running bool   `json:"running"`
	RaftID  string `json:"raftID"`
	Term    uint64 `json:"term"`
	Last    uint64 `json:"last"`  // index of its log
	Index   uint64 `json:"index"` // of the View
	// Leaving: the process is about to end (Resign). Successor: the node is about to take over from its
	// primary (PrepareTakeover).
	Leaving   bool `json:"leaving,omitempty"`
	Successor bool `json:"successor,omitempty"`
}

// raftIDCall names the membership that the leader means, so that a late call for an earlier
// one has no effect.
type raftIDCall struct {
	RaftID string `json:"raftID"`
}

// membershipReply answers whether raft's configuration has a server.
type membershipReply struct {
	Leader bool `json:"leader"` // the answer is valid
	Known  bool `json:"known"`
}

// infoCall names the caller, if that matters.
type infoCall struct {
	Node        topology.NodeID `json:"node,omitempty"`
	Incarnation uint64          `json:"incarnation,omitempty"`
}

// infoReply is the identity of a node, for MEET.
type infoReply struct {
	infoCall
	Run        topology.RunID `json:"run"`
	Removed    bool           `json:"removed,omitempty"` // the caller was a member, but is no longer
	Cluster    string         `json:"cluster,omitempty"`
	Generation uint64         `json:"generation,omitempty"`
	Members    int            `json:"members"`
	Busy       bool           `json:"busy,omitempty"` // it is joining a cluster
	Addrs      []string       `json:"addrs,omitempty"`
	Users      bool           `json:"users,omitempty"` // set by every build from protocol version 1 on
	// Speaks is the range of protocol versions of the node, and Version that of its cluster.
	Speaks  topology.Versions `json:"speaks,omitzero"`
	Version topology.Version  `json:"version,omitempty"`
	// Seen is where voters were when they last spoke to this node.
	Seen map[topology.NodeID]string `json:"seen,omitempty"`
}

// joinCall carries the entry of a joining node. Cluster is the cluster that it wants to
// join.
type joinCall struct {
	Cluster    string          `json:"cluster"`
	Generation uint64          `json:"generation"`
	Entry      json.RawMessage `json:"entry"`
}

// joinMeCall asks a node that is alone to join the caller's cluster.
type joinMeCall struct {
	Addr string `json:"addr,omitempty"` // empty: where the call came from
	// Unformed: only if the node has no cluster yet. Otherwise the ids decide who joins.
	Unformed bool `json:"unformed,omitempty"`
}

// generationCall names a cluster and its newest generation, and who belongs to it.
type generationCall struct {
	Cluster    string `json:"cluster"`
	Generation uint64 `json:"generation,omitempty"`
	Addr       string `json:"addr,omitempty"`
}

// meetReply answers openForm and openJoinMe.
type meetReply struct {
	Busy bool   `json:"busy,omitempty"`
	Text string `json:"text,omitempty"` // an error that another attempt does not solve
	Code string `json:"code,omitempty"`
}

func encode(x any) []byte {
	data, err := json.Marshal(x)
	if err != nil {
		panic("consensus: " + err.Error()) // cannot fail for the types of this file
	}
	return data
}

func decode[T any](data []byte) (T, error) {
	var x T
	if err := json.Unmarshal(data, &x); err != nil {
		return x, fmt.Errorf("consensus: malformed message: %w", err)
	}
	return x, nil
}

// call calls a member and decodes the answer.
func call[T any](ctx context.Context, c *Consensus, node topology.NodeID, kind uint8, req any) (T, error) {
	data, err := c.bus.Call(ctx, string(node), kind, encode(req))
	if err != nil {
		var zero T
		return zero, err
	}
	return decode[T](data)
}

// answering wraps a handler that takes decoded requests.
func answering[Q, R any](h func(from bus.Peer, q Q) (R, error)) func(bus.Peer, []byte) ([]byte, error) {
	return func(from bus.Peer, req []byte) ([]byte, error) {
		q, err := decode[Q](req)
		if err != nil {
			return nil, err
		}
		r, err := h(from, q)
		if err != nil {
			return nil, err
		}
		return encode(r), nil
	}
}

// handle sets the handlers of this package at the bus. unhandle removes them.
func (c *Consensus) handle() {
	c.bus.Handle(bus.ProtoView, c.serveStream)
	c.bus.HandleRPC(callPropose, c.onPropose)
	c.bus.HandleRPC(callFresh, answering(c.onFresh))
	c.bus.HandleRPC(callAwait, answering(c.onAwait))
	c.bus.HandleRPC(callStatus, answering(c.onStatus))
	c.bus.HandleRPC(callStartRaft, answering(c.onStartRaft))
	c.bus.HandleRPC(callStopRaft, answering(c.onStopRaft))
	c.bus.HandleRPC(callView, answering(c.onView))
	c.bus.HandleRPC(callMembership, answering(c.onMembership))
	c.bus.HandleRPC(callCanvass, answering(c.onCanvass))
	c.bus.HandleRPC(callReview, answering(c.onReview))
	c.bus.HandleOpen(openInfo, answering(c.onInfo))
	c.bus.HandleOpen(openForm, answering(c.onForm))
	c.bus.HandleOpen(openJoinMe, answering(c.onJoinMe))
	c.bus.HandleOpen(openJoin, answering(c.onJoin))
	c.bus.HandleOpen(openNewer, answering(c.onNewer))
	c.bus.HandleOpen(openView, answering(c.onOpenView))
}

func (c *Consensus) unhandle() {
	c.bus.Handle(bus.ProtoView, nil)
	for k := callPropose; k <= callReview; k++ {
		c.bus.HandleRPC(k, nil)
	}
	for k := openInfo; k <= openView; k++ {
		c.bus.HandleOpen(k, nil)
	}
}

var errBusy = errors.New("consensus: the node is busy joining")
