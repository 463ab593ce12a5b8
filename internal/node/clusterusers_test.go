package node

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/topology"
)

// awaitEnd waits until the node closes a connection.
func awaitEnd(t *testing.T, c interface {
	TryDo(args ...string) (string, error)
}) {
	t.Helper()
	for {
		if _, err := c.TryDo("PING"); err != nil {
			return // TryDo has a deadline
		}
	}
}

// A change of users on one node holds on all nodes when it is answered, for open connections, too.
func TestUsersOfCluster(t *testing.T) {
	p, r := shard(t, "--user", "old on nopass +ping")
	r.is("OK", "ACL", "SETUSER", "ann", "on", ">pw", "+ping", "~a*")
	ann := p.dial()
	defer ann.Close()
	if got := ann.Do("AUTH", "ann", "pw"); got != "OK" {
		t.Fatal(got)
	}
	// Two operators change one user at once: both changes hold.
	var both sync.WaitGroup
	for i, s := range []*served{p, r} {
		both.Go(func() {
			for _, command := range [][]string{{"+get", "+set", "+del"}, {"+incr", "+append", "+strlen"}}[i] {
				if got := s.do("ACL", "SETUSER", "ann", command); got != "OK" {
					t.Errorf("%s: %s", command, got)
				}
			}
		})
	}
	both.Wait()
	for _, command := range []string{"get", "set", "del", "incr", "append", "strlen"} {
		if !strings.Contains(p.do("ACL", "GETUSER", "ann"), "+"+command) {
			t.Errorf("%s is lost", command)
		}
	}
	if a, b := p.do("ACL", "LIST"), r.do("ACL", "LIST"); a != b || strings.Contains(a, "pw") {
		t.Errorf("the nodes have\n%s\nand\n%s", a, b)
	}
	if got := p.do("ACL", "SETUSER", "ann", "+nosuch"); got != "-ERR Error in ACL SETUSER modifier '+nosuch': Unknown command or category name in ACL" {
		t.Error(got)
	}
	if got := r.do("ACL", "SETUSER", strings.Repeat("u", 70_000)); got != "-ERR a cluster can have 4096 users with 512 KiB of names and rules, and 64 KiB for each user" {
		t.Error(got)
	}
	r.is("OK", "ACL", "SETUSER", "ann", "-ping")
	if got := ann.Do("PING"); !strings.HasPrefix(got, "-NOPERM") {
		t.Errorf("ann still may: %s", got)
	}
	// Users that delete themselves get the reply. On the other node their connections end.
	r.is("OK", "ACL", "SETUSER", "ann", "+acl|deluser")
	self := r.dial()
	defer self.Close()
	self.Do("AUTH", "ann", "pw")
	if got := self.Do("ACL", "DELUSER", "ann", "nobody"); got != "1" {
		t.Error(got)
	}
	awaitEnd(t, self)
	awaitEnd(t, ann)
	r.end()
	p.end()
}

// The password that one node sets is that of all, and no change of users parts a replica from its
// primary. A node that comes back has the cluster's users from its first connection on.
func TestPasswordOfCluster(t *testing.T) {
	p, r := shard(t)
	r.is("OK", "CONFIG", "SET", "requirepass", "one")
	p.awaitReply("PING", "-NOAUTH")
	login := func(s *served, password string) func(words ...string) string {
		c := s.dial()
		t.Cleanup(func() { _ = c.Close() })
		if got := c.Do("AUTH", password); got != "OK" {
			t.Fatalf("AUTH %s: %s", password, got)
		}
		return c.Do
	}
	do := login(p, "one")
	if got := do("CONFIG", "SET", "requirepass", "two"); got != "OK" {
		t.Fatal(got)
	}
	if got := do("CLIENT", "KILL", "TYPE", "replica"); got != "1" {
		t.Errorf("killed %s links", got)
	}
	do("SET", "k", "new")
	if got := do("WAIT", "1", "10000"); got != "1" {
		t.Error("the replica does not come back")
	}
	if got := login(r, "two")("CONFIG", "GET", "requirepass"); got != "requirepass\n" {
		t.Errorf("the replica shows %q, which is no password any more", got)
	}
	r.end()
	r = r.memberAgain()
	if got, err := r.ask("PING"); err != nil || !strings.HasPrefix(got, "-NOAUTH") {
		t.Errorf("%q, %v", got, err)
	}
	// No voter is left: nothing changes, and the node goes on with what it has.
	do = login(r, "two")
	if got := login(p, "two")("CONFIG", "SET", "shutdown-timeout", "0"); got != "OK" { // so it keeps its vote
		t.Fatal(got)
	}
	p.end()
	if got := do("ACL", "SETUSER", "x", "on"); !strings.HasPrefix(got, "-ERR nothing was changed") {
		t.Error(got)
	}
	if got := do("CONFIG", "SET", "requirepass", "three"); !strings.HasPrefix(got, "-ERR CONFIG SET failed - nothing was changed") {
		t.Error(got)
	}
	if got := do("ACL", "USERS"); got != "default" {
		t.Error(got)
	}
	login(r, "two")
	p = p.memberAgain() // from raft's own files
	if got, err := p.ask("PING"); err != nil || !strings.HasPrefix(got, "-NOAUTH") {
		t.Errorf("%q, %v", got, err)
	}
	r.end()
	p.end()
}

