package consensus

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// storedFiles returns what a node reads from its cluster directory when it starts, as a text. The
// error is errNoStore if it would come back as a new voter.
func storedFiles(dir string) (text string, err error) {
	s, err := loadState(dir, topology.Spoken(), zap.NewNop())
	if err != nil {
		return "", err
	}
	text = fmt.Sprintf("%+v\n", s)
	if v, err := loadView(dir, &s); err == nil && v != nil { // else it gets a new one
		text += string(topology.EncodeView(v)) + "\n"
	}
	tag, err := os.ReadFile(filepath.Join(dir, raftDir, memberTag))
	if err != nil || string(tag) != s.raftID()+"@"+s.Cluster {
		return text, errNoStore
	}
	c := &Consensus{log: zap.NewNop()}
	c.opt.openStores = openSmall
	err = safely(func() error {
		wal, snaps, err := c.openStores(filepath.Join(dir, raftDir), true)
		if err != nil {
			return storeError(err)
		}
		defer wal.Close()
		meta, state, err := snaps.read()
		if err != nil {
			return err
		}
		text += fmt.Sprintf("%+v %s %v\n", meta, state, wal.vote)
		last, err := wal.LastIndex()
		for i := meta.Index + 1; i <= last && err == nil; i++ { // raft reads no earlier ones
			var log raft.Log
			err = wal.GetLog(i, &log)
			text += fmt.Sprintf("%d %d %v %s\n", log.Index, log.Term, log.Type, log.Data)
		}
		return err
	})
	if errors.Is(err, errPanicked) {
		err = damaged("%v", err)
	}
	return text, err
}

// smallSegment is the size of a segment in TestDamagedFiles, which copies them often.
const smallSegment = 12 << 10

func openSmall(dir string, l *zap.Logger) (stores, error) { return openSegments(dir, l, smallSegment) }

