package stream

import (
	"math"
	"strconv"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/engine/stream"
	"github.com/redwingdb/redwing/internal/slots"
)

// Words of the requests that are propagated.
var (
	wordAcked          = []byte("ACKED")
	wordCreateConsumer = []byte("CREATECONSUMER")
	wordEntriesRead    = []byte("ENTRIESREAD")
	wordExact          = []byte("=")
	wordForce          = []byte("FORCE")
	wordJustID         = []byte("JUSTID")
	wordLastID         = []byte("LASTID")
	wordMaxLen         = []byte("MAXLEN")
	wordMinID          = []byte("MINID")
	wordRetryCount     = []byte("RETRYCOUNT")
	wordSetID          = []byte("SETID")
	wordTime           = []byte("TIME")
	wordXAck           = []byte("XACK")
	wordXClaim         = []byte("XCLAIM")
	wordXDel           = []byte("XDEL")
	wordXGroup         = []byte("XGROUP")
	wordXTrim          = []byte("XTRIM")
	wordZero           = []byte("0")
)

// verbatim propagates the request but does not count it as a change of the key for WATCH:
// Redis does not signal changes of consumer groups, nor XSETID.
func verbatim(c *command.Ctx, keyArg int) { c.Effect(c.Slot(keyArg), c.Args...) }

// claims propagates changes of the pending entries of a group as requests with the same
// result at any time (t_stream.c, streamPropagateXCLAIM).
type claims struct {
	c          *command.Ctx
	slot       slots.Slot
	key, group []byte
}

// claim propagates that id is pending with this delivery, and how far the group has read:
//
//	XCLAIM key group consumer 0 id TIME ms RETRYCOUNT n FORCE JUSTID LASTID id
//
// If the stream has no such entry, this removes the pending one.
func (p *claims) claim(g stream.Group, consumer []byte, id stream.ID, timeMillis int64, count uint64) {
	var idText, lastText [stream.IDText]byte
	var timeText, countText [20]byte
	p.c.Effect(p.slot, wordXClaim, p.key, p.group, consumer, wordZero, id.Append(idText[:0]),
		wordTime, appendInt(timeText[:0], timeMillis),
		wordRetryCount, strconv.AppendUint(countText[:0], count, 10),
		wordForce, wordJustID, wordLastID, g.Last().Append(lastText[:0]))
}

// oneMore counts a delivery. The count saturates, since RETRYCOUNT could not propagate a higher one.
func oneMore(count uint64) uint64 { return min(count, math.MaxInt64-1) + 1 }

// advance propagates how far the group has read:
//
//	XGROUP SETID key group id ENTRIESREAD n
func (p *claims) advance(g stream.Group) {
	var idText [stream.IDText]byte
	var readText [20]byte
	p.c.Effect(p.slot, wordXGroup, wordSetID, p.key, p.group, g.Last().Append(idText[:0]),
		wordEntriesRead, appendInt(readText[:0], g.Read()))
}

// created propagates a new consumer.
func (p *claims) created(consumer []byte) {
	p.c.Effect(p.slot, wordXGroup, wordCreateConsumer, p.key, p.group, consumer)
}

// maxIDs bounds the ids of one propagated request.
const maxIDs = 32

// onIDs propagates a request for ids of the stream: up to three words, then the ids. Many
// ids become several requests.
func onIDs(c *command.Ctx, ids []stream.ID, head ...[]byte) {
	var texts [maxIDs][stream.IDText]byte
	var args [3 + maxIDs][]byte
	n := copy(args[:], head)
	for len(ids) > 0 {
		part := ids[:min(len(ids), maxIDs)]
		for i, id := range part {
			args[n+i] = id.Append(texts[i][:0])
		}
		c.Effect(c.Slot(1), args[:n+len(part)]...)
		ids = ids[len(part):]
	}
}

// lostRefs are pending entries that groups have lost because their entries were deleted
// (DELREF). They are propagated as acknowledged, since servers without that option know
// XACK.
type lostRefs struct{ byGroup [][]stream.ID }

// newLostRefs returns where a deletion collects them and the callback that does so, both
// nil if it can have none.
func newLostRefs(r stream.References) (*lostRefs, stream.RefRemovedFunc) {
	if r != stream.DeleteReferences {
		return nil, nil
	}
	l := new(lostRefs)
	return l, l.add
}

func (l *lostRefs) add(group int, id stream.ID) {
	for len(l.byGroup) <= group {
		l.byGroup = append(l.byGroup, nil)
	}
	l.byGroup[group] = append(l.byGroup[group], id)
}

func (l *lostRefs) propagate(c *command.Ctx, s stream.Stream) {
	if l == nil {
		return
	}
	for i, ids := range l.byGroup {
		onIDs(c, ids, wordXAck, c.Args[1], s.GroupAt(i).Name())
	}
}

func appendInt(dst []byte, v int64) []byte { return strconv.AppendInt(dst, v, 10) }
