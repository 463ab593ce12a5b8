package replication

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/redwingdb/redwing/internal/persist/rdb"
	"github.com/redwingdb/redwing/internal/replication/psync"
)

// offering is a primary that sends a different data set in each full sync. After the last one it
// keeps the connection open.
type offering struct {
	ln net.Listener
	mu struct {
		sync.Mutex
		offers [][]byte // each with its header
		taken  int
	}
}

func (o *offering) port() int { return o.ln.Addr().(*net.TCPAddr).Port }

func (o *offering) taken() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.mu.taken
}

func (o *offering) next() []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.taken++
	return o.mu.offers[min(o.mu.taken, len(o.mu.offers))-1]
}

// serve answers OK to a replica until that asks for data.
func (o *offering) serve(c net.Conn) {
	defer c.Close()
	in := bufio.NewScanner(c)
	for in.Scan() {
		switch in.Text() {
		case "REPLCONF":
			_, _ = c.Write([]byte("+OK\r\n"))
		case "PSYNC":
			_, _ = fmt.Fprintf(c, "+FULLRESYNC %040d 0\r\n%s", 7, o.next())
			if o.taken() < len(o.mu.offers) {
				return
			}
		}
	}
}

func offer(t *testing.T, offers ...[]byte) *offering {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	o := &offering{ln: ln}
	o.mu.offers = offers
	t.Cleanup(func() { _ = ln.Close() })
	go func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			go o.serve(c)
		}
	}()
	return o
}

// A replica keeps its data until it has read the new data set completely. An RDB that is truncated,
// damaged, of a later version or no RDB at all costs it nothing.
func TestUnreadableDataReplaceNothing(t *testing.T) {
	t.Parallel()
	var b bytes.Buffer
	w := rdb.NewWriter(&b, rdb.WriterOptions{Checksum: true})
	for i := range 1000 {
		w.Key(rdb.Key{Key: fmt.Append(nil, "theirs", i), Idle: -1, Freq: -1})
		w.Bytes([]byte("v"))
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	good := b.Bytes()
	flipped := bytes.Clone(good)
	flipped[len(good)/2] ^= 1
	mark := strings.Repeat("m", psync.EndMarkerBytes)
	sized := func(b []byte) []byte { return append(fmt.Appendf(nil, "$%d\r\n", len(b)), b...) }
	marked := func(b []byte) []byte { return append(append([]byte("$EOF:"+mark+"\r\n"), b...), mark...) }
	var offers [][]byte
	for i, bad := range [][]byte{
		good[:len(good)-9], good[:len(good)/2], flipped, append(bytes.Clone(good), "more"...),
		[]byte("REDIS0099\xfe\x00" + string(good[11:])), []byte("VALKEY099" + string(good[9:])), []byte("*1\r\n$4\r\nPING\r\n"),
	} {
		if i%2 == 0 {
			offers = append(offers, sized(bad))
		} else {
			offers = append(offers, marked(bad))
		}
	}
	o := offer(t, append(offers, marked(good))...)
	r := startNode(t, nodeOptions{})
	r.do("SET", "mine", "1")
	r.rep.Follow(Target{Host: "127.0.0.1", Port: o.port()})
	for seen := 0; seen < len(offers); seen = o.taken() {
		if got := r.do("GET", "mine"); got != "1" && o.taken() < len(offers) {
			t.Fatalf("behind %d data sets: %q", o.taken(), got)
		}
	}
	eventually(t, "the link", r.rep.LinkUp)
	if got := r.state(); len(got) != 1000 {
		t.Errorf("%d keys", len(got))
	}
}

// A full disk ends the transfer at once. Otherwise the file would keep the rest of the space from
// others until the whole data set has arrived.
func TestFullDiskEndsTransfer(t *testing.T) {
	t.Parallel()
	r := startNode(t, nodeOptions{})
	f, err := os.Open(os.DevNull) // every write to it fails
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	l := &link{r: r.rep, ctx: t.Context()}
	r.rep.mu.Lock()
	r.rep.mu.upstream.link = l
	r.rep.mu.Unlock()
	defer func() {
		r.rep.mu.Lock()
		r.rep.mu.upstream.link = nil
		r.rep.mu.Unlock()
	}()
	var b bytes.Buffer
	w := rdb.NewWriter(&b, rdb.WriterOptions{})
	for i := range 20_000 {
		w.Key(rdb.Key{Key: fmt.Append(nil, "key", i), Idle: -1, Freq: -1})
		w.Bytes(bytes.Repeat([]byte("v"), 100))
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	size := b.Len()
	pc := &primaryConn{r: r.rep, l: l}
	if err := pc.spoolRDB(f, bufio.NewReader(&b)); !errors.Is(err, errSpool) {
		t.Errorf("%v, want %v", err, errSpool)
	}
	if b.Len() < size/2 {
		t.Errorf("%d of %d bytes were read", size-b.Len(), size)
	}
	if !r.rep.loadDirectly.Load() {
		t.Error("the next data set is to be kept on disk as well")
	}
}

// StopFullSync tells a replica that is being promoted whether a full sync has taken its data.
func TestStopFullSync(t *testing.T) {
	t.Parallel()
	p, whole, empty := startNode(t, nodeOptions{}), startNode(t, nodeOptions{}), startNode(t, nodeOptions{})
	whole.rep.Follow(p.target())
	eventually(t, "the link", whole.rep.LinkUp)
	if whole.rep.StopFullSync() {
		t.Error("a linked replica has dropped its data")
	}

	var b bytes.Buffer
	w := rdb.NewWriter(&b, rdb.WriterOptions{})
	w.Key(rdb.Key{Key: []byte("theirs"), Idle: -1, Freq: -1})
	w.Bytes([]byte("v"))
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	truncated := b.Bytes()[:b.Len()-9]
	o := offer(t, append(fmt.Appendf(nil, "$%d\r\n", len(truncated)), truncated...))
	empty.rep.Follow(Target{Host: "127.0.0.1", Port: o.port()})
	eventually(t, "the drop", func() bool { return empty.rep.Progress().FullSync })
	if !empty.rep.StopFullSync() {
		t.Error("a replica amid a full sync has its data")
	}
	empty.rep.Follow(p.target())
	eventually(t, "a new link", empty.rep.LinkUp)
}

// The keys of a full sync make a save due. They are no writes, which would raise the node's watermark.
func TestFullSyncIsNoWrite(t *testing.T) {
	t.Parallel()
	p, r := startNode(t, nodeOptions{}), startNode(t, nodeOptions{})
	p.do("SET", "k", "v")
	r.rep.Follow(p.target())
	eventually(t, "the link", r.rep.LinkUp)
	if ks := r.rep.o.Keyspace; ks.Changes() != 1 || ks.Writes() != 0 {
		t.Errorf("%d changes, %d writes", ks.Changes(), ks.Writes())
	}
}
