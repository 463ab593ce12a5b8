package server

import (
	"bytes"
	"encoding/binary"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
)

const (
	// pipelineMax is how many requests are parsed before the first of them runs.
	pipelineMax = engine.PrefetchMax
	// prefetchMin is the number of requests from which fetching their keys pays.
	prefetchMin = 4
	// keepArgs bounds the arguments whose memory is kept between rounds. Parsing stops well below it, so
	// that a pipeline of long requests allocates nothing either.
	keepArgs = 1024
)

// pipeline holds requests that are parsed and have not run. Several are parsed at a time, so
// that the memory behind their keys is fetched together. Their bytes stay in the input until
// each has run.
type pipeline struct {
	reqs [pipelineMax]parsed
	n, i int // reqs[i:n] are left
	args [][]byte
	keys [pipelineMax][]byte
	in   [pipelineMax]slots.Slot // the slots of keys
	sums [pipelineMax]uint64     // the hashes of keys, 0: unknown
	err  *resp.Error             // the protocol error that follows the requests
}

// parsed is a request and the bytes that it takes, empty lines after it included.
type parsed struct {
	args [][]byte
	n    int
	// slot is that of args[keyArg], and sum its hash, unless that is 0.
	slot   slots.Slot
	keyArg int
	sum    uint64
}

// next returns the next parsed request, or nil.
func (a *pipeline) next() *parsed {
	if a.i == a.n {
		return nil
	}
	a.i++
	return &a.reqs[a.i-1]
}

// forget drops what points to the read buffer, so that its memory can be freed. REQUIRES: no
// request is left.
func (a *pipeline) forget() {
	clear(a.args[:cap(a.args)])
	clear(a.keys[:])
}

// parse fills the pipeline, which is empty. It returns false if no request is complete.
func (s *Session) parse() (more bool) {
	a := &s.in.pipeline
	if a.err != nil {
		s.srv.stats.protocolErrors.Add(1)
		if a.err == resp.ErrTLS {
			s.srv.warnHandshake("TLS connection refused", s.peerText(), "this port is not tls-port")
		}
		s.srv.fail(&s.out.w, nil, a.err)
		s.end(draining)
		return false
	}
	if a.n, a.i = 0, 0; cap(a.args) > keepArgs {
		a.args = nil
	}
	a.args = a.args[:0]
	limit := pipelineMax
	if !s.client.authenticated {
		limit = 1 // the next request may have other limits
	}
	for at := s.in.r; a.n < limit && len(a.args) < keepArgs/4; {
		from := len(a.args)
		args, n, err := s.in.parser.AppendNext(a.args, s.in.buf[at:s.in.w])
		if err != nil {
			a.err = err
			return true
		}
		if n == 0 {
			break
		}
		at += n
		switch {
		case len(args) > from:
			a.args = args
			r := &a.reqs[a.n]
			r.args, r.n, r.keyArg, r.sum = args[from:len(args):len(args)], n, 0, 0
			a.n++
		case a.n > 0:
			a.reqs[a.n-1].n += n
		default:
			s.in.r = at
		}
	}
	switch {
	case a.n < prefetchMin:
	case a.oneCollection():
		s.prefetchElements()
	default:
		s.prefetchKeys()
	}
	return a.n > 0
}

// oneCollection reports whether all parsed requests have the same key, and arguments after it.
func (a *pipeline) oneCollection() bool {
	for i := range a.reqs[:a.n] {
		if args := a.reqs[i].args; len(args) < 3 || firstKey(args) != 1 || !bytes.Equal(args[1], a.reqs[0].args[1]) {
			return false
		}
	}
	return true
}

// prefetchElements fetches the memory behind an element of each parsed request. REQUIRES: oneCollection.
func (s *Session) prefetchElements() {
	a := &s.in.pipeline
	key := a.reqs[0].args[1]
	slot := slots.Of(key)
	for i := range a.reqs[:a.n] {
		r := &a.reqs[i]
		r.slot, r.keyArg, a.keys[i] = slot, 1, element(r.args)
	}
	s.srv.o.Keyspace.PrefetchElements(s.client.db, s.writes(), slot, key, a.keys[:a.n])
}

// element guesses which argument is a field or member. It follows the key, but in commands of sorted
// sets it is the last one.
func element(args [][]byte) []byte {
	if name := args[0]; len(name) > 0 && name[0]|0x20 == 'z' {
		return args[len(args)-1]
	}
	return args[2]
}

// prefetchKeys fetches the memory behind the first keys of the parsed requests.
func (s *Session) prefetchKeys() {
	a := &s.in.pipeline
	keys := 0
	for i := range a.reqs[:a.n] {
		r := &a.reqs[i]
		if i := firstKey(r.args); i != 0 {
			r.slot, r.keyArg = slots.Of(r.args[i]), i
			a.keys[keys], a.in[keys] = r.args[i], r.slot
			keys++
		}
	}
	s.srv.o.Keyspace.Prefetch(s.client.db, s.writes(), a.in[:keys], a.keys[:keys], &a.sums)
	keys = 0
	for i := range a.reqs[:a.n] {
		if r := &a.reqs[i]; r.keyArg != 0 {
			r.sum = a.sums[keys]
			keys++
		}
	}
}

// prefetchNextLock fetches the lock that the next parsed request will take, where other loops use it too.
func (s *Session) prefetchNextLock() {
	if a := &s.in.pipeline; s.srv.o.Loops > 1 && a.i < a.n && a.reqs[a.i].keyArg != 0 {
		s.srv.o.Keyspace.PrefetchLock(a.reqs[a.i].slot)
	}
}

// writes guesses whether the parsed requests write, by the last one that ran.
func (s *Session) writes() bool { return s.req.flags&command.Write != 0 }

// firstKey guesses which argument is the first key of a request, 0: none. It is the first argument
// of most commands, and the third of EVAL, EVALSHA and FCALL. A wrong guess costs little.
func firstKey(args [][]byte) int {
	if len(args) > 3 && len(args[0]) > 3 {
		switch binary.LittleEndian.Uint32(args[0]) | 0x20202020 {
		case 'e' | 'v'<<8 | 'a'<<16 | 'l'<<24, 'f' | 'c'<<8 | 'a'<<16 | 'l'<<24:
			return 3
		}
	}
	return min(len(args)-1, 1)
}
