package replication

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/persist"
	"github.com/redwingdb/redwing/internal/slots"
)

// newOffline returns the Replication of a node without connections.
func newOffline(t *testing.T, cluster bool) *Replication {
	t.Helper()
	ks, err := engine.New(engine.Options{Shards: 2, Databases: 2})
	if err != nil {
		t.Fatal(err)
	}
	log := effects.NewLog(effects.Options{})
	r := New(Options{Keyspace: ks, Log: log, Cluster: cluster})
	t.Cleanup(func() {
		r.Close()
		log.Close()
		ks.Close()
	})
	return r
}

func position(t *testing.T, r *Replication) persist.Position {
	t.Helper()
	all := r.o.Keyspace.AllShards()
	r.o.Keyspace.Lock(all)
	defer r.o.Keyspace.Unlock(all)
	p, err := r.Position()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

var (
	fileID   = strings.Repeat("c", 40)
	fileMark = Identity{Cluster: "c", Shard: "s", Term: 7, Run: "run"}
	inFile   = persist.Position{ReplID: fileID, Offset: 500, StreamDB: 1, Identity: fileMark.String()}
)

// TestPrimaryFromFile: a primary begins a new history, which shares the file's history up to its
// end.
func TestPrimaryFromFile(t *testing.T) {
	r := newOffline(t, true)
	r.Recover(inFile)
	if p := r.Progress(); p != (Progress{Term: 7, Offset: 500}) {
		t.Errorf("progress %+v", p)
	}
	if p := position(t, r); p.ReplID != fileID || p.Offset != 500 || p.Identity != fileMark.String() {
		t.Errorf("position %+v", p)
	}
	if err := r.mayServeLocked(psyncRequest{id: ID(fileID), next: 501}); err == nil || !strings.Contains(err.Error(), "NOMASTERLINK") {
		t.Errorf("served before it has a role: %v", err)
	}
	next := fileMark
	next.Term, next.Run = 8, "another"
	if err := r.Promote(context.Background(), next); err != nil {
		t.Fatal(err)
	}
	h := r.mu.data.history
	if string(h.id) == fileID || string(h.id2) != fileID || h.second != 501 {
		t.Errorf("history %+v", h)
	}
	if !h.holds(ID(fileID), 501) || h.holds(ID(fileID), 502) {
		t.Error("who has more than the file may go on, or who has as much may not")
	}
	if err := r.mayServeLocked(psyncRequest{id: ID(fileID), next: 501}); err != nil {
		t.Error(err)
	}
	if p := r.Progress(); p.Term != 8 || p.Linked != 8 || p.Offset <= 500 { // the identity has gone into the stream
		t.Errorf("progress %+v", p)
	}
}

// TestReplicaFromFile: a replica asks its primary to continue from the position of the file.
func TestReplicaFromFile(t *testing.T) {
	r := newOffline(t, false)
	r.Recover(inFile)
	r.Follow(Target{Host: "127.0.0.1", Port: 1})
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.mu.data.mayResume || string(r.mu.data.history.id) != fileID || r.mu.data.streamDB != 1 || r.mu.data.linkedTerm != 0 || r.mu.data.recovered {
		t.Errorf("resume %v, history %+v, database %d, linked %d", r.mu.data.mayResume, r.mu.data.history, r.mu.data.streamDB, r.mu.data.linkedTerm)
	}
}

// TestFileWithoutPosition: there is nothing to continue from.
func TestFileWithoutPosition(t *testing.T) {
	r := newOffline(t, false)
	id := r.mu.data.history.id
	r.Recover(persist.NoPosition)
	if err := r.Promote(context.Background(), Identity{}); err != nil {
		t.Fatal(err)
	}
	if r.mu.data.history.id != id || r.mu.data.history.id2 != noID || r.o.Log.Backlog().On {
		t.Errorf("history %+v", r.mu.data.history)
	}
	if p := position(t, r); p != persist.NoPosition {
		t.Errorf("position %+v", p)
	}
	r = newOffline(t, false)
	r.Recover(persist.NoPosition)
	r.Follow(Target{Host: "127.0.0.1", Port: 1})
	if r.mu.data.mayResume {
		t.Error("offers what is none's")
	}
}

// TestNoPositionOfHalfADataSet: while the data are being replaced, there is nothing to save.
func TestNoPositionOfHalfADataSet(t *testing.T) {
	r := newOffline(t, false)
	r.mu.data.dirty = true
	if _, err := r.Position(); !errors.Is(err, persist.ErrNoData) {
		t.Errorf("%v", err)
	}
}

// TestFileOfAnotherShard: a primary drops the data of its file if they belong to another shard.
func TestFileOfAnotherShard(t *testing.T) {
	for name, c := range map[string]struct {
		file Identity
		as   Identity
		kept int64
	}{
		"its own":          {fileMark, Identity{Cluster: "c", Shard: "s", Term: 8, Run: "x"}, 1},
		"another shard":    {fileMark, Identity{Cluster: "c", Shard: "other", Term: 8, Run: "x"}, 0},
		"another cluster":  {fileMark, Identity{Cluster: "other", Shard: "s", Term: 8, Run: "x"}, 0},
		"of no cluster":    {Identity{}, Identity{Cluster: "c", Shard: "s", Term: 8, Run: "x"}, 1},
		"for a new member": {fileMark, Identity{}, 1},
	} {
		r := newOffline(t, true)
		a := r.o.Keyspace.Access(0, 0, engine.ModePrimary)
		if err := a.SetString(slots.Of([]byte("k")), []byte("k"), []byte("v"), 0); err != nil {
			t.Fatal(err)
		}
		p := inFile
		p.Identity = c.file.String()
		r.Recover(p)
		if err := r.Promote(context.Background(), c.as); err != nil {
			t.Fatal(err)
		}
		if got := r.o.Keyspace.Len(0); got != c.kept {
			t.Errorf("%s: %d keys, want %d", name, got, c.kept)
		}
		if shared := string(r.mu.data.history.id2) == fileID; shared != (c.kept == 1) {
			t.Errorf("%s: history %+v", name, r.mu.data.history)
		}
		if r.Identity() != c.as {
			t.Errorf("%s: mark %v", name, r.Identity())
		}
	}
}

// TestAhead checks how much a former primary has written that its successor lacks.
func TestAhead(t *testing.T) {
	h := newHistory()
	old := h.id
	if n := h.ahead(noID, 5); n != 0 {
		t.Errorf("%d bytes ahead of no history", n)
	}
	h.shift(100)
	for next, want := range map[int64]int64{50: 0, 101: 0, 151: 50} {
		if n := h.ahead(old, next); n != want {
			t.Errorf("a replica that needs byte %d is %d bytes ahead, want %d", next, n, want)
		}
		if n := h.ahead(h.id, next); n != 0 {
			t.Errorf("%d bytes ahead of the present history", n)
		}
	}
}

// A file has no stages. A node that continued the stream from it would ignore the keys of a move.
func TestNoPositionWithinMove(t *testing.T) {
	n := startNode(t, nodeOptions{})
	n.log.SetBacklog(true, 1<<20)
	for _, staging := range []bool{false, true} {
		r := &Replication{o: n.rep.o}
		r.mu.data.history = newHistory()
		r.o.Stages = func() (string, bool) { return "", !staging }
		if p, err := r.Position(); err != nil || (p.ReplID == "") != staging {
			t.Errorf("staging %v: %+v, %v", staging, p, err)
		}
	}
}
