package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/acl"
	"github.com/redwingdb/redwing/internal/failover/consensus"
	"github.com/redwingdb/redwing/internal/topology"
)

// clusterUsers gives this node the users of its cluster. They are in the View, so a node has them from
// its start, and when it joins. A change is computed from the users of the log, not from those of
// this node, and applies to the connections of every node as soon as that has applied the entry.
//
//	ACL SETUSER --UpdateUsers--> topology log --> View --follow--> acl.Users
//
// A node without a cluster, and one with acl-scope node, changes its own users.
type clusterUsers struct {
	c  *Cluster
	mu struct {
		sync.Mutex // held while the node's users change; no lock of consensus' publisher is taken under it
		seen       usersSeen
	}
}

// usersSeen is from what the users of this node were made.
type usersSeen struct {
	cluster  string // "": they are the node's own
	users    []topology.User
	linkKey  string
	password string // requirepass
}

// usersSlack is added to cluster-node-timeout, the time for which a change of users is retried.
const usersSlack = time.Second

func (u *clusterUsers) shared() bool { return u.c.o.Config.ACLScope.Get() == "cluster" }

// first returns the users of this node, for a cluster that it forms. The node belongs to that cluster
// already, so UpdateUsers does not change them any more.
func (u *clusterUsers) first() []topology.User {
	if !u.shared() {
		return nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	set := u.c.data.Users.Set()
	var out []topology.User
	for _, name := range set.Names() {
		out = append(out, topology.User{Name: topology.Text(name), Rules: rulesOf(set, name)})
	}
	return out
}

// rulesOf returns the rules of a user as the View has them, or "" if there is none.
func rulesOf(set *acl.UserSet, name string) topology.Text {
	user := set.Get(name)
	if user == nil {
		return ""
	}
	return topology.Text(strings.Join(user.Rules(), " "))
}

// build returns the users of the View. One whose rules this version does not know is off.
func (u *clusterUsers) build(v *topology.View) *acl.UserSet {
	users := u.c.data.Users
	lines := make([]acl.Line, len(v.Users))
	for i := range v.Users {
		lines[i] = acl.Line{Where: "topology log", Words: append([]string{string(v.Users[i].Name)}, strings.Split(string(v.Users[i].Rules), " ")...)}
	}
	set, err := users.Build(lines)
	if err == nil {
		return set
	}
	for i := range lines {
		if _, err := users.Build(lines[i : i+1]); err != nil {
			u.c.log.Error("user is off on this node, since its rules are not known here", zap.String("user", lines[i].Words[0]), zap.Error(err))
			lines[i].Words = []string{lines[i].Words[0], "off"}
		}
	}
	if set, err = users.Build(lines); err != nil {
		panic(err) // a bug: every line was tried
	}
	return set
}

// follow gives this node the users of its View. A node that leaves its cluster keeps those it has.
// follow is called after each change of the View, and does not block.
func (u *clusterUsers) follow() {
	u.mu.Lock()
	defer u.mu.Unlock()
	v, cfg, users, was := u.c.consensus.View(), u.c.o.Config, u.c.data.Users, u.mu.seen
	now := usersSeen{linkKey: v.LinkKey, password: cfg.RequirePass.Get()}
	if now.linkKey != was.linkKey {
		users.SetReplicaKey(now.linkKey)
	}
	if u.shared() && v.HasUsers() {
		now.cluster, now.users = v.ClusterID, v.Users
	}
	u.mu.seen = now
	if now.cluster == "" || now.cluster == was.cluster && now.password == was.password && slices.Equal(now.users, was.users) {
		return
	}
	set := u.build(v)
	switch first := set.Get(acl.DefaultUser); {
	case now.password == "" || first.HasPassword(now.password):
	case now.cluster == was.cluster && now.password == was.password && *v.User(acl.DefaultUser) != *defaultOf(was.users):
		// The cluster has changed the password, or removed it.
		cfg.ForgetPassword()
		users.SetFirstPassword("")
		u.mu.seen.password = ""
	case !first.NeedsPassword():
		u.c.log.Warn("the cluster needs no password, but requirepass is set: clients of this node need it. " +
			"CONFIG SET requirepass sets or removes the password of all nodes")
		set = users.WithPassword(set, now.password)
	}
	if now.cluster != was.cluster {
		u.tellReplaced(users.Set(), set)
	}
	if lost := users.Replace(set); len(lost) > 0 {
		u.c.spawn(func(context.Context) { u.c.data.Server.DropRevoked(lost, nil) })
	}
}

func defaultOf(users []topology.User) *topology.User {
	return (&topology.View{Users: users}).User(acl.DefaultUser)
}

// tellReplaced logs which users of this node have got other rules from the cluster, or are gone.
func (u *clusterUsers) tellReplaced(old, next *acl.UserSet) {
	var names []string
	for _, name := range old.Names() {
		if rulesOf(old, name) != rulesOf(next, name) {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		u.c.log.Warn("users of this node are replaced by those of the cluster", zap.Strings("users", names))
	}
}

// errUserLimits is what a client reads that exceeds a limit for the users of a cluster.
var errUserLimits = fmt.Errorf("a cluster can have %d users with %d KiB of names and rules, and %d KiB for each user",
	topology.MaxUsers, topology.MaxUsersBytes>>10, topology.MaxUserBytes>>10)

// UpdateUsers replaces the users by what f makes of them: those of the whole cluster, if this node
// shares them. It returns when this node, and all others that answer soon, have the new ones. f may be
// called several times, with the newest users. lost is as in acl.Users.Update.
func (c *Cluster) UpdateUsers(f func(now *acl.UserSet) (*acl.UserSet, error)) (lost []*acl.Account, err error) {
	u := &c.users
	u.mu.Lock()
	if !u.shared() || !c.consensus.Formed() {
		defer u.mu.Unlock()
		return c.data.Users.Update(f)
	}
	u.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), c.nodeTimeout()+usersSlack)
	defer cancel()
	for {
		v, err := c.consensus.Fresh(ctx)
		if err != nil {
			return nil, fmt.Errorf("nothing was changed, since no majority of the cluster's voters answers: %w", err)
		}
		e, err := u.entry(v, f)
		if err != nil || len(e.Changes) == 0 {
			return nil, err
		}
		index, err := c.consensus.Propose(ctx, e)
		switch {
		case err == nil:
			c.consensus.Settle(ctx, index)
			return nil, nil
		case errors.Is(err, topology.ErrStaleUser): // another change came first
		case errors.Is(err, topology.ErrTooManyUsers):
			return nil, errUserLimits
		case topology.IsRefusal(err):
			return nil, err
		default:
			return nil, fmt.Errorf("the change was not confirmed in time and may still happen: %w", err)
		}
	}
}

