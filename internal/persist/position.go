package persist

import (
	"fmt"
	"strconv"

	"github.com/redwingdb/redwing/internal/persist/rdb"
)

// Names of auxiliary fields. Those with the prefix "rw-" are Redwing's own.
const (
	auxVersion  = "redis-ver"
	auxBits     = "redis-bits"
	auxCTime    = "ctime"
	auxUsedMem  = "used-mem"
	auxStreamDB = "repl-stream-db"
	auxReplID   = "repl-id"
	auxOffset   = "repl-offset"
	auxAOFBase  = "aof-base"
	auxStages   = "rw-stages"
	// auxStagedSlots lists the slots whose keys in the RDB are staged ones.
	auxStagedSlots = "rw-staged-slots"
)

// AuxIdentity is the auxiliary field of Position.Identity.
const AuxIdentity = "rw-mark"

// Position is the position of a data set in a stream of effects. An RDB contains it as
// auxiliary fields.
type Position struct {
	// ReplID is the replication id, 40 hexadecimal digits. "": the stream cannot continue
	// from here.
	ReplID string
	// Offset is the replication offset for ReplID, or in the term of Identity.
	Offset int64
	// StreamDB is the database that the stream has selected. -1: it selects one before its
	// next effect.
	StreamDB int
	// Identity says in which shard, term and run of a cluster the data was written
	// (replication.Identity). "": the server is not in a cluster.
	Identity string
	// Stages describes the slots that moves are bringing to the shard (migration.Staging). Their
	// keys are a part of the data set then, since the stream after Offset may attach them. "": there
	// are none, or they are left out.
	Stages string
}

// NoPosition is the position of a data set without a known stream.
var NoPosition = Position{StreamDB: -1}

// fields returns the auxiliary fields of p.
func (p *Position) fields() (out [][2]string) {
	add := func(name, value string) { out = append(out, [2]string{name, value}) }
	if p.ReplID != "" && p.StreamDB >= 0 {
		add(auxStreamDB, strconv.Itoa(p.StreamDB))
	}
	if p.ReplID != "" {
		add(auxReplID, p.ReplID)
	}
	if p.ReplID != "" || p.Identity != "" {
		add(auxOffset, strconv.FormatInt(p.Offset, 10))
	}
	if p.Stages != "" {
		add(auxStages, p.Stages)
	}
	return out
}

// setField sets the field of p that an auxiliary field contains. It ignores all others.
// databases is the number of databases here.
func (p *Position) setField(name, value string, databases int) error {
	bad := func() error { return fmt.Errorf("%w: %s is %.64q", rdb.ErrFormat, name, value) }
	switch name {
	case auxReplID:
		if len(value) != 40 {
			return bad()
		}
		p.ReplID = value
	case auxOffset:
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			return bad()
		}
		p.Offset = max(n, 0) // Redis writes -1 if it has none
	case auxStreamDB:
		n, err := strconv.Atoi(value)
		if err != nil || n < -1 || n >= databases {
			return bad()
		}
		p.StreamDB = n
	case AuxIdentity:
		p.Identity = value
	case auxStages:
		p.Stages = value
	}
	return nil
}
