package server

import (
	"math/bits"
	"strings"
	"time"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/resp"
)

// phase is a moment in the life of a command at which it is checked whether it may run.
type phase uint8

const (
	// arriving: the command has been read. Nothing is locked; a check may make the session wait.
	arriving phase = 1 << iota
	// locked: its shards are locked, and it runs next. What may have changed since it arrived is
	// checked again; a check may make the session wait.
	locked
	// queued: EXEC runs it from its queue.
	queued
	// unblocked: it is blocked on a key that now has something for it. Another client's
	// goroutine asks, with the shards locked. A command that fails a check arrives again.
	unblocked
	// nested: a script runs it.
	nested
	// owned: a shard that it needs has an owner. It waits, if no check objects.
	owned
)

// verdict is the result of a check.
type verdict uint8

const (
	pass     verdict = iota
	enqueue          // into the queue of MULTI
	refuse           // inside MULTI the transaction will abort
	redirect         // it may run on another node, or later: a transaction ends, but is not aborted
	fail             // it counts as a run that has failed
	postpone         // the session waits, and the command arrives again
)

// condition is a state in which some checks can object. They are not asked in any other.
type condition uint8

const (
	loggedOut condition = 1 << iota
	inMulti
	inPubSub  // the client has subscribed
	inCluster // the server is in cluster mode
	inReplica // the node follows a primary
	inPause
	restricted // the user may not do everything
	inMonitor  // the client has called MONITOR
	conditions = iota
)

// condition returns the conditions that hold for the session now.
func (s *Session) condition() (c condition) {
	if !s.client.authenticated {
		c |= loggedOut
	}
	if s.tx.open {
		c |= inMulti
	}
	if s.subs.any() {
		c |= inPubSub
	}
	if s.srv.cluster != nil {
		c |= inCluster
	}
	if s.srv.isReplica() {
		c |= inReplica
	}
	if s.srv.pause.any() {
		c |= inPause
	}
	if !s.User().Superuser() {
		c |= restricted
	}
	if s.client.monitor {
		c |= inMonitor
	}
	return c
}

// check is one reason for which a command may not run now.
type check struct {
	name string
	// in are the phases in which it is asked.
	in phase
	// flags, if not 0, are flags of which a command must have one to be asked about.
	flags command.Flags
	// only, if not 0, is the condition in which it is asked.
	only condition
	ask  func(s *Session, spec *command.Spec, args [][]byte, flags command.Flags, p phase) (verdict, *resp.Error)
}

// checks are all reasons for which a command may not run, in the order in which they are
// asked: that of Redis 7.2, server.c, processCommand. Whether the command exists and has
// enough arguments is known before, protocol limits before that.
var checks = [...]check{
	{"debug command", arriving, command.Protected, 0, (*Session).checkProtected},
	{"authentication", arriving, 0, loggedOut, (*Session).checkAuthenticated},
	{"no place in MULTI", arriving, command.NoMulti, inMulti, (*Session).checkNoMulti},
	{"permission", arriving | queued | unblocked | nested, 0, restricted, (*Session).checkPermission},
	{"route", arriving, 0, 0, (*Session).checkRoute},
	{"route again", locked | unblocked, 0, inCluster, (*Session).checkRoute},
	{"memory", arriving, command.DenyOOM, 0, (*Session).checkMemory},
	{"disk", arriving | unblocked | nested, command.Write | command.Subscribed, 0, (*Session).checkDisk},
	{"number of replicas", arriving | unblocked | nested, command.Write, 0, (*Session).checkReplicas},
	{"write concern", arriving | unblocked | nested, command.Write, inCluster, (*Session).checkConcern},
	{"read-only replica", arriving | locked | unblocked | nested, command.Write, inReplica, (*Session).checkReadOnly},
	{"subscribed", arriving | unblocked, 0, inPubSub, (*Session).checkSubscribed},
	{"stale replica", arriving | unblocked | nested, 0, inReplica, (*Session).checkStale},
	{"loading", arriving | unblocked, 0, 0, (*Session).checkLoading},
	{"monitor", arriving, command.Write | command.ReadOnly | command.MayReplicate | command.RunsCommands, inMonitor, (*Session).checkMonitor},
	{"busy script", owned, 0, 0, (*Session).checkBusy},
	{"pause", arriving | locked | unblocked, 0, inPause, (*Session).checkPause},
	{"MULTI", arriving, 0, inMulti, (*Session).checkMulti},
	{"mode", arriving | queued | nested, command.OnlyPlain | command.OnlyCluster, 0, (*Session).checkMode},
	{"append-only file", arriving, command.Write | command.RunsCommands, 0, (*Session).checkLog},
	{"snapshot", arriving, command.Write | command.RunsCommands, 0, (*Session).checkSnapshot},
}

