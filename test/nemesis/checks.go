package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redwingdb/redwing/internal/slots"
)

// The rules of a cluster whose faults are repaired.
const (
	ruleStuck   = "not healed"
	ruleDied    = "process ended"
	ruleDiffers = "copies differ"
	ruleStray   = "key outside its shard"
)

// agreed returns the view if all members have the same, and no slot is moving.
func (b *testbed) agreed() (*view, error) {
	v := b.latest()
	return v, each(v.members, func(n *node) error {
		switch own, err := b.poll(n, patience); {
		case err != nil:
			return fmt.Errorf("%v: %w", n, err)
		case own.index != v.index:
			return fmt.Errorf("%v has view %d, not %d", n, own.index, v.index)
		case own.openMoves:
			return errors.New("a move does not end")
		}
		return nil
	})
}

// caughtUp returns an error unless every replica has what its primary had when the call began.
func (b *testbed) caughtUp() error {
	v, err := b.agreed()
	if err != nil {
		return err
	}
	return each(v.primaries(), func(p *node) error {
		replies, err := p.ask(cmd("INFO", "replication"))
		if err != nil {
			return err
		}
		want := infoFields(replies[0])
		return each(v.copies(p), func(n *node) error {
			replies, err := n.ask(cmd("INFO", "replication"))
			if err != nil || n == p {
				return err
			}
			if got := infoFields(replies[0]); got["master_link_status"] != "up" || got["master_replid"] != want["master_replid"] ||
				number(got["slave_repl_offset"]) < number(want["master_repl_offset"]) {
				return fmt.Errorf("%v has not caught up with %v: link %s, offset %s of %s", n, p, got["master_link_status"], got["slave_repl_offset"], want["master_repl_offset"])
			}
			return nil
		})
	})
}

// healed returns an error unless every replica has caught up and is in sync, and clusterctl check
// passes. Alarms are judged by their events, so they are accepted here.
func (b *testbed) healed() error {
	if err := b.caughtUp(); err != nil {
		return err
	}
	via := b.latest().members[0]
	if b.sync {
		replies, err := via.ask(cmd("CLUSTER", "WRITE-CONCERN"))
		if err != nil {
			return err
		}
		for _, item := range mapFields(replies[0])["shards"].Items {
			if shard := mapFields(item); int64(len(shard["in-sync"].Items)) != number(shard["copies"].Text) {
				return fmt.Errorf("%d of %s copies of shard %s are in sync", len(shard["in-sync"].Items), shard["copies"].Text, shard["id"].Text)
			}
		}
	}
	args := cmd("check")
	if slices.ContainsFunc(b.eventsSoFar(), func(e event) bool { return e.kind == "data-loss" }) {
		args = append(args, "--accept-losses")
	}
	return b.clusterctl(context.Background(), via, args...)
}

// equalCopies compares the digests of the copies of each shard.
func (b *testbed) equalCopies() error {
	v := b.latest()
	return each(v.members, func(n *node) error {
		if v.primary[n] == n {
			return nil
		}
		got, err := n.ask(cmd("DEBUG", "DIGEST"), cmd("INFO", "keyspace"))
		if err != nil {
			return err
		}
		want, err := v.primary[n].ask(cmd("DEBUG", "DIGEST"), cmd("INFO", "keyspace"))
		if err == nil && got[0].Text != want[0].Text {
			err = fmt.Errorf("%v has %v, its primary %v has %v, with other digests", n, infoFields(got[1]), v.primary[n], infoFields(want[1]))
		}
		return err
	})
}

// noStrayKeys returns an error if a primary has a key of a slot that it does not own.
func (b *testbed) noStrayKeys() error {
	v := b.latest()
	return each(v.primaries(), func(p *node) error {
		for db := range databases {
			replies, err := p.ask(cmd("SELECT", db), cmd("KEYS", "*"))
			if err != nil {
				return err
			}
			for _, k := range replies[1].Items {
				if slot := slots.Of([]byte(k.Text)); !v.slots[p].Has(slot) {
					return fmt.Errorf("%v has %s in db %d, but does not own slot %d", p, k.Text, db, slot)
				}
			}
		}
		return nil
	})
}

// readAll reads every key from its primary.
func (r *round) readAll() ([]*read, error) {
	v := r.latest()
	var out []*read
	for _, p := range v.primaries() {
		var commands []command
		var reads []*read
		for _, tag := range v.tagsOf(p) {
			for _, k := range keysOf(tag) {
				commands = append(commands, cmd("SELECT", k.db), k.read())
				reads = append(reads, &read{call: r.now(), end: never, key: k, node: p.index, text: fmt.Sprint("the healed cluster, on ", p)})
			}
		}
		if len(commands) == 0 {
			continue
		}
		replies, err := p.ask(commands...)
		if err != nil {
			return nil, err
		}
		for i, rd := range reads {
			rd.elements = elementsOf(replies[2*i+1])
		}
		out = append(out, reads...)
	}
	if len(out) != tags*len(keysOf(0)) {
		return nil, errors.New("some slots have no owner")
	}
	return out, nil
}

// saveAll makes every member write all its data to a new file.
func (b *testbed) saveAll() error {
	return each(b.latest().members, func(n *node) error {
		if b.persistence == rdb {
			return await(func() error { _, err := n.ask(cmd("SAVE")); return err })
		}
		idle := func() error {
			replies, err := n.ask(cmd("INFO", "persistence"))
			if err != nil {
				return err
			}
			if f := infoFields(replies[0]); f["aof_rewrite_in_progress"] != "0" || f["aof_rewrite_scheduled"] != "0" || f["aof_last_bgrewrite_status"] != "ok" {
				return fmt.Errorf("%v does not finish its rewrite", n)
			}
			return nil
		}
		if err := await(func() error { _, err := n.ask(b.saveCommand()); return err }); err != nil {
			return err
		}
		return await(idle)
	})
}
