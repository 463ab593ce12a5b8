package topology

import (
	"encoding/json"
	"fmt"
)

// MaxEntryBytes limits an encoded entry.
const MaxEntryBytes = 1 << 20

// envelope is an entry in the log: its kind, and the entry as JSON. The log is small, and
// people read it when something went wrong. JSON also accepts fields that later versions
// add (docs/format/topology.md).
type envelope struct {
	Kind  Kind            `json:"kind"`
	Entry json.RawMessage `json:"entry"`
}

// batchWire is an encoded Batch.
type batchWire struct {
	Header
	Entries []json.RawMessage `json:"entries"`
}

// decoders has the type of each kind. It is a table and not a switch so that tests can go
// through all kinds.
var decoders = map[Kind]func([]byte) (Entry, error){
	KindFormCluster:      decodeAs[FormCluster],
	KindJoinNode:         decodeAs[JoinNode],
	KindUpdateNode:       decodeAs[UpdateNode],
	KindRemoveNode:       decodeAs[RemoveNode],
	KindSetVoters:        decodeAs[SetVoters],
	KindPinVoters:        decodeAs[PinVoters],
	KindLead:             decodeAs[Lead],
	KindAssignSlots:      decodeAs[AssignSlots],
	KindSetReplicaOf:     decodeAs[SetReplicaOf],
	KindPromote:          decodeAs[Promote],
	KindShrinkInSync:     decodeAs[ShrinkInSync],
	KindGrowInSync:       decodeAs[GrowInSync],
	KindBeginMove:        decodeAs[BeginMove],
	KindCommitMove:       decodeAs[CommitMove],
	KindAbortMove:        decodeAs[AbortMove],
	KindOpenSlot:         decodeAs[SetOpenSlot],
	KindCloseSlot:        decodeAs[CloseSlot],
	KindBumpEpoch:        decodeAs[BumpEpoch],
	KindSetClusterConfig: decodeAs[SetClusterConfig],
	KindNoteKeys:         decodeAs[NoteKeys],
	KindGiveUp:           decodeAs[GiveUp],
	KindChangeUsers:      decodeAs[ChangeUsers],
	KindNoteEvent:        decodeAs[NoteEvent],
	KindAcceptLosses:     decodeAs[AcceptLosses],
	KindRaiseVersion:     decodeAs[RaiseVersion],
}

func decodeAs[E Entry](data []byte) (Entry, error) {
	var e E
	if err := json.Unmarshal(data, &e); err != nil {
		return nil, err
	}
	return e, nil
}

// EncodeEntry returns e as bytes for the log.
func EncodeEntry(e Entry) []byte {
	body := mustMarshal(e)
	if b, ok := e.(Batch); ok {
		wire := batchWire{Header: b.Header}
		for _, inner := range b.Entries {
			wire.Entries = append(wire.Entries, EncodeEntry(inner))
		}
		body = mustMarshal(wire)
	}
	return mustMarshal(envelope{e.Kind(), body})
}

// DecodeEntry decodes what EncodeEntry returns. For anything else it returns ErrBadEntry.
func DecodeEntry(data []byte) (Entry, error) { return decodeEntry(data, true) }

func decodeEntry(data []byte, allowBatch bool) (Entry, error) {
	if len(data) > MaxEntryBytes {
		return nil, fmt.Errorf("entry of %d bytes: %w", len(data), ErrBadEntry)
	}
	var env envelope
	if err := json.Unmarshal(data, &env); err != nil {
		return nil, fmt.Errorf("%v: %w", err, ErrBadEntry)
	}
	if env.Kind == KindBatch && allowBatch {
		return decodeBatch(env.Entry)
	}
	decode := decoders[env.Kind]
	if decode == nil {
		return nil, fmt.Errorf("kind %.64q: %w", string(env.Kind), ErrBadEntry)
	}
	e, err := decode(env.Entry)
	if err != nil {
		return nil, fmt.Errorf("%s: %v: %w", env.Kind, err, ErrBadEntry)
	}
	return e, nil
}

func decodeBatch(data []byte) (Entry, error) {
	var wire batchWire
	if err := json.Unmarshal(data, &wire); err != nil {
		return nil, fmt.Errorf("batch: %v: %w", err, ErrBadEntry)
	}
	if len(wire.Entries) > maxBatch {
		return nil, fmt.Errorf("batch of %d: %w", len(wire.Entries), ErrBadEntry)
	}
	b := Batch{Header: wire.Header}
	for _, raw := range wire.Entries {
		e, err := decodeEntry(raw, false)
		if err != nil {
			return nil, err
		}
		b.Entries = append(b.Entries, e)
	}
	return b, nil
}

// EncodeView encodes v for snapshots and the View stream. Equal Views have equal bytes.
func EncodeView(v *View) []byte { return mustMarshal(v) }

// DecodeView decodes what EncodeView returns and checks its invariants, since it comes from
// the network or a disk.
func DecodeView(data []byte) (*View, error) {
	v := new(View)
	if err := json.Unmarshal(data, v); err != nil {
		return nil, fmt.Errorf("view: %v: %w", err, ErrBadEntry)
	}
	if err := v.Seal().Check(); err != nil {
		return nil, err
	}
	return v, nil
}

// mustMarshal encodes types of this package, which can't fail.
func mustMarshal(x any) []byte {
	data, err := json.Marshal(x)
	if err != nil {
		panic("topology: " + err.Error())
	}
	return data
}