// entry returns the entry that makes of the users of v what f says.
func (u *clusterUsers) entry(v *topology.View, f func(*acl.UserSet) (*acl.UserSet, error)) (e topology.ChangeUsers, err error) {
	now := u.c.data.Users.Set()
	if v.HasUsers() {
		now = u.build(v)
	}
	next, err := f(now)
	if err != nil {
		return e, err
	}
	names := append(now.Names(), next.Names()...)
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		change := topology.UserChange{Name: topology.Text(name), Rules: rulesOf(next, name)}
		switch old := v.User(name); {
		case old != nil && change.Rules == rulesOf(now, name), old == nil && change.Rules == "":
			continue
		case old != nil:
			change.Base = old.Changed
		}
		e.Changes = append(e.Changes, change)
	}
	e.Header = header()
	if !v.HasUsers() {
		e.LinkKey = consensus.NewLinkKey()
	}
	return e, nil
}

// SetPassword sets the password of the default user; "": it needs none (CONFIG SET requirepass).
func (c *Cluster) SetPassword(password string) error {
	lost, err := c.UpdateUsers(func(now *acl.UserSet) (*acl.UserSet, error) { return c.data.Users.WithPassword(now, password), nil })
	if err != nil {
		return err
	}
	c.users.follow() // also if only requirepass of this node was another one
	c.data.Server.DropRevoked(lost, nil)
	return nil
}

// LinkKey returns the password of acl.ReplicaUser on the nodes of this cluster, "" if there is none.
func (c *Cluster) LinkKey() string { return c.consensus.View().LinkKey }
