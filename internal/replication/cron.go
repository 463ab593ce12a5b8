package replication

import (
	"context"
	"slices"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/quiet"
)

// cronPeriod is how often the timeouts are checked.
const cronPeriod = time.Second

// runCron pings replicas, drops those that are silent or too far behind, and frees the backlog if
// no replica has come for it.
func (r *Replication) runCron() {
	alarm := quiet.NewAlarm()
	defer alarm.Close()
	defer context.AfterFunc(r.ctx, alarm.Wake)()
	for {
		alarm.Sleep(clock.UntilBeat(cronPeriod))
		if r.ctx.Err() != nil {
			return
		}
		r.cron()
	}
}

// Reconfigured applies changed settings at once.
func (r *Replication) Reconfigured() { r.cron() }

func (r *Replication) cron() {
	set := r.settings()
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.mono()
	r.forgetHandshakesLocked(handshakeLife)
	if b := r.o.Log.Backlog(); b.On && b.Size != set.BacklogBytes {
		r.o.Log.SetBacklog(true, set.BacklogBytes)
	}
	for _, rc := range slices.Clone(r.mu.replicas) {
		r.checkReplicaLocked(rc, now, set)
	}
	r.countGoodLocked()
	r.o.Log.AllowLocalWrites(set.ServeWritable && !r.Deposed())
	if r.isReplica.Load() {
		return
	}
	if len(r.mu.replicas) > 0 {
		// A FAILOVER waits for a replica that has the whole stream, so the stream must not grow.
		if since(now, r.mu.lastPing) >= set.PingPeriod && r.mu.failover == nil {
			r.mu.lastPing = now
			r.o.Log.AppendControl([]byte("PING"))
		}
		return
	}
	if set.BacklogTTL > 0 && !r.o.InSync.allowed() && since(now, r.mu.noReplicasSince) > set.BacklogTTL && r.o.Log.Backlog().On {
		// The log may not count the effects from now on, so the history ends here. The PING ends it
		// past everything that a replica can have, since this node's data are newer.
		r.o.Log.AppendControl([]byte("PING"))
		r.o.Log.SetBacklog(false, 0)
		r.mu.data.history = newHistory()
	}
}

// checkReplicaLocked drops a replica that is silent, has been over its soft limit for too long, or
// has exceeded the hard one, which the log's reader enforces. REQUIRES: r.mu held.
func (r *Replication) checkReplicaLocked(rc *replicaConn, now int64, set Settings) {
	if rc.reader == nil {
		return
	}
	if rc.reader.Overrun() { // otherwise a blocked write would have to time out first
		rc.closeLocked("over the hard output limit")
		return
	}
	// While the replica receives or loads a snapshot, its writes and its loading have their own
	// timeouts.
	if rc.state == stateOnline && rc.acks && since(now, rc.ackAt) > set.Timeout {
		rc.closeLocked("no acknowledgement within the timeout")
		return
	}
	if set.OutputSoftBytes == 0 || rc.reader.Lag() <= set.OutputSoftBytes {
		rc.softSince = 0
		return
	}
	if rc.softSince == 0 {
		rc.softSince = now
	}
	if since(now, rc.softSince) > set.OutputSoftTime {
		rc.closeLocked("over the soft output limit for too long")
	}
}
