package server

import (
	"github.com/redwingdb/redwing/internal/engine/bulk"
	"github.com/redwingdb/redwing/internal/resp"
)

// Sizes of the read buffer.
const (
	firstRead = 4 << 10 // of a new connection
	usualRead = 16 << 10
	// keepRead is the largest buffer kept once it is empty.
	keepRead = 64 << 10
	// blockedRead bounds what is read ahead while the session waits.
	blockedRead = 64 << 10
)

// input is the read buffer. buf[r:w] are bytes that no command has used. The bytes of a command
// that waits are never moved, since its arguments point to them.
type input struct {
	buf      []byte
	r, w     int
	parser   resp.Parser
	pipeline pipeline
	ended    bool // the client will send no more
}

// space returns room after the unread bytes. need is the known length of the current request,
// 0: unknown. If pinned is set the bytes are not moved, since arguments in use point to them.
func (in *input) space(need int, pinned bool) []byte {
	if in.w == len(in.buf) && in.w > 0 && in.w < usualRead {
		return in.grow(usualRead) // a full read: the client pipelines
	}
	if in.r == in.w && !pinned {
		in.r, in.w = 0, 0
		if cap(in.buf) > keepRead {
			in.buf = nil
			in.pipeline.forget()
		}
	}
	free := len(in.buf) - in.w
	unread := in.w - in.r
	if free >= 1024 && free >= min(need-unread, usualRead) {
		return in.buf[in.w:]
	}
	// Move to the front if that frees half the buffer, else double it. Each byte is moved a
	// bounded number of times, however it arrives.
	if !pinned && unread <= len(in.buf)/2 && len(in.buf)-unread >= 1024 {
		in.w = bulk.Copy(in.buf, in.buf[in.r:in.w])
		in.r = 0
		if len(in.buf)-in.w >= min(need-unread, usualRead) {
			return in.buf[in.w:]
		}
	}
	size := max(firstRead, 2*unread)
	if need > 0 {
		// Room grows as the bytes arrive, up to the announced length. With many short arguments
		// that length is only a minimum.
		size = max(min(need+firstRead, max(usualRead, 4*unread)), unread+unread/4)
	}
	return in.grow(size)
}

// grow moves the unread bytes to a new buffer, and returns the room after them.
func (in *input) grow(size int) []byte {
	grown := make([]byte, size)
	in.w = bulk.Copy(grown, in.buf[in.r:in.w])
	in.r = 0
	in.buf = grown
	return in.buf[in.w:]
}
