package nemesis

import (
	"bytes"
	"context"
	"io"
	"os"
	"time"
)

// moment is a point in the work of a node at which a fault may strike. Its value is the message by
// which the node logs it. A moment that does not come only delays the fault.
type moment string

const (
	atOnce     moment = ""
	committed  moment = "slots moved to this node"
	released   moment = "slots moved away"
	promoted   moment = "promoted"
	fullSync   moment = "full sync"
	resync     moment = "partial resync"
	loaded     moment = "loaded"
	lastSave   moment = "saving before exit"
	saving     moment = "background saving started"
	rewriting  moment = "background rewriting started"
	linkBroken moment = "link to primary ended"
	setChanged moment = "in-sync set"
)

// momentLimit is how long a step waits for its moment. A failover after silence fits into it.
const momentLimit = 2500 * time.Millisecond

// logMark has the size of the log of each node at some time.
type logMark []int64

func markLogs(nodes []*node) logMark {
	mark := make(logMark, len(nodes))
	for i, n := range nodes {
		if info, err := os.Stat(n.process.LogPath()); err == nil {
			mark[i] = info.Size()
		}
	}
	return mark
}

// awaitMoment returns the first node that logs a moment after mark, or nil after momentLimit.
func awaitMoment(nodes []*node, mark logMark, m moment) *node {
	ctx, cancel := context.WithTimeout(context.Background(), momentLimit)
	defer cancel()
	logs := make([]*os.File, len(nodes))
	for i, n := range nodes {
		f, err := os.Open(n.process.LogPath())
		if err != nil {
			return nil
		}
		defer f.Close()
		if _, err := f.Seek(mark[i], io.SeekStart); err != nil {
			return nil
		}
		logs[i] = f
	}
	buf := make([]byte, 64<<10)
	for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
		for i, f := range logs {
			if n, _ := f.Read(buf); bytes.Contains(buf[:n], []byte("\t"+m)) {
				return nodes[i]
			}
		}
	}
	return nil
}
