package migration

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/redwingdb/redwing/internal/topology"
)

// A move's connection carries frames (docs/format/move.md):
//
//	| length u32 | kind u8 | crc32c u32 of kind and payload | payload |      little-endian
type frameKind uint8

const (
	frameBegin     frameKind = 1 + iota // source: JSON, the attempt
	frameAccept                         // target: text, the stage's name
	frameRefuse                         // target: text, why not
	frameData                           // source: whole RESP requests of the group RW.STAGE
	frameAck                            // target: u64, bytes of Data applied so far
	frameFence                          // source: u64, number of the hold
	frameFenced                         // target: u64, the same number: all Data before the fence is applied
	frameReady                          // source: u64, bytes of Data sent in all; nothing follows
	frameServing                        // target: the slots are attached and served
	framePing                           // either side: alive
	frameCopied                         // source, if begin.Persist: the snapshot is complete
	framePersisted                      // target: its files and replicas have the snapshot, so the source may hold the slots
	frameKinds
)

const (
	frameHeaderLen = 9
	// maxFrameBytes bounds a payload: the longest value (512 MiB) with its key and the rest
	// of its request. Memory grows with the bytes that arrive, not with the length in a
	// header.
	maxFrameBytes = 512<<20 + 512<<20 + 1<<20
	// readChunk is how much of a payload is read before the buffer grows.
	readChunk = 1 << 20
)

// errFrame is returned for a malformed frame. The connection is then closed.
var errFrame = errors.New("migration: malformed frame")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendFrame appends a frame to dst.
func appendFrame(dst []byte, kind frameKind, payload []byte) []byte {
	at := len(dst)
	dst = append(dst, make([]byte, frameHeaderLen)...)
	dst = append(dst, payload...)
	finishFrame(dst[at:], kind)
	return dst
}

// finishFrame fills in the header of a frame whose payload follows frameHeaderLen free
// bytes.
func finishFrame(frame []byte, kind frameKind) {
	payload := frame[frameHeaderLen:]
	binary.LittleEndian.PutUint32(frame, uint32(len(payload)))
	frame[4] = byte(kind)
	sum := crc32.Update(crc32.Checksum(frame[4:5], castagnoli), castagnoli, payload)
	binary.LittleEndian.PutUint32(frame[5:], sum)
}

// appendCountFrame appends a frame whose payload is one number.
func appendCountFrame(dst []byte, kind frameKind, n uint64) []byte {
	var b [8]byte
	binary.LittleEndian.PutUint64(b[:], n)
	return appendFrame(dst, kind, b[:])
}

// frameReader reads frames. A payload is valid until the next call.
type frameReader struct {
	r   io.Reader
	buf []byte
	// progress, if set, is called for each chunk of a payload: a big value may take longer
	// than the peer timeout.
	progress func()
}

func (f *frameReader) next() (frameKind, []byte, error) {
	var head [frameHeaderLen]byte
	if _, err := io.ReadFull(f.r, head[:]); err != nil {
		return 0, nil, err
	}
	n := int64(binary.LittleEndian.Uint32(head[:]))
	kind := frameKind(head[4])
	if n > maxFrameBytes || kind == 0 || kind >= frameKinds {
		return 0, nil, fmt.Errorf("kind %d, %d bytes: %w", kind, n, errFrame)
	}
	if err := f.fill(int(n)); err != nil {
		return 0, nil, err
	}
	sum := crc32.Update(crc32.Checksum(head[4:5], castagnoli), castagnoli, f.buf)
	if sum != binary.LittleEndian.Uint32(head[5:]) {
		return 0, nil, fmt.Errorf("checksum of kind %d, %d bytes: %w", kind, n, errFrame)
	}
	return kind, f.buf, nil
}

// fill reads n bytes into f.buf, taking memory as they arrive.
func (f *frameReader) fill(n int) error {
	if cap(f.buf) > 4*readChunk && n < readChunk {
		f.buf = nil // do not keep the memory of one big value
	}
	f.buf = f.buf[:0]
	for len(f.buf) < n {
		at, piece := len(f.buf), min(n-len(f.buf), readChunk)
		if cap(f.buf)-at < piece {
			f.buf = append(make([]byte, 0, min(n, max(2*cap(f.buf), at+piece))), f.buf...)
		}
		f.buf = f.buf[:at+piece]
		if _, err := io.ReadFull(f.r, f.buf[at:]); err != nil {
			return err
		}
		if f.progress != nil {
			f.progress()
		}
	}
	return nil
}

// parseCount decodes the payload of a frame that is one number.
func parseCount(payload []byte) (uint64, error) {
	if len(payload) != 8 {
		return 0, fmt.Errorf("%d bytes for a number: %w", len(payload), errFrame)
	}
	return binary.LittleEndian.Uint64(payload), nil
}

// wireVersion is the version of the protocol. Nodes with different versions refuse each
// other.
const wireVersion = 1

// begin is the payload of the first frame. It names the attempt that this connection
// serves.
type begin struct {
	Version    int              `json:"version"`
	Job        string           `json:"job"`
	Attempt    uint64           `json:"attempt"`
	SourceTerm uint64           `json:"sourceTerm"`
	TargetTerm uint64           `json:"targetTerm"`
	Source     topology.ShardID `json:"source"`
	Target     topology.ShardID `json:"target"`
	Index      uint64           `json:"index"`               // of the source's View; the target waits until its own is as new
	Keys       int64            `json:"keys"`                // about how many keys will be sent
	Databases  int              `json:"databases,omitempty"` // the first ones, which have all keys of the slots
	// Bytes is about how much memory the keys take.
	Bytes int64 `json:"bytes,omitempty"`
	// Persist: the source sends frameCopied and waits for framePersisted. Since protocol version 2.
	Persist bool `json:"persist,omitempty"`
}

func (b *begin) tag() Tag { return Tag{b.Job, b.Attempt, b.SourceTerm, b.TargetTerm} }

func parseBegin(payload []byte) (b begin, err error) {
	if len(payload) > 4096 {
		return b, fmt.Errorf("begin of %d bytes: %w", len(payload), errFrame)
	}
	if err := json.Unmarshal(payload, &b); err != nil {
		return b, fmt.Errorf("begin: %w: %w", err, errFrame)
	}
	if b.Version != wireVersion {
		return b, fmt.Errorf("version %d, this is %d: %w", b.Version, wireVersion, errFrame)
	}
	return b, nil
}