// checkSet is a set of checks, by their index.
type checkSet uint32

// selection finds the checks that can object to a command without looking at the others: a
// simple command is asked about by two or three of them.
var selection = func() (x struct {
	phase     [owned + 1]checkSet
	condition [1 << conditions]checkSet
	unflagged checkSet     // those that any command is asked about
	flag      [64]checkSet // those that a command with this flag is asked about, too
	flags     command.Flags
}) {
	for i := range checks {
		c, bit := &checks[i], checkSet(1)<<i
		for _, p := range []phase{arriving, locked, queued, unblocked, nested, owned} {
			if c.in&p != 0 {
				x.phase[p] |= bit
			}
		}
		for now := range x.condition {
			if c.only == 0 || condition(now)&c.only != 0 {
				x.condition[now] |= bit
			}
		}
		if c.flags == 0 {
			x.unflagged |= bit
		}
		x.flags |= c.flags
		for f := uint64(c.flags); f != 0; f &= f - 1 {
			x.flag[bits.TrailingZeros64(f)] |= bit
		}
	}
	return x
}()

// checksFor returns the checks that a command with these flags is asked about.
func checksFor(flags command.Flags) checkSet {
	set := selection.unflagged
	for f := uint64(flags & selection.flags); f != 0; f &= f - 1 {
		set |= selection.flag[bits.TrailingZeros64(f)]
	}
	return set
}

// admit asks all checks of a phase. flags are those of spec, for EXEC together with those of
// its queue. Unless the verdict is pass, enqueue or postpone, the error is the reply.
func (s *Session) admit(p phase, spec *command.Spec, args [][]byte, flags command.Flags) (verdict, *resp.Error) {
	var todo checkSet
	switch {
	case p == unblocked, // the session belongs to another goroutine
		p == nested: // the flags of the script are those that are kept
		todo = checksFor(flags)
	case flags != s.req.flags: // the last command had others
		s.req.flags, s.req.checks = flags, checksFor(flags)
		fallthrough
	default:
		todo = s.req.checks
	}
	todo &= selection.phase[p] & selection.condition[s.condition()]
	for ; todo != 0; todo &= todo - 1 {
		if v, e := checks[bits.TrailingZeros32(uint32(todo))].ask(s, spec, args, flags, p); v != pass {
			return v, e
		}
	}
	return pass, nil
}

// applyVerdict does what a verdict other than pass asks for.
func (s *Session) applyVerdict(spec *command.Spec, v verdict, e *resp.Error) {
	switch v {
	case enqueue:
		s.tx.enqueue(spec, s.req.flags, s.req.args, s.req.route.keyArg, s.req.route.slot)
		s.out.w.Simple("QUEUED")
		s.finishReply()
	case refuse:
		s.refuse(spec, e)
	case redirect:
		s.redirect(spec, e)
	case fail:
		s.finish(e, 0)
	}
}

// redirect answers the current command by where it may run. That ends the transaction of an
// EXEC, and aborts an open one.
func (s *Session) redirect(spec *command.Spec, e *resp.Error) {
	if spec.Has(command.RunsQueue) {
		s.endTx()
	}
	s.tx.dirty = s.tx.open
	s.srv.reject(&s.out.w, spec, e)
	s.srv.stats.redirected.Add(1)
	s.finishReply()
}

// refuse answers the current command, which does not run. Inside MULTI the transaction will be
// aborted. An EXEC that is refused discards the transaction and says why.
func (s *Session) refuse(spec *command.Spec, e *resp.Error) {
	s.tx.dirty = s.tx.open
	if spec != nil && spec.Has(command.RunsQueue) {
		s.endTx()
		e = resp.NewError("EXECABORT Transaction discarded because of: " + e.Error())
	}
	s.srv.reject(&s.out.w, spec, e)
	s.finishReply()
}

