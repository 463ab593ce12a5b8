package server

import (
	"slices"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// checkRoute finds out where the command runs. On arrival the session may have to wait for a
// newer View before a client is redirected. With the shards locked it checks again whether the
// command may run as it was routed, and for a blocked one whether it would be routed here.
func (s *Session) checkRoute(spec *command.Spec, args [][]byte, flags command.Flags, p phase) (verdict, *resp.Error) {
	switch p {
	case arriving:
		s.locate(spec)
		if s.client.redirects && s.srv.cluster == nil {
			return s.routeToPrimary(flags)
		}
		if s.srv.cluster == nil || len(s.req.slots) == 0 {
			return pass, nil
		}
		e := s.routeTo(flags)
		switch {
		case e != nil:
			return redirect, e
		case s.wait != ready:
			return postpone, nil
		}
		return pass, nil
	case locked:
		return s.recheck(flags)
	case unblocked:
		v := s.routeBlocked(spec, args)
		if v.Kind != Serve || v.Shard != nil && len(v.Shard.Open) > 0 || s.srv.cluster.Held(v.Slot).Parks(flags&command.Write != 0) {
			return postpone, nil
		}
	}
	return pass, nil
}

// routeToPrimary redirects a client that has asked for it (CLIENT CAPA REDIRECT) from a replica outside of a
// cluster to the primary. Source: Valkey 8, server.c, processCommand. This node only knows the port of the
// primary that it uses itself. So it does not redirect clients without TLS to a port for TLS, nor the other
// way round.
func (s *Session) routeToPrimary(flags command.Flags) (verdict, *resp.Error) {
	reads := flags&command.ReadOnly != 0 && !s.client.readOnly
	if flags&command.Write == 0 && !reads || !s.srv.isReplica() || s.secure != s.srv.o.Settings.ReplicationTLS.Load() {
		return pass, nil
	}
	return redirect, resp.NewError("REDIRECT " + s.srv.o.Replica.Primary())
}

// routeBlocked routes a blocked command by the current View. Another client's goroutine calls
// it: the session does not change what is read here while it is blocked.
func (s *Session) routeBlocked(spec *command.Spec, args [][]byte) Verdict {
	at := s.srv.currentView()
	var keys []KeySlot
	refs, _ := spec.AppendKeys(nil, args)
	for _, k := range refs {
		keys = append(keys, KeySlot{Arg: k.Arg, Slot: slots.Of(args[k.Arg])})
	}
	return Route(at, spec.Flags, keys, s.access(), Lease{clock.Mono(), s.srv.leaseUntil}, nil)
}

// rerouteQueued is recheck for a command of a transaction that runs off the event loop. Any time may
// have passed since EXEC was routed. The earlier commands have run, so this one cannot arrive again: it
// fails if its slot has left or is in motion. REQUIRES: its shards owned.
func (s *Session) rerouteQueued(q *queuedCommand) *resp.Error {
	cl := s.srv.cluster
	if cl == nil {
		return nil
	}
	writes := q.spec.Flags&(command.Write|command.RunsCommands) != 0
	if keys, _ := q.spec.AppendKeys(nil, q.args); len(keys) == 0 {
		if _, unattached := cl.Unattached(); writes && (unattached || cl.HeldAny() != slots.HoldNone) {
			return resp.ErrTryAgain
		}
		return nil
	}
	v := s.routeBlocked(q.spec, q.args)
	if v.Kind != Serve {
		return v.reply(cl.Endpoint, s.reach())
	}
	if hold := cl.Held(v.Slot); hold != slots.HoldThrottled && hold.Parks(writes) || v.Shard != nil && v.Shard.OpenSlotAt(v.Slot) != nil {
		return resp.ErrTryAgain
	}
	return nil
}

// routed is how the current command was routed.
type routed struct {
	at     *localView // nil: it has no keys
	shard  *topology.Shard
	leased bool // served as primary: the lease must be valid when it has run
	keyArg int  // the only key's argument, 0: none or several
	slot   slots.Slot
	open   bool // the slot is half-way moved: Route needs present, under the lock
}

// locate finds the keys of the current command and their slots.
func (s *Session) locate(spec *command.Spec) {
	s.req.route = routed{}
	s.req.slots, s.req.keys = s.req.slots[:0], s.req.keys[:0]
	if key := spec.SingleKey(); key != 0 && key < len(s.req.args) {
		s.req.route.keyArg = key
		if s.req.route.slot = s.req.slot; key != s.req.keyArg {
			s.req.route.slot = slots.Of(s.req.args[key])
		}
		if s.srv.cluster != nil {
			s.addKey(s.req.args[key], s.req.route.slot, s.client.db)
		}
		return
	}
	if s.srv.cluster == nil {
		return
	}
	if !spec.Has(command.RunsQueue) {
		s.addSlots(spec, s.req.args, s.client.db)
		return
	}
	db := s.client.db
	for i := range s.tx.cmds {
		q := &s.tx.cmds[i]
		if q.spec.Name == "select" {
			if n, ok := command.ParseInt(q.args[1]); ok && n >= 0 && n < int64(s.srv.o.Keyspace.Databases()) {
				db = int(n)
			}
		}
		s.addSlots(q.spec, q.args, db)
	}
}

func (s *Session) addSlots(spec *command.Spec, args [][]byte, db int) {
	// If the keys cannot be found the handler returns the error.
	s.req.keyRefs, _ = spec.AppendKeys(s.req.keyRefs[:0], args)
	for _, k := range s.req.keyRefs {
		s.addKey(args[k.Arg], slots.Of(args[k.Arg]), db) // a channel of a shard, too
	}
}

// addKey adds a key to those that Route decides by. Route knows it by its index in s.req.keys,
// since an EXEC has the keys of many requests.
func (s *Session) addKey(key []byte, slot slots.Slot, db int) {
	s.req.slots = append(s.req.slots, KeySlot{len(s.req.keys), slot, int32(db)})
	s.req.keys = append(s.req.keys, key)
}

// routeTo asks Route. Before it redirects a client by a View that may be outdated it makes the
// session wait for the newest one.
func (s *Session) routeTo(flags command.Flags) *resp.Error {
	at := s.srv.currentView()
	v := Route(at, flags, s.req.slots, s.access(), Lease{s.now, s.srv.leaseUntil}, nil)
	if v.Kind == Moved && !s.client.asking && !s.tx.open && s.req.spec.Name == "migrate" {
		s.client.asking = true // keys leave a half-moved slot both ways, so that a move can be undone
		v = Route(at, flags, s.req.slots, s.access(), Lease{s.now, s.srv.leaseUntil}, nil)
	}
	if v.Kind == Serve || v.Kind == Moved && v.Shard != nil {
		if e := s.srv.uncovered(at.view, flags); e != nil && !s.srv.shardChannel(flags) {
			return e
		}
	}
	switch v.Kind {
	case Serve:
		s.req.route.at, s.req.route.shard, s.req.route.slot = at, v.Shard, v.Slot
		s.req.route.leased = v.Shard.Primary == at.self && flags&command.PubSub == 0
		s.req.route.open = len(v.Shard.Open) > 0 && flags&command.PubSub == 0 // a channel is never half-way moved
		return nil
	case Moved, DownUnowned:
		if !s.req.refreshed {
			s.req.refreshed = true
			if s.srv.cluster.Freshen(s.wake) {
				s.await(suspended)
				return nil
			}
		}
		if v.Kind == Moved && at.view.ShardOf(at.self) == v.Shard && s.awaitLease(at, v.Shard) {
			return nil
		}
		if s.srv.cluster.Undecided(v.Slot) {
			s.await(suspended)
			s.srv.cluster.AwaitHold(v.Slot, s.wake)
			return nil
		}
	case DownLease:
		if s.awaitLease(at, v.Shard) {
			return nil
		}
	}
	return v.reply(s.srv.cluster.Endpoint, s.reach())
}

// failoverWait bounds how long a command waits for the end of failovers, in nanoseconds.
const failoverWait = int64(3 * time.Second)

// awaitLease makes the session wait during a failover that will give this node a lease, or name
// another primary. Until then no node serves the shard, and a client that was redirected would
// only be sent back and forth.
func (s *Session) awaitLease(at *localView, shard *topology.Shard) (waits bool) {
	cl := s.srv.cluster
	until := cl.AwaitLease(shard.ID, shard.Term, s.wake)
	if cl.View() != at.view { // which is why there is no lease
		s.await(retry)
		s.wake()
		return true
	}
	if s.req.failoverUntil == 0 {
		s.req.failoverUntil = s.now + failoverWait
	}
	left := min(until, s.req.failoverUntil) - s.now
	if left <= 0 {
		return false
	}
	s.await(suspended)
	s.conn.Alarm(time.Now().Add(time.Duration(left)))
	return true
}

// shardChannel reports whether a command concerns a shard channel that works even in a cluster
// that is down (cluster-allow-pubsubshard-when-down).
func (srv *Server) shardChannel(flags command.Flags) bool {
	return flags&command.PubSub != 0 && srv.o.Settings.ShardChannelsWhenDown.Load()
}

func (s *Session) access() Access {
	a := Access{ReadOnly: s.client.readOnly && s.srv.mayServeAsReplica(), Asking: s.client.asking}
	if a.ReadOnly && s.srv.o.Log != nil {
		a.Applied = s.srv.o.Log.Offset()
	}
	return a
}

// mayServeAsReplica reports whether reads may be served where the View names this node a replica. A former
// primary may have lost writes, also in the moment before it takes its new role.
func (srv *Server) mayServeAsReplica() bool {
	deposed := srv.o.Conditions.Deposed
	return deposed == nil || srv.isReplica() && !deposed()
}

// uncovered returns the error of a command that is refused because some slot has no owner. It is
// nil if all have one, or if that does not matter (cluster-require-full-coverage,
// cluster-allow-reads-when-down).
func (srv *Server) uncovered(v *topology.View, flags command.Flags) *resp.Error {
	if v.Owned() == slots.Count || !srv.o.Settings.FullCoverage.Load() {
		return nil
	}
	switch {
	case !srv.o.Settings.ReadsWhenDown.Load():
		return resp.ErrClusterDown
	case flags&command.Write != 0:
		return resp.ErrClusterDownWrites
	}
	return nil
}

// recheck checks, with the shards locked, whether the command may still run as it was routed: the
// View is the same, the slot is not held, and a half-moved slot still has the keys.
func (s *Session) recheck(flags command.Flags) (verdict, *resp.Error) {
	cl := s.srv.cluster
	if s.req.route.at == nil {
		return s.recheckKeyless(flags), nil
	}
	if cl.View() != s.req.route.at.view {
		s.await(retry)
		s.wake()
		return postpone, nil
	}
	writes := flags&(command.Write|command.MayReplicate) != 0
	if hold := cl.Held(s.req.route.slot); hold.Parks(writes) {
		if hold == slots.HoldThrottled {
			s.await(retry)
		} else {
			s.await(suspended)
		}
		cl.AwaitHold(s.req.route.slot, s.wake)
		return postpone, nil
	}
	// A transaction or a script may also contain a command on every slot, such as FLUSHALL.
	anySlot := s.req.spec.Has(command.RunsQueue) || flags&command.RunsCommands != 0 && s.ctx.Held == s.ctx.Keyspace.AllShards()
	if anySlot && s.awaitAllSlots(cl.HeldAny().Parks(writes)) {
		return postpone, nil
	}
	if !s.req.route.open {
		return pass, nil
	}
	v := Route(s.req.route.at, flags, withoutRepeats(s.req.slots, s.req.keys), s.access(), Lease{s.now, s.srv.leaseUntil}, func(arg int) bool {
		if name := s.req.spec.Name; name == "migrate" || name == "clusterscan" {
			return true // what the first does not find has been moved, and a cursor is no key
		}
		at := s.srv.o.Keyspace.Access(int(s.req.slots[arg].DB), s.wall, s.srv.accessMode())
		_, ok := at.Peek(s.req.route.slot, s.req.keys[arg])
		return ok
	})
	switch v.Kind {
	case Serve:
		if v.Shard.OpenSlotAt(v.Slot) != nil && s.anyCrossesDatabases() {
			return redirect, resp.ErrTryAgain
		}
		return pass, nil
	case DownLease: // it has just ended
		s.await(retry)
		s.wake()
		return postpone, nil
	}
	return redirect, v.reply(cl.Endpoint, s.reach())
}

// crossesDatabases reports whether a command copies a key into another database. While a slot is
// half-way moved, the other node may have the key that it would replace.
func (srv *Server) crossesDatabases(spec *command.Spec, args [][]byte) bool {
	if srv.o.Keyspace.Databases() == 1 {
		return false
	}
	return spec.Name == "move" || spec.Name == "copy" && slices.ContainsFunc(args[3:], func(word []byte) bool { return command.Is(word, "db") })
}

// anyCrossesDatabases is crossesDatabases for the current command and, if it is EXEC, its queue.
func (s *Session) anyCrossesDatabases() bool {
	return s.srv.crossesDatabases(s.req.spec, s.req.args) || s.req.spec.Has(command.RunsQueue) &&
		slices.ContainsFunc(s.tx.cmds, func(q queuedCommand) bool { return s.srv.crossesDatabases(q.spec, q.args) })
}

// recheckKeyless is recheck for a command without keys. One that changes every slot waits while
// any slot is held.
func (s *Session) recheckKeyless(flags command.Flags) verdict {
	writes := flags&(command.Write|command.RunsCommands) != 0
	if (writes || flags&command.ReadOnly != 0) && s.awaitAllSlots(writes && s.srv.cluster.HeldAny() != slots.HoldNone) {
		return postpone
	}
	return pass
}

// awaitAllSlots suspends a command on every slot if a hold applies to it (held), or while this
// primary owns a slot whose keys are still staged: DBSIZE and SCAN would miss these keys, and they
// would survive a FLUSHALL.
func (s *Session) awaitAllSlots(held bool) (waits bool) {
	cl := s.srv.cluster
	if held {
		s.await(suspended)
		cl.AwaitAny(s.wake)
		return true
	}
	slot, waits := cl.Unattached()
	if waits {
		s.await(suspended)
		cl.AwaitHold(slot, s.wake)
	}
	return waits
}

// leaseOver checks whether the lease ended before the current command had run as primary. Then
// the reply to a write waits until the lease is back, which confirms it. A command that changed
// nothing runs again, once.
func (s *Session) leaseOver(flags command.Flags) (again bool, e *resp.Error) {
	r := &s.req.route
	if s.srv.leaseUntil(r.shard.ID, r.shard.Term) > s.now {
		return false, nil
	}
	switch {
	case flags&command.Write != 0 && s.req.block == nil:
		s.req.unsure = true
		return false, nil
	case s.req.reran || s.tx.watch != nil: // what was watched is no longer
		return false, resp.ErrClusterDown
	}
	s.req.reran = true
	return true, nil
}

// keepsLease reports whether what this node wrote for the shard at term counts as confirmed: its
// lease is valid, or all was handed over to the next primary. If not, expected says whether the
// lease may still come back. In between no other node can have become the primary.
func (srv *Server) keepsLease(shard topology.ShardID, term uint64, now int64) (confirmed, expected bool) {
	if srv.leaseUntil(shard, term) > now || srv.cluster.HandedOver(shard, term) {
		return true, true
	}
	return false, srv.cluster.AwaitLease(shard, term, nil) > now
}

// awaitLeaseOf makes the session wake when it may be known whether the writes of the shard at
// term are confirmed.
func (s *Session) awaitLeaseOf(shard topology.ShardID, term uint64) {
	if s.out.leaseAsked.Swap(true) {
		return
	}
	wake := func() {
		s.out.leaseAsked.Store(false)
		s.wake()
	}
	if until := s.srv.cluster.AwaitLease(shard, term, wake); until != 0 {
		time.AfterFunc(time.Duration(until-clock.Mono())+time.Millisecond, wake)
	} else {
		s.out.leaseAsked.Store(false)
	}
}

// rerun drops the result of the current command and makes it arrive again.
func (s *Session) rerun() {
	s.dropBlock()
	s.out.w.Buf = s.out.w.Buf[:s.req.replyStart]
	s.tx.next = 0
	s.await(retry)
	s.wake()
}