// A node that joins gets the users of the cluster, and keeps them when it leaves. One with acl-scope
// node has its own.
func TestUsersOfJoiner(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users.acl")
	if err := os.WriteFile(file, []byte("user mine on nopass +ping\nuser default on #"+strings.Repeat("0", 64)+" +@all ~* &*\nuser both on nopass +ping\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	first := serveMember(t, disk.OS{}, t.TempDir(), "--user", "both on nopass +@all ~*").up()
	first.awaitReply("CLUSTER ADDSLOTSRANGE 0 16383", "+OK")
	joiner := serveMember(t, disk.OS{}, t.TempDir(), "--aclfile", file)
	own := serveMember(t, disk.OS{}, t.TempDir(), "--acl-scope", "node", "--user", "mine on nopass +ping").up()
	for _, s := range []*served{joiner, own} {
		first.is("OK", "CLUSTER", "MEET", "127.0.0.1", strconv.Itoa(s.port))
	}
	joiner.awaitReply("ACL USERS", "*2")
	joiner.awaitLog("users of this node are replaced", "both", "default", "mine")
	joiner.is(first.do("ACL", "LIST"), "ACL", "LIST")
	own.awaitReply("CLUSTER COUNTKEYSINSLOT 0", ":0")
	own.awaitIs("default\nmine", "ACL", "USERS")
	own.is("OK", "ACL", "SETUSER", "alone", "on")
	first.is("both\ndefault", "ACL", "USERS")

	joiner.is("OK", "ACL", "SAVE")
	if text, err := os.ReadFile(file); err != nil || strings.Contains(string(text), "mine") {
		t.Errorf("%s, %v", text, err)
	}
	if err := os.WriteFile(file, []byte("user loaded on\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	joiner.is("OK", "ACL", "LOAD")
	first.is("default\nloaded", "ACL", "USERS")

	joiner.is("OK", "CLUSTER", "RESET")
	joiner.is("OK", "ACL", "SETUSER", "later", "on")
	joiner.is("default\nlater\nloaded", "ACL", "USERS")
	first.is("default\nloaded", "ACL", "USERS")
	own.end()
	joiner.end()
	first.end()
}

// A node whose configuration demands a password stays closed in a cluster without one.
func TestPasswordOfJoiner(t *testing.T) {
	first := serveMember(t, disk.OS{}, t.TempDir()).up()
	first.awaitReply("CLUSTER ADDSLOTSRANGE 0 16383", "+OK")
	joiner := serveMember(t, disk.OS{}, t.TempDir(), "--requirepass", "pw")
	first.is("OK", "CLUSTER", "MEET", "127.0.0.1", strconv.Itoa(joiner.port))
	joiner.awaitLog("the cluster needs no password, but requirepass is set")
	joiner.awaitReply("PING", "-NOAUTH")
	first.is("OK", "CONFIG", "SET", "requirepass", "all")
	first.awaitReply("PING", "-NOAUTH")
	joiner.is("OK", "AUTH", "all")
	if got := joiner.do("AUTH", "pw"); !strings.HasPrefix(got, "-WRONGPASS") {
		t.Error(got)
	}
	joiner.end()
	first.end()
}

// A cluster without users, as older versions form it, takes those of the node on which one is changed.
func TestFirstUsersOfCluster(t *testing.T) {
	first := serveMember(t, disk.OS{}, t.TempDir(), "--acl-scope", "node").up()
	first.awaitReply("CLUSTER ADDSLOTSRANGE 0 16383", "+OK")
	a := serveMember(t, disk.OS{}, t.TempDir(), "--user", "a on nopass +ping")
	b := serveMember(t, disk.OS{}, t.TempDir(), "--user", "b on nopass +ping")
	for _, s := range []*served{a, b} {
		first.is("OK", "CLUSTER", "MEET", "127.0.0.1", strconv.Itoa(s.port))
		s.awaitView("the cluster", func(v *topology.View) bool { return v.Formed() && !v.HasUsers() })
		if got := s.do("ACL", "USERS"); got == "default" {
			t.Error("it has lost its users")
		}
	}
	a.is("OK", "ACL", "SETUSER", "new", "on")
	b.is("a\ndefault\nnew", "ACL", "USERS")
	b.awaitLog("users of this node are replaced", `["b"]`)
	first.is("default", "ACL", "USERS")
	for _, s := range []*served{b, a, first} {
		s.end()
	}
}