// refuseUnresolved answers a request that is no command, or has too few or too many
// arguments to be one.
func (s *Session) refuseUnresolved(e *resp.Error) {
	spec := s.srv.o.Table.Lookup(s.req.args[0])
	switch {
	case spec == nil && isCrossProtocol(s.req.args[0]):
		s.abortCrossProtocol()
		return
	case spec != nil && spec.Has(command.RunsQueue):
		// Redis says why without the code of the error here.
		e = resp.NewError(strings.TrimPrefix(e.Error(), "ERR "))
	case spec != nil && len(spec.Subs) > 0 && len(s.req.args) > 1:
		spec = spec.Sub(s.req.args[1])
	}
	s.refuse(spec, e)
	if s.cache.given {
		s.endCaching(spec)
	}
}

// checkProtected refuses DEBUG and MODULE unless enable-debug-command lets this client in.
func (s *Session) checkProtected(spec *command.Spec, _ [][]byte, _ command.Flags, _ phase) (verdict, *resp.Error) {
	switch DebugCommand(s.srv.o.Settings.DebugCommand.Load()) {
	case DebugYes:
		return pass, nil
	case DebugLocal:
		if isLocal(s.conn.RemoteAddr()) {
			return pass, nil
		}
	}
	return refuse, errProtected(topName(spec))
}

// errProtected is the reply to a Protected command. Source: Redis 7.2, server.c,
// processCommand.
func errProtected(name string) *resp.Error {
	return resp.NewError("ERR " + upper(name) + " command not allowed. If the enable-" + name +
		"-command option is set to \"local\", you can run it from a local connection, " +
		"otherwise you need to set this option in the configuration file, and then restart the server.")
}

// topName returns the name of the command or of its container.
func topName(spec *command.Spec) string {
	if p := spec.Parent(); p != nil {
		return p.Name
	}
	return spec.Name
}

func (s *Session) checkAuthenticated(_ *command.Spec, _ [][]byte, flags command.Flags, _ phase) (verdict, *resp.Error) {
	if !s.loggedIn() && flags&command.NoAuth == 0 {
		return refuse, resp.ErrNoAuth
	}
	return pass, nil
}

func (s *Session) checkNoMulti(*command.Spec, [][]byte, command.Flags, phase) (verdict, *resp.Error) {
	if s.tx.open {
		return refuse, resp.ErrNotInMulti
	}
	return pass, nil
}

// checkMemory may evict, which takes locks, so it is asked only with no shard locked. Commands
// that need no memory are queued even then, since they may free some (Redis 7.2).
func (s *Session) checkMemory(*command.Spec, [][]byte, command.Flags, phase) (verdict, *resp.Error) {
	if over := s.srv.o.Conditions.OverMemory; over != nil && over() {
		return refuse, resp.ErrOOM
	}
	return pass, nil
}

// checkDisk refuses writes, and PING, after a snapshot or the append-only file could not be
// written.
func (s *Session) checkDisk(spec *command.Spec, _ [][]byte, flags command.Flags, _ phase) (verdict, *resp.Error) {
	if flags&command.Write == 0 && spec != s.srv.ping {
		return pass, nil
	}
	g := &s.srv.o.Conditions
	if g.DiskError != nil && g.DiskError() {
		return refuse, resp.ErrMisconfWrites
	}
	if g.Unlogged != nil {
		if e := g.Unlogged(); e != nil {
			return refuse, e
		}
	}
	return pass, nil
}

func (s *Session) checkReplicas(*command.Spec, [][]byte, command.Flags, phase) (verdict, *resp.Error) {
	if few := s.srv.o.Conditions.FewReplicas; few != nil && few() {
		return refuse, resp.ErrNoReplicas
	}
	return pass, nil
}

func (s *Session) checkConcern(*command.Spec, [][]byte, command.Flags, phase) (verdict, *resp.Error) {
	if !s.srv.isReplica() {
		if e := s.writeConcernRefuses(); e != nil {
			return refuse, e
		}
	}
	return pass, nil
}

// checkReadOnly refuses writes to a replica. It is asked again with the shards locked: once a
// node is a replica, only the stream of its primary may change data.
func (s *Session) checkReadOnly(_ *command.Spec, _ [][]byte, _ command.Flags, p phase) (verdict, *resp.Error) {
	if p == unblocked || s.srv.o.Settings.ReplicaReadOnly.Load() {
		return refuse, resp.ErrReadOnly
	}
	return pass, nil
}

// checkSubscribed refuses most commands of a RESP2 client that has subscribed.
func (s *Session) checkSubscribed(spec *command.Spec, _ [][]byte, flags command.Flags, _ phase) (verdict, *resp.Error) {
	if s.subs.any() && !s.out.w.RESP3 && flags&command.Subscribed == 0 {
		return refuse, errSubscribed(spec)
	}
	return pass, nil
}