// makeStores fills dir as a voter does: a snapshot in the middle of the log, and several segments.
func makeStores(t *testing.T, dir string) {
	t.Helper()
	s, err := loadState(dir, topology.Spoken(), zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	s.Cluster, s.Generation, s.Member = strings.Repeat("c", 40), 1, true
	v := topology.NewView()
	v.ClusterID, v.Generation, v.Index = s.Cluster, 1, 30
	in := filepath.Join(dir, raftDir)
	if err := errors.Join(s.save(dir), saveView(dir, v), os.Mkdir(in, 0o700), os.WriteFile(filepath.Join(in, memberTag), []byte(s.raftID()+"@"+s.Cluster), 0o600)); err != nil {
		t.Fatal(err)
	}
	wal, err := openSmall(in, zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	sealed, err := sealStores(in, wal)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(sealed.SetUint64([]byte("CurrentTerm"), 7), sealed.SetUint64([]byte("LastVoteTerm"), 7), sealed.Set([]byte("LastVoteCand"), []byte("me"))); err != nil {
		t.Fatal(err)
	}
	big := strings.Repeat("x", smallSegment/3)
	for i := uint64(1); i <= 12; i++ { // an entry of a third of a segment seals it
		data := fmt.Sprintf("entry %d", i)
		if i%3 == 0 {
			data += big
		}
		if err := sealed.StoreLogs([]*raft.Log{{Index: i, Term: 1 + i/4, Data: []byte(data)}}); err != nil {
			t.Fatal(err)
		}
	}
	sink, err := snapshotStore{in}.Create(1, 5, 2, raft.Configuration{Servers: []raft.Server{{ID: "me", Address: "here"}}}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sink.Write([]byte(`{"view":1}`)); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(sink.Close(), sealed.Close()); err != nil {
		t.Fatal(err)
	}
}

// copyDir copies the files of a cluster directory.
func copyDir(t *testing.T, from, to string) {
	t.Helper()
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
}

// TestDamagedFiles changes a bit, cuts off the end or removes any file of the cluster directory. A
// node then reads what it has written, or it notices. It never takes something else for true.
func TestDamagedFiles(t *testing.T) {
	t.Parallel()
	whole := t.TempDir()
	makeStores(t, whole)
	want, err := storedFiles(whole)
	if err != nil {
		t.Fatal(err)
	}
	var files []string
	if err := filepath.WalkDir(whole, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			files = append(files, strings.TrimPrefix(path, whole+"/"))
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	if len(files) < 10 {
		t.Fatalf("files: %v", files)
	}
	trials := 100
	if testing.Short() {
		trials = 8
	}
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	noticed := map[string]int{}
	for _, file := range files {
		for i := range trials {
			dir := filepath.Join(t.TempDir(), "cluster")
			copyDir(t, whole, dir)
			what := damageFile(t, r, filepath.Join(dir, file), i)
			got, err := storedFiles(dir)
			switch {
			case errors.Is(err, errNoStore):
				noticed[file]++
			case err != nil:
				t.Errorf("%s, %s: %v", file, what, err)
			case got != want && !(filepath.Base(file) == viewFile && len(got) < len(want)):
				t.Errorf("%s, %s: not noticed", file, what)
			}
			if err := os.RemoveAll(dir); err != nil {
				t.Fatal(err)
			}
		}
	}
	t.Logf("noticed, of %d each: %v", trials, noticed)
}

// damageFile makes damage number i and returns what it has done.
func damageFile(t *testing.T, r *rand.Rand, path string, i int) (what string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	used := len(strings.TrimRight(string(data), "\x00")) // segments are allocated at once
	switch {
	case i == 0:
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		return "removed"
	case used == 0:
		return "left alone"
	case i%4 == 1:
		at := r.IntN(used)
		if err := os.Truncate(path, int64(at)); err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf("cut at %d of %d", at, used)
	}
	at, bit := r.IntN(used), r.IntN(8)
	if i%4 == 2 {
		at = r.IntN(min(used, 200)) // where the headers are
	}
	data[at] ^= 1 << bit
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("bit %d of byte %d of %d changed", bit, at, used)
}

// TestStoresOfAnOlderVersion: stores without checksums are taken over, once.
func TestStoresOfAnOlderVersion(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	wal, err := openWAL(dir, zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	old, err := raft.NewFileSnapshotStoreWithLogger(dir, 1, newRaftLog(zap.NewNop()))
	if err != nil {
		t.Fatal(err)
	}
	_, trans := raft.NewInmemTransport("")
	sink, err := old.Create(1, 2, 3, raft.Configuration{}, 1, trans)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sink.Write([]byte("view")); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(sink.Close(), wal.SetUint64([]byte("CurrentTerm"), 7), wal.Set([]byte("LastVoteCand"), []byte("me")),
		wal.StoreLogs([]*raft.Log{{Index: 1, Term: 3}, {Index: 2, Term: 3, Data: []byte("b")}}), wal.Close()); err != nil {
		t.Fatal(err)
	}
	c := &Consensus{log: zap.NewNop()}
	c.opt.openStores = openWAL
	for range 2 {
		sealed, snaps, err := c.openStores(dir, true)
		if err != nil {
			t.Fatal(err)
		}
		term, err := sealed.GetUint64([]byte("CurrentTerm"))
		vote, _ := sealed.Get([]byte("LastVoteCand"))
		meta, view, errSnap := snaps.read()
		if err != nil || errSnap != nil || term != 7 || string(vote) != "me" || string(view) != "view" || meta.Index != 2 {
			t.Errorf("term %d, vote %s, snapshot %+v %s: %v, %v", term, vote, meta, view, err, errSnap)
		}
		if err := sealed.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Remove(filepath.Join(dir, voteFile)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := c.openStores(dir, true); !errors.Is(err, errDamaged) {
		t.Errorf("the term was lost: %v", err)
	}
}

// TestDamagedVoter: a voter whose log has changed, or has lost its end, comes back as a new one by
// itself, and then has the whole log.
func TestDamagedVoter(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 3)
	for _, damage := range []func(path string) error{
		os.Remove,
		func(path string) error {
			data, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			data[strings.LastIndex(string(data), "BumpEpoch")] ^= 1
			return os.WriteFile(path, data, 0o600)
		},
	} {
		for range 5 {
			if _, err := nodes[0].c.Propose(within(t, 10*time.Second), bump(nodes[0].c.View())); err != nil {
				t.Fatal(err)
			}
		}
		var sick *node
		for _, n := range nodes[1:] {
			if !n.c.IsLeader() {
				sick = n
			}
		}
		addr := sick.addr
		sick.kill()
		segments, err := filepath.Glob(filepath.Join(sick.dir, raftDir, "*.wal"))
		if err != nil || len(segments) == 0 {
			t.Fatalf("no segments: %v", err)
		}
		if err := damage(segments[len(segments)-1]); err != nil {
			t.Fatal(err)
		}
		sick.boot(addr)
		eventually(t, 10*time.Second, "a voter again", sick.c.IsMember)
		settled(t, nodes, 3)
	}
}

// TestDamagedClusterOfOne: there is no other voter to add it again, and none that knows more.
func TestDamagedClusterOfOne(t *testing.T) {
	t.Parallel()
	n := cluster(t, 1)[0]
	addr := n.addr
	n.kill()
	if err := os.RemoveAll(filepath.Join(n.dir, raftDir)); err != nil {
		t.Fatal(err)
	}
	n.boot(addr)
	if _, err := n.c.Propose(within(t, 10*time.Second), bump(n.c.View())); err != nil || n.c.View().Owned() != slots.Count {
		t.Fatalf("%d slots: %v", n.c.View().Owned(), err)
	}
}

// TestOneProcess: a second process on the same directory is refused.
func TestOneProcess(t *testing.T) {
	t.Parallel()
	n := cluster(t, 1)[0]
	if _, err := Open(n.c.opt); !errors.Is(err, disk.ErrInUse) {
		t.Fatal(err)
	}
}
