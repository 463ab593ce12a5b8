package consensus

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/topology"
)

// The files of a node's cluster directory (docs/format/cluster-dir.md).
const (
	stateFile = "node.json"
	stateCopy = "node.copy.json"
	viewFile  = "view.json"
	raftDir   = "raft"
	lockFile  = "lock"   // locked while a process uses the directory
	memberTag = "member" // inside raftDir: the raft id the stores belong to
)

// phase is a step between being alone and being a member.
//
//	"" --Form--> forming --FormCluster applied--> ""
//	"" --Join--> joining --JoinNode committed or refused--> ""
//	"" --Recover--> recovering --new stores in place--> ""
type phase string

const (
	phaseNone    phase = ""
	phaseForming phase = "forming"
	phaseJoining phase = "joining"

	phaseRecovering phase = "recovering"
)

// state is what a node stores of itself. It is small, and always written as a whole.
type state struct {
	// Version is the protocol version of Cluster, and so of the files in this folder. A build that does
	// not speak it refuses the folder.
	Version     topology.Version `json:"version"`
	Node        topology.NodeID  `json:"node"`
	Incarnation uint64           `json:"incarnation"`
	// Shard is the id of the shard the node forms or joins with.
	Shard      topology.ShardID `json:"shard"`
	Cluster    string           `json:"cluster,omitempty"`
	Generation uint64           `json:"generation,omitempty"`
	Phase      phase            `json:"phase,omitempty"`
	// Member: this node has raft stores for Cluster.
	Member bool         `json:"member,omitempty"`
	Join   *pendingJoin `json:"join,omitempty"`
	// Dissolved are the last clusters that ended because this node, their only member,
	// joined another one. Nodes that still want to join them are told so.
	Dissolved []string `json:"dissolved,omitempty"`
}

const maxDissolved = 16

// dissolve records the end of a cluster.
func (s *state) dissolve(cluster string) {
	if cluster == "" {
		return
	}
	all := append(slices.Clone(s.Dissolved), cluster)
	s.Dissolved = all[max(0, len(all)-maxDissolved):]
}

// pendingJoin is a join whose outcome may be unknown.
type pendingJoin struct {
	Cluster    string          `json:"cluster"`
	Generation uint64          `json:"generation"`
	Addrs      []string        `json:"addrs"` // bus addresses of members, the seed first
	Entry      json.RawMessage `json:"entry"` // the JoinNode entry; if it is sent twice, it is applied once
}

func randomHex(digits int) string {
	b := make([]byte, digits/2)
	rand.Read(b) // never fails since Go 1.24
	return hex.EncodeToString(b)
}

// NewRunID returns a random id for one run of the process.
func NewRunID() topology.RunID { return topology.RunID(randomHex(16)) }

func freshState() state {
	return state{Version: topology.MinVersion, Node: topology.NodeID(randomHex(40)), Incarnation: 1, Shard: topology.ShardID(randomHex(40))}
}

// loadState reads the state file, or its copy if that is damaged. Without both it creates them with a
// new identity.
func loadState(dir string, speaks topology.Versions, log *zap.Logger) (state, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return state{}, err
	}
	s, err := readState(filepath.Join(dir, stateFile), speaks)
	missing := errors.Is(err, fs.ErrNotExist)
	if err != nil && !missing && !errors.Is(err, disk.ErrDamaged) {
		return state{}, err
	}
	other, errCopy := readState(filepath.Join(dir, stateCopy), speaks)
	switch {
	case err == nil && errCopy == nil && reflect.DeepEqual(s, other):
		return s, nil
	case err == nil: // the copy is damaged, or a crash came between the two
	case errCopy == nil:
		s = other
		log.Error("the identity of this node was damaged; its copy is used", zap.Error(err))
	case missing && errors.Is(errCopy, fs.ErrNotExist):
		s = freshState()
	case missing:
		return state{}, errCopy
	default:
		return state{}, err
	}
	return s, s.save(dir)
}

func readState(path string, speaks topology.Versions) (s state, err error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return s, err
	}
	if err := unsealJSON(data, &s); err != nil {
		return s, fmt.Errorf("%s: %w", path, err)
	}
	switch {
	case !speaks.Has(s.Version):
		return s, fmt.Errorf("%s: the cluster has protocol version %d, and this build speaks %s: %w", path, s.Version, speaks, topology.ErrVersion)
	case !s.Node.Valid() || !s.Shard.Valid() || s.Incarnation == 0:
		return s, fmt.Errorf("%s: malformed identity: %w", path, disk.ErrDamaged)
	case s.Phase == phaseJoining && s.Join == nil:
		return s, fmt.Errorf("%s: joining, but not where: %w", path, disk.ErrDamaged)
	}
	return s, nil
}

func (s *state) save(dir string) error {
	data := sealJSON(s)
	if err := replaceFile(filepath.Join(dir, stateFile), data); err != nil {
		return err
	}
	return replaceFile(filepath.Join(dir, stateCopy), data)
}

// raftID returns the node's id in raft's configuration.
func (s *state) raftID() string {
	n := topology.Node{ID: s.Node, Incarnation: s.Incarnation}
	return n.RaftID()
}

// replaceFile writes a file so that after a crash either the old or the new content is
// complete. Only the node's own user may read it, since the View has hashes of passwords.
func replaceFile(path string, data []byte) error {
	return disk.Replace(disk.OS{}, path, path+".tmp", 0o600, func(f disk.File) error {
		_, err := f.Write(data)
		return err
	})
}

func saveView(dir string, v *topology.View) error {
	return replaceFile(filepath.Join(dir, viewFile), disk.Seal(append(topology.EncodeView(v), '\n')))
}

// loadView reads the last View of this node, or returns nil if there is none of this
// cluster. An unreadable View is not fatal: the stream sends a new one.
func loadView(dir string, s *state) (*topology.View, error) {
	data, err := os.ReadFile(filepath.Join(dir, viewFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	text, _, err := disk.Unseal(data)
	if err != nil {
		return nil, err
	}
	v, err := topology.DecodeView(text)
	if err != nil {
		return nil, err
	}
	if v.ClusterID != s.Cluster || v.Generation != s.Generation {
		return nil, nil
	}
	return v, nil
}