// checkStale refuses commands on a replica that has lost its primary, unless
// replica-serve-stale-data is set, and reads on a deposed primary in any case.
func (s *Session) checkStale(_ *command.Spec, _ [][]byte, flags command.Flags, p phase) (verdict, *resp.Error) {
	if flags&command.Stale == 0 && !s.srv.o.Settings.ServeStale.Load() && !s.srv.o.Replica.LinkUp() ||
		flags&command.ReadOnly != 0 && !s.srv.mayServeAsReplica() {
		if p == nested {
			return refuse, errStaleNested
		}
		return refuse, resp.ErrMasterDown
	}
	return pass, nil
}

func (s *Session) checkMonitor(*command.Spec, [][]byte, command.Flags, phase) (verdict, *resp.Error) {
	return refuse, errMonitorKeys
}

// checkBusy refuses a command that would wait for a script which runs far too long.
func (s *Session) checkBusy(spec *command.Spec, _ [][]byte, _ command.Flags, _ phase) (verdict, *resp.Error) {
	busy := s.srv.o.Conditions.Busy
	if busy == nil {
		return pass, nil
	}
	mask, _ := s.ctx.LockMask()
	if spec.Has(command.RunsQueue) {
		mask = s.lockMaskOfQueue()
	}
	if e := busy(mask); e != nil {
		return refuse, e
	}
	return pass, nil
}

// checkLoading refuses most commands while data are loaded. Scripts can be killed, since loading may wait for
// their shards.
func (s *Session) checkLoading(_ *command.Spec, _ [][]byte, flags command.Flags, _ phase) (verdict, *resp.Error) {
	if loading := s.srv.o.Conditions.Loading; loading != nil && flags&(command.Loading|command.AllowBusy) == 0 && loading() {
		return refuse, resp.ErrLoading
	}
	return pass, nil
}

// checkPause suspends commands during CLIENT PAUSE, and writes during PauseWrites. That relies
// on the second check, with the shards locked.
func (s *Session) checkPause(_ *command.Spec, _ [][]byte, flags command.Flags, p phase) (verdict, *resp.Error) {
	pause := &s.srv.pause
	switch {
	case p == arriving && pause.blocks(flags, s.wall):
		s.suspendForPause()
		return postpone, nil
	case p != arriving && flags&streamed != 0 && pause.reasons.Load() != 0:
		if p == locked {
			s.await(suspended) // the end of the pause wakes every session
		}
		return postpone, nil
	}
	return pass, nil
}

func (s *Session) checkMulti(_ *command.Spec, _ [][]byte, flags command.Flags, _ phase) (verdict, *resp.Error) {
	if s.tx.open && flags&command.Immediate == 0 {
		return enqueue, nil
	}
	return pass, nil
}

// checkMode fails commands that exist only in cluster mode, or only outside of it.
func (s *Session) checkMode(spec *command.Spec, _ [][]byte, _ command.Flags, _ phase) (verdict, *resp.Error) {
	switch {
	case spec.Has(command.OnlyCluster) && s.srv.cluster == nil:
		return fail, resp.ErrClusterDisabled
	case spec.Has(command.OnlyPlain) && s.srv.cluster != nil:
		return fail, resp.NewError("ERR " + upper(topName(spec)) + " is not allowed in cluster mode")
	}
	return pass, nil
}

// checkLog delays writes while the append-only file is far behind.
func (s *Session) checkLog(*command.Spec, [][]byte, command.Flags, phase) (verdict, *resp.Error) {
	if throttle := s.srv.o.Conditions.ThrottleWriter; throttle != nil && throttle(s.wake) {
		s.await(retry)
		return postpone, nil
	}
	return pass, nil
}

// checkSnapshot delays a write a little, once, if the reader of a snapshot does not keep up.
// Nothing is locked during the delay.
func (s *Session) checkSnapshot(*command.Spec, [][]byte, command.Flags, phase) (verdict, *resp.Error) {
	ask := s.srv.o.Conditions.WriteDelay
	if ask == nil || s.req.delayed {
		return pass, nil
	}
	d := ask()
	if d <= 0 {
		return pass, nil
	}
	s.req.delayed = true
	s.await(retry)
	s.conn.Alarm(time.Now().Add(d))
	return postpone, nil
}
