package replication

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

// A link that drains gets what has arrived, even if its deadline has passed before it could read.
func TestDrainOnBusyMachine(t *testing.T) {
	primary, conn := socketPair(t)
	if _, err := io.WriteString(primary, "write"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "it has arrived", func() bool { return hasInput(conn) })

	l := &link{r: startNode(t, nodeOptions{}).rep}
	l.drainPause.Store(int64(-time.Second))
	got, err := io.ReadAll(&timedReader{l: l, conn: conn, timeout: time.Minute})
	if string(got) != "write" || !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("%q, %v", got, err)
	}
}

// socketPair returns both ends of a TCP connection. They are closed when the test ends.
func socketPair(t *testing.T) (dialed, accepted net.Conn) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if dialed, err = net.Dial("tcp", ln.Addr().String()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dialed.Close() })
	if accepted, err = ln.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { accepted.Close() })
	return dialed, accepted
}
