package cluster

import (
	"fmt"
	"maps"
	"testing"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/command/commandtest"
	"github.com/redwingdb/redwing/internal/commands/str"
	"github.com/redwingdb/redwing/internal/config"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/slots"
)

// The table is that of redis-server, except for newer commands.
func TestTableAgainstRedis(t *testing.T) {
	redis := commandtest.StartRedis(t)
	table, err := command.NewTable(Specs(Deps{Config: config.New()}))
	if err != nil {
		t.Fatal(err)
	}
	known := map[string]string{
		"cluster|cancelslotmigrations command": "absent present", // Valkey 9
		"cluster|accept-losses command":        "absent present", // of Redwing
		"cluster|pin-voters command":           "absent present", // of Redwing
		"cluster|events command":               "absent present", // of Redwing
		"cluster|flushslot command":            "absent present",
		"cluster|getslotmigrations command":    "absent present",
		"cluster|migration command":            "absent present", // Redis 8.4
		"cluster|migrateslots command":         "absent present",
		"cluster|myshardid command":            "absent present",      // Redis 7.2
		"cluster|replicate arity":              "3 -3",                // Valkey 9
		"cluster|raise-version command":        "absent present",      // of Redwing
		"cluster|recover command":              "absent present",      // of Redwing
		"cluster|shards flags":                 "stale loading stale", // Redis 8
		"cluster|nodes flags":                  "stale loading stale", // Valkey 9
		"cluster|slots flags":                  "stale loading stale",
		"cluster|slot-stats command":           "absent present", // Redis 8.2
		"cluster|write-concern command":        "absent present", // of Redwing
	}
	got := make(map[string]string)
	for _, diff := range commandtest.TableDiff(table, redis) {
		got[diff.Command+" "+diff.Field] = diff.Redis + " " + diff.Ours
	}
	if !maps.Equal(got, known) {
		t.Errorf("the table differs from redis-server's in %v, expected %v", got, known)
	}
}

// FLUSHSLOT deletes the keys of one slot, here and on replicas, and tells those who watch them.
func TestFlushSlot(t *testing.T) {
	deps := Deps{Control: &fakeControl{view: testView(), self: "a"}, Config: config.New()}
	r := commandtest.NewRunner(t, 1, deps.specs(), str.Specs())
	deps.Keyspace = r.Keyspace
	r.Script(t, `
		mset {a}1 x {b}2 y                   -> OK | mset {a}1 x {b}2 y
		cluster flushslot 15495 later        -> -ERR syntax error
		cluster flushslot 16384              -> -ERR Invalid or out of range slot
		cluster flushslot 15495 sync         -> OK | UNLINK {a}1
		cluster flushslot 15495              -> OK
		get {a}1                             -> nil
		get {b}2                             -> y
	`)
}

// An owner of the shard lists more keys than are allowed under a mutex.
func TestManyKeysInSlot(t *testing.T) {
	deps := Deps{Control: &fakeControl{view: testView(), self: "a"}, Config: config.New()}
	r := commandtest.NewRunner(t, 1, deps.specs())
	deps.Keyspace = r.Keyspace
	slot := slots.Of([]byte("{t}"))
	const keys = command.SlowElements + 1
	r.Keyspace.Lock(r.Keyspace.AllShards())
	db := r.Keyspace.Access(0, 1, engine.ModePrimary)
	for i := range keys {
		if err := db.SetString(slot, fmt.Appendf(nil, "{t}%d", i), []byte("v"), 0); err != nil {
			t.Fatal(err)
		}
	}
	r.Keyspace.Unlock(r.Keyspace.AllShards())
	for limit, owned := range map[int]int{command.SlowElements: 0, keys: 1, 1 << 30: 1} {
		r.Owned = 0
		reply, err := commandtest.Parse(r.Do("CLUSTER", "GETKEYSINSLOT", fmt.Sprint(slot), fmt.Sprint(limit)))
		distinct := make(map[string]bool)
		for _, key := range reply.Strings() {
			distinct[key] = true
		}
		if err != nil || len(distinct) != min(limit, keys) || len(reply.Items) != len(distinct) || r.Owned != owned {
			t.Errorf("limit %d: %d keys of %d, %d times as an owner, %v", limit, len(distinct), len(reply.Items), r.Owned, err)
		}
	}
}
