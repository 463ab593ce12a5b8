package aof

import (
	"errors"
)

// errStream is returned if the log contains something else than requests. That is a bug.
var errStream = errors.New("aof: the effect log holds no requests")

// requestKind says how the writer handles a request of the log.
type requestKind uint8

const (
	kindUnknown requestKind = iota // the name is not complete yet
	kindEffect                     // any other request; written as it is
	kindSelect
	kindMulti
	kindExec
	kindPing // carries the identity; not written
	kindSkip // not written
)

// requestKinds are the requests that are not effects: those that the log inserts, and those
// that only replicas need.
var requestKinds = map[string]requestKind{
	"select": kindSelect, "multi": kindMulti, "exec": kindExec, "ping": kindPing,
	"replconf": kindSkip, "publish": kindSkip, "spublish": kindSkip,
}

// maxKindName is the length of the longest name in requestKinds.
const maxKindName = 8

// requestSplitter finds the end and the name of each request in a stream that arrives in
// parts of any size. It reads each header byte once and skips the bodies.
//
//	start --'*'--> count --'$'--> length --> body --> (length again) --> start
type requestSplitter struct {
	phase splitPhase
	num   int64
	args  int64 // remaining arguments, with the current one
	body  int64 // remaining bytes of the current body, with its line end
	first bool  // the current argument is the name
	name  [maxKindName]byte
	named int // length of name
	kind  requestKind
}

type splitPhase uint8

const (
	splitStart splitPhase = iota
	splitCount
	splitDollar
	splitLength
	splitBody
)

// inRequest reports whether a request is incomplete.
func (s *requestSplitter) inRequest() bool { return s.phase != splitStart }

// next reads up to n bytes of one request from b. whole is true if they complete it. s.kind
// is set as soon as the name is complete.
func (s *requestSplitter) next(b []byte) (n int, whole bool, err error) {
	for n < len(b) {
		c := b[n]
		switch s.phase {
		case splitStart:
			if c != '*' {
				if c == '\r' || c == '\n' { // an empty line is an empty request
					s.kind = kindSkip
					return n + 1, true, nil
				}
				return n, false, errStream
			}
			s.phase, s.num, s.kind = splitCount, 0, kindUnknown
			n++
		case splitCount, splitLength:
			n++
			switch {
			case c >= '0' && c <= '9':
				s.num = s.num*10 + int64(c-'0')
				if s.num > 1<<40 {
					return n, false, errStream
				}
			case c == '\r':
			case c != '\n':
				return n, false, errStream
			case s.phase == splitCount:
				if s.num == 0 {
					s.phase, s.kind = splitStart, kindSkip
					return n, true, nil
				}
				s.args, s.first, s.phase = s.num, true, splitDollar
			default:
				s.body, s.phase, s.named = s.num+2, splitBody, 0
				if s.first && s.num > maxKindName {
					s.kind = kindEffect
				}
			}
		case splitDollar:
			if c != '$' {
				return n, false, errStream
			}
			s.phase, s.num = splitLength, 0
			n++
		case splitBody:
			k := min(s.body, int64(len(b)-n))
			if s.first && s.kind == kindUnknown {
				s.named += copy(s.name[s.named:], b[n:n+int(k)])
			}
			s.body -= k
			n += int(k)
			if s.body > 0 {
				return n, false, nil
			}
			if s.first && s.kind == kindUnknown {
				s.kind = kindOf(s.name[:min(s.num, int64(s.named))])
			}
			s.first = false
			if s.args--; s.args == 0 {
				s.phase = splitStart
				return n, true, nil
			}
			s.phase = splitDollar
		}
	}
	return n, false, nil
}

func kindOf(name []byte) requestKind {
	var lower [maxKindName]byte
	if len(name) > len(lower) {
		return kindEffect
	}
	for i, c := range name {
		lower[i] = c | 0x20 // the names of requestKinds have only letters
	}
	if v, ok := requestKinds[string(lower[:len(name)])]; ok {
		return v
	}
	return kindEffect
}
