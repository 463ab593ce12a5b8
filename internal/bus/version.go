package bus

import (
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
)

// Each side of a handshake states the newest version of the cluster protocol that it speaks, in the
// upper seven bits of its flags. The builds of version 1 send zeros there and ignore these bits, while
// they would refuse a longer handshake. Each side refuses a member below its own minimum, so the two
// connect only if their ranges overlap. ProtoOpen is exempt: a node that tries to join must get the
// reason for its refusal in words.
const versionShift = 1

// versionLogEvery limits the log of version mismatches, since a refused member dials again at once.
const versionLogEvery = time.Minute

// versions is the range of protocol versions that this node accepts.
type versions struct{ oldest, newest uint8 }

// versionIn returns the version that the flags of a handshake state.
func versionIn(flags uint8) uint8 { return max(1, flags>>versionShift) }

// SetVersions sets the newest protocol version that this node speaks (at most 127), and the oldest
// that it accepts of other members. It closes the connections with members that are older.
func (b *Bus) SetVersions(oldest, newest uint8) {
	b.mu.Lock()
	b.mu.versions = versions{oldest, newest}
	var stale []*conn
	for c, proto := range b.mu.conns {
		if proto != ProtoOpen && c.peer.Version < oldest {
			stale = append(stale, c)
		}
	}
	b.mu.Unlock()
	for _, c := range stale {
		c.Close()
	}
}

func (b *Bus) versions() versions {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.versions
}

// flags returns the flags of this node's half of a handshake.
func (b *Bus) flags() uint8 {
	flags := b.versions().newest << versionShift
	if len(b.opt.Secret) > 0 {
		flags |= flagSecret
	}
	return flags
}

// check returns ErrVersion if a member that speaks version at most is too old.
func (v versions) check(node string, version uint8) error {
	if version < v.oldest {
		return fmt.Errorf("%w: node %s speaks at most version %d, and version %d is needed", ErrVersion, node, version, v.oldest)
	}
	return nil
}

// logMismatch logs that this node and a member cannot work together.
func (b *Bus) logMismatch(node string, version uint8) {
	now, next := clock.Mono(), b.nextMismatchLog.Load()
	if now < next || !b.nextMismatchLog.CompareAndSwap(next, now+int64(versionLogEvery)) {
		return
	}
	own := b.versions()
	b.log.Error("no protocol version in common with a member: upgrade the older of the two nodes",
		zap.String("node", node), zap.Uint8("its_newest", version), zap.Uint8("own_oldest", own.oldest), zap.Uint8("own_newest", own.newest))
}
