package topology

import "errors"

// An entry is refused as a whole with one of these errors. Nodes send them as an ErrorCode,
// so that errors.Is works on both sides.
var (
	// ErrBadEntry is returned when an entry is malformed or exceeds a limit.
	ErrBadEntry = errors.New("topology: malformed entry")
	// ErrNotFormed is returned when an entry needs a cluster and there is none.
	ErrNotFormed = errors.New("topology: no cluster formed")
	// ErrFormed is returned when a node that has a cluster forms another one.
	ErrFormed = errors.New("topology: cluster already formed")
	// ErrUnknownNode is returned when an entry names a node that is not a member.
	ErrUnknownNode = errors.New("topology: unknown node")
	// ErrUnknownShard is returned when an entry names a shard that does not exist.
	ErrUnknownShard = errors.New("topology: unknown shard")
	// ErrShardExists is returned when the id of a new shard is in use.
	ErrShardExists = errors.New("topology: shard exists")
	// ErrMember is returned when a node joins that is already a member.
	ErrMember = errors.New("topology: already a member")
	// ErrRemoved is returned when a node returns with an incarnation that was removed.
	ErrRemoved = errors.New("topology: node was removed")
	// ErrStaleTerm is returned when an entry names a term that is not the shard's current
	// one.
	ErrStaleTerm = errors.New("topology: stale term")
	// ErrStaleRun is returned when an entry names a run that is not the newest.
	ErrStaleRun = errors.New("topology: stale run")
	// ErrStaleIncarnation is returned when an entry names another incarnation
	// than the member's.
	ErrStaleIncarnation = errors.New("topology: stale incarnation")
	// ErrStaleSet is returned when an entry names another in-sync set version.
	ErrStaleSet = errors.New("topology: stale in-sync set")
	// ErrSlotOwned is returned when a slot has an owner that did not release it.
	ErrSlotOwned = errors.New("topology: slot is owned")
	// ErrNotOwner is returned when a shard does not own a slot that the entry
	// says it owns.
	ErrNotOwner = errors.New("topology: shard does not own the slot")
	// ErrNotReleased is returned when slots are taken from a shard without its
	// release of them at its term.
	ErrNotReleased = errors.New("topology: slots not released by their owner")
	// ErrOwnsSlots is returned when a node can't leave its shard because that owns slots.
	ErrOwnsSlots = errors.New("topology: node is the primary of slots")
	// ErrNotMember is returned when a node is not a copy of the shard.
	ErrNotMember = errors.New("topology: node is not in the shard")
	// ErrNotInSync is returned when an entry needs a copy of the in-sync set and names
	// another.
	ErrNotInSync = errors.New("topology: copy is not in sync")
	// ErrInMove is returned when a slot or shard takes part in an open move.
	ErrInMove = errors.New("topology: slot move in progress")
	// ErrSlotOpen is returned when a slot is open by SETSLOT.
	ErrSlotOpen = errors.New("topology: slot is open")
	// ErrUnknownMove is returned when no such job is open.
	ErrUnknownMove = errors.New("topology: no such open move")
	// ErrStaleAttempt is returned when a job is at another attempt.
	ErrStaleAttempt = errors.New("topology: stale attempt of the move")
	// ErrJobExists is returned when a job id is in use.
	ErrJobExists = errors.New("topology: move exists")
	// ErrStaleUser is returned when a user has changed since its new rules were computed.
	ErrStaleUser = errors.New("topology: user has changed")
	// ErrTooManyUsers is returned when the users would exceed a limit.
	ErrTooManyUsers = errors.New("topology: too many users or rules")
	// ErrDatabases is returned when a node joins that has another number of databases than every
	// member.
	ErrDatabases = errors.New("topology: other number of databases")
	// ErrForeign is returned for another cluster or an older generation.
	ErrForeign = errors.New("topology: other cluster or generation")
	// ErrVersion is returned when an entry or a node does not fit the cluster's protocol version.
	ErrVersion = errors.New("topology: other protocol version")
	// ErrRefused stands for a refusal whose code this version does not know.
	ErrRefused = errors.New("topology: refused")
)

var codes = []struct {
	code string
	err  error
}{
	{"BADENTRY", ErrBadEntry},
	{"NOTFORMED", ErrNotFormed},
	{"FORMED", ErrFormed},
	{"UNKNOWNNODE", ErrUnknownNode},
	{"UNKNOWNSHARD", ErrUnknownShard},
	{"SHARDEXISTS", ErrShardExists},
	{"MEMBER", ErrMember},
	{"REMOVED", ErrRemoved},
	{"STALETERM", ErrStaleTerm},
	{"STALERUN", ErrStaleRun},
	{"STALEINCARNATION", ErrStaleIncarnation},
	{"STALESET", ErrStaleSet},
	{"SLOTOWNED", ErrSlotOwned},
	{"NOTOWNER", ErrNotOwner},
	{"NOTRELEASED", ErrNotReleased},
	{"OWNSSLOTS", ErrOwnsSlots},
	{"NOTMEMBER", ErrNotMember},
	{"NOTINSYNC", ErrNotInSync},
	{"INMOVE", ErrInMove},
	{"SLOTOPEN", ErrSlotOpen},
	{"UNKNOWNMOVE", ErrUnknownMove},
	{"STALEATTEMPT", ErrStaleAttempt},
	{"JOBEXISTS", ErrJobExists},
	{"STALEUSER", ErrStaleUser},
	{"TOOMANYUSERS", ErrTooManyUsers},
	{"DATABASES", ErrDatabases},
	{"FOREIGN", ErrForeign},
	{"VERSION", ErrVersion},
	{"REFUSED", ErrRefused},
}

// ErrorCode returns the stable code of a refusal. It returns "" for nil and for errors of
// other packages.
func ErrorCode(err error) string {
	for i := range codes {
		if errors.Is(err, codes[i].err) {
			return codes[i].code
		}
	}
	return ""
}

// ErrorFromCode returns the error of a code: nil for "", and ErrRefused for an unknown
// code, which a newer version may send.
func ErrorFromCode(code string) error {
	if code == "" {
		return nil
	}
	for i := range codes {
		if codes[i].code == code {
			return codes[i].err
		}
	}
	return ErrRefused
}

// IsRefusal reports whether err is the final answer of the log, and not a failure to reach
// it.
func IsRefusal(err error) bool { return ErrorCode(err) != "" }
