package nemesis

import (
	"fmt"
	"strings"

	"github.com/redwingdb/redwing/internal/slots"
)

// The keyspace of the tester. Each tag is one slot, with a key of every kind in every database, and
// cacheKeys keys that may be evicted.
const (
	tags       = 24
	databases  = 2
	cacheKeys  = 12
	cacheBytes = 8 << 10
	// tagSlots is the size of the block of slots that contains the slot of a tag.
	tagSlots = slots.Count / tags
)

// element is a number that is written once. Whatever its type, a key is a set of elements, so one
// oracle judges all types.
type element int64

// kind is the type of a key and its use.
type kind uint8

const (
	kindString kind = iota
	kindList
	kindSet
	kindZSet
	kindHash
	kindStream
	kindQueue // a list for blocking pops
	kindCache // one element and padding, with a distant expiry; clients only read it
)

var kindNames = [...]string{"string", "list", "set", "zset", "hash", "stream", "queue", "cache"}

type key struct {
	tag, db int
	kind    kind
	n       int // of a cache key
}

// hashTags has a hash tag in each block of tagSlots slots.
var hashTags = func() (out [tags]string) {
	for n, found := 0, 0; found < tags; n++ {
		name := fmt.Sprintf("{%d}", n)
		if tag := int(slots.Of([]byte(name))) / tagSlots; tag < tags && out[tag] == "" {
			out[tag] = name
			found++
		}
	}
	return out
}()

func slotOf(tag int) slots.Slot { return slots.Of([]byte(hashTags[tag])) }

// keysOf returns the keys of a tag that the oracle judges.
func keysOf(tag int) (out []key) {
	for db := range databases {
		for k := range kindCache {
			out = append(out, key{tag: tag, db: db, kind: k})
		}
	}
	for n := range cacheKeys {
		out = append(out, key{tag: tag, kind: kindCache, n: n})
	}
	return out
}

func (k key) name() string { return fmt.Sprintf("%s%s%d", hashTags[k.tag], kindNames[k.kind], k.n) }

func (k key) String() string {
	return fmt.Sprintf("%s (db %d, slot %d)", k.name(), k.db, slotOf(k.tag))
}

func (k key) add(e element) command {
	switch k.kind {
	case kindString:
		return cmd("APPEND", k.name(), fmt.Sprint(e, " "))
	case kindSet:
		return cmd("SADD", k.name(), e)
	case kindZSet:
		return cmd("ZADD", k.name(), e%7, e)
	case kindHash:
		return cmd("HSET", k.name(), e, "v")
	case kindStream:
		return cmd("XADD", k.name(), "*", "e", e)
	case kindCache:
		return cmd("SET", k.name(), fmt.Sprint(e, " ", strings.Repeat("x", cacheBytes)), "EX", 1_000_000)
	}
	return cmd("RPUSH", k.name(), e)
}

// remove returns nil if the kind has no command that removes an element by its value.
func (k key) remove(e element) command {
	switch k.kind {
	case kindList:
		return cmd("LREM", k.name(), 0, e)
	case kindSet:
		return cmd("SREM", k.name(), e)
	case kindZSet:
		return cmd("ZREM", k.name(), e)
	case kindHash:
		return cmd("HDEL", k.name(), e)
	}
	return nil
}

// read returns the command whose reply elementsOf parses.
func (k key) read() command {
	switch k.kind {
	case kindString:
		return cmd("GET", k.name())
	case kindSet:
		return cmd("SMEMBERS", k.name())
	case kindZSet:
		return cmd("ZRANGE", k.name(), 0, -1)
	case kindHash:
		return cmd("HKEYS", k.name())
	case kindStream:
		return cmd("XRANGE", k.name(), "-", "+")
	case kindCache:
		return cmd("GETRANGE", k.name(), 0, 20)
	}
	return cmd("LRANGE", k.name(), 0, -1)
}

// elementsOf returns the words of a reply that are numbers. Padding, names of fields and ids of
// stream entries are none.
func elementsOf(r reply) (out []element) {
	for word := range strings.FieldsSeq(r.Text) {
		if n := number(word); n > 0 {
			out = append(out, element(n))
		}
	}
	for _, item := range r.Items {
		out = append(out, elementsOf(item)...)
	}
	return out
}
