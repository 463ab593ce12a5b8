package transfer

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/persist/rdb"
)

// maxString bounds the length of one string in an RDB or a payload.
const maxString = 4 << 30

// deleteCopied deletes the keys that were written for the previous history: the source may no
// longer have them.
func (f *Flow) deleteCopied(ctx context.Context) error {
	err := f.withGate(ctx, func() error {
		f.expiries.reset()
		return nil
	})
	if err != nil {
		return err
	}
	f.phase.Store(int32(Loading))
	f.position.Store(f.history.offset)
	f.keys.Store(0)
	f.skipped.Store(0)
	f.restarts.Store(f.link.restarted.Load())
	err = f.written.each(func(key []byte) error {
		return f.withGate(ctx, func() error {
			return f.sender.Send(Op{Keys: [][]byte{key}, Args: [][]byte{word("UNLINK"), key}})
		})
	})
	if err != nil {
		return fmt.Errorf("deleting the previous copy: %w", err)
	}
	f.written.clear()
	return nil
}

func newSnapshotReader(src io.Reader) *rdb.Reader {
	return rdb.NewReader(bufio.NewReaderSize(src, 256<<10), rdb.ReaderOptions{MaxDB: 1 << 30, MaxString: maxString})
}

// Probe reads a snapshot of a server as a Flow does, and discards the requests that would copy database
// db. It returns the error with which a Flow would fail on that snapshot. It adds each key of db to keys.
func Probe(ctx context.Context, ep Endpoint, db int, keys *atomic.Int64) error {
	src, err := Sync(ctx, ep, SyncOptions{})
	if err != nil {
		return err
	}
	defer src.Close()
	r := newSnapshotReader(src.RDB())
	encoder := Encoder{Replace: true, Emit: func(Op) error { return nil }}
	for {
		ev, err := r.Next()
		switch {
		case err != nil || ev == rdb.EventEnd:
			return err
		case !r.Importing.Empty():
			return ErrMoving
		case ev == rdb.EventKey && r.Key.DB == db:
			if err := encoder.Key(r); err != nil {
				return err
			}
			keys.Add(1)
		}
	}
}

// load copies the keys of the RDB.
func (f *Flow) load() error {
	r := newSnapshotReader(f.history.rdb)
	for {
		ev, err := r.Next()
		if err != nil {
			return err
		}
		if f.history.replaced.Load() {
			return ErrRestarted
		}
		if !r.Importing.Empty() {
			return ErrMoving
		}
		switch ev {
		case rdb.EventKey:
			if r.Key.DB != f.o.DB {
				f.skipped.Add(1)
				continue
			}
			if err := f.encoder.Key(r); err != nil {
				return err
			}
			f.keys.Add(1)
		case rdb.EventAux:
			// If the source is itself a replica, its stream continues in a selected database.
			if r.Aux.Name == "repl-stream-db" {
				f.machine.SelectDB(database([]byte(r.Aux.Value)))
			}
		case rdb.EventEnd:
			return nil
		}
	}
}
