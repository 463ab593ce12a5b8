package replication

import (
	"bufio"
	"context"
	"io"
	"net"
	"testing"
	"time"
)

// TestStreamOutlivesDeadline: the write deadline of +CONTINUE or of the data set does not end the
// stream.
func TestStreamOutlivesDeadline(t *testing.T) {
	t.Run("plain", func(t *testing.T) { streamOutlivesDeadline(t, func(c net.Conn) net.Conn { return c }) })
	t.Run("secure", func(t *testing.T) { streamOutlivesDeadline(t, func(c net.Conn) net.Conn { return &halfFull{Conn: c} }) })
}

// halfFull is a secureConn whose socket takes only a part of every second write at once.
type halfFull struct {
	net.Conn
	writes int
	unsent []byte
}

func (h *halfFull) TryWrite(b []byte) (int, error) {
	h.writes++
	now := len(b) - h.writes%2
	h.unsent = append(h.unsent, b[now:]...)
	_, err := h.Conn.Write(b[:now])
	return len(b), err
}

func (h *halfFull) Unsent() bool { return len(h.unsent) > 0 }

func (h *halfFull) Write(b []byte) (int, error) {
	if _, err := h.Conn.Write(h.unsent); err != nil {
		return 0, err
	}
	h.unsent = nil
	return h.Conn.Write(b)
}

func streamOutlivesDeadline(t *testing.T, wrap func(net.Conn) net.Conn) {
	const timeout = 300 * time.Millisecond // a busy machine must get from a deadline to its write
	replica, conn := socketPair(t)

	n := startNode(t, nodeOptions{settings: Settings{Timeout: timeout}})
	r, log := n.rep, n.log
	log.KeepActive(true)
	reader, err := log.NewReader(log.Offset(), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	rc := &replicaConn{r: r, conn: wrap(conn), reader: reader}
	if err := rc.write([]byte("+CONTINUE\r\n")); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() {
		ended <- newStreamWriter(rc).run(ctx)
		_ = conn.Close() // now the replica reads to the end
	}()

	in := bufio.NewReader(replica)
	if _, err := in.ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	for began := time.Now(); time.Since(began) < 2*timeout; {
		from := log.Offset()
		end := log.AppendEntry(0, 0, []byte("DEL"), []byte("k"))
		r.Deliver()
		if _, err := io.CopyN(io.Discard, in, end-from); err != nil {
			t.Fatalf("the stream has ended after %v: %v, %v", time.Since(began), err, <-ended)
		}
	}
	cancel()
	<-ended
}
