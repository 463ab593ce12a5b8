package aof

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/disk"
)

// errManifest wraps the error of a manifest that was not written. Afterwards it is unknown
// whether the old or the new one is on disk.
var errManifest = errors.New("aof: the manifest was not written")

// writeManifest replaces the manifest by m. REQUIRES: a.files held.
func (a *AOF) writeManifest(m *Manifest) error {
	err := disk.Replace(a.o.FS, a.path(manifestName(a.o.Name)), tempManifestName(a.o.Name), 0o644, func(f disk.File) error {
		_, err := f.Write(m.Append(nil))
		return err
	})
	if err != nil {
		return fmt.Errorf("%w: %w", errManifest, err)
	}
	a.files.manifest = m
	return nil
}

// makeDir creates the folder of the files.
func (a *AOF) makeDir() error {
	err := a.o.FS.Mkdir(a.dir(), 0o755)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return a.o.FS.SyncDir(a.o.Dir)
}

// newIncr creates an increment that is not in the manifest yet. REQUIRES: a.files held.
func (a *AOF) newIncr(offset int64, identity string) (*appendFile, File, error) {
	a.files.incrSeq = max(a.files.incrSeq+1, a.files.manifest.nextSeq(Incr))
	seq := a.files.incrSeq
	f := File{Name: incrName(a.o.Name, seq), Seq: seq, Kind: Incr}
	file, err := createFile(a.o.FS, a.path(f.Name), offset, identity)
	if err != nil {
		return nil, f, err
	}
	if err := a.o.FS.SyncDir(a.dir()); err != nil {
		return nil, f, errors.Join(err, file.f.Close(), a.o.FS.Remove(a.path(f.Name)))
	}
	return file, f, nil
}

// addIncr creates an increment and adds it to the manifest.
func (a *AOF) addIncr(offset int64, identity string) (*appendFile, error) {
	a.files.Lock()
	defer a.files.Unlock()
	file, f, err := a.newIncr(offset, identity)
	if err != nil {
		return nil, err
	}
	m := a.files.manifest.clone()
	m.Incrs = append(m.Incrs, f)
	if err := a.writeManifest(m); err != nil {
		return nil, errors.Join(err, file.f.Close())
	}
	a.olderBytes.Add(a.currentBytes.Swap(0))
	return file, nil
}

// Rewrite writes the data set as a new base and deletes the files that it replaces. If the
// AOF is on, effects after the snapshot point go to a new increment. Otherwise, enable says
// whether the AOF is on afterwards. Rewrite returns when everything is done; only one can
// run. After an error the files hold the data from before, or at least those of the snapshot.
func (a *AOF) Rewrite(ctx context.Context, enable bool) (err error) {
	if a.rewriting.Swap(true) {
		return ErrBusy
	}
	defer a.rewriting.Store(false)
	switch err = a.makeDir(); {
	case err != nil:
	case a.State() == On:
		err = a.rewriteWhileOn(ctx)
	case enable:
		err = a.rewriteAndStart(ctx)
	default:
		err = a.rewriteWhileOff(ctx)
	}
	if err == nil {
		a.rewrites.Add(1)
		a.rewriteBytes.Store(a.olderBytes.Load() + a.currentBytes.Load())
	}
	a.failReplacement(err)
	return err
}

// failReplacement makes writes fail instead of wait, if they wait for a base that the disk does not take.
func (a *AOF) failReplacement(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if errors.As(err, new(*fs.PathError)) && a.replaced.Load() && a.o.Policy() == Always {
		a.failure.Store(&err)
		a.setStateLocked(Broken)
	}
}

// rewriteWhileOn starts a new increment at the snapshot point and replaces the older files.
func (a *AOF) rewriteWhileOn(ctx context.Context) error {
	t := &rotation{done: make(chan error, 1)}
	snap, err := a.o.TakeSnapshot(ctx, func(Stream) error {
		a.mu.Lock()
		defer a.mu.Unlock()
		w := a.writer.Load()
		if w == nil || w.mu.stopping {
			return ErrClosed
		}
		t.offset = a.o.Log.StartOffset()
		a.mu.rotation = t
		w.wakeUp()
		return nil
	})
	if err != nil {
		return err
	}
	defer snap.Close()
	if err := <-t.done; err != nil {
		return fmt.Errorf("new increment: %w", err)
	}
	a.files.Lock()
	incrs := a.files.manifest.Incrs
	first := incrs[len(incrs)-1]
	a.files.Unlock()
	return a.replaceBase(snap, &first)
}

// rewriteWhileOff writes a base without increments.
func (a *AOF) rewriteWhileOff(ctx context.Context) error {
	snap, err := a.o.TakeSnapshot(ctx, func(Stream) error { return nil })
	if err != nil {
		return err
	}
	defer snap.Close()
	return a.replaceBase(snap, nil)
}

// replaceBase writes snap as the new base. It removes the increments before first, or all
// of them if first is nil.
func (a *AOF) replaceBase(snap Snapshot, first *File) error {
	f, size, err := a.writeBase(snap)
	if err != nil {
		return err
	}
	a.files.Lock()
	defer a.files.Unlock()
	m := &Manifest{Base: &f, History: a.files.manifest.clone().History}
	if old := a.files.manifest.Base; old != nil {
		m.History = append(m.History, File{old.Name, old.Seq, History})
	}
	known := false
	for _, incr := range a.files.manifest.Incrs {
		if first != nil && incr.Seq >= first.Seq {
			m.Incrs = append(m.Incrs, incr)
			known = true
			continue
		}
		m.History = append(m.History, File{incr.Name, incr.Seq, History})
	}
	if first != nil && !known {
		m.Incrs = append(m.Incrs, *first)
	}
	if err := a.writeManifest(m); err != nil {
		return err
	}
	a.olderBytes.Store(size)
	a.dropHistory()
	return nil
}

// writeBase writes snap to a file that is not in the manifest yet.
func (a *AOF) writeBase(snap Snapshot) (f File, size int64, err error) {
	a.files.Lock()
	a.files.baseSeq = max(a.files.baseSeq+1, a.files.manifest.nextSeq(Base))
	f = File{Name: baseName(a.o.Name, a.files.baseSeq, snap.Commands()), Seq: a.files.baseSeq, Kind: Base}
	a.files.Unlock()
	err = disk.Replace(a.o.FS, a.path(f.Name), tempBaseName(a.o.Name), 0o644, func(out disk.File) error {
		if err := snap.Write(out); err != nil {
			return err
		}
		st, err := out.Stat()
		if err == nil {
			size = st.Size()
		}
		return err
	})
	if err != nil {
		return f, 0, fmt.Errorf("base %s: %w", f.Name, err)
	}
	return f, size, nil
}

// dropHistory deletes the files that are no longer needed. The manifest names each of them
// until it is deleted. REQUIRES: a.files held.
func (a *AOF) dropHistory() {
	if a.o.KeepHistory() || len(a.files.manifest.History) == 0 {
		return
	}
	m := a.files.manifest.clone()
	m.History = nil
	for _, f := range a.files.manifest.History {
		if err := a.o.FS.Remove(a.path(f.Name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			a.log.Warn("could not remove an old file of the append-only file", zap.String("file", f.Name), zap.Error(err))
			m.History = append(m.History, f)
		}
	}
	if err := a.writeManifest(m); err != nil {
		a.log.Warn("could not remove the names of deleted files from the manifest", zap.Error(err))
	}
}

// rewriteAndStart starts an increment at the snapshot point of a new base. One manifest
// adds both.
func (a *AOF) rewriteAndStart(ctx context.Context) error {
	a.files.Lock()
	file, f, err := a.newIncr(0, "")
	a.files.Unlock()
	if err != nil {
		return err
	}
	var w *writer
	snap, err := a.o.TakeSnapshot(ctx, func(s Stream) error {
		a.mu.Lock()
		defer a.mu.Unlock()
		at := s.Offset
		reader, err := a.o.Log.NewReader(at, maxLagFactor*a.o.LagBytes)
		if err != nil {
			return err
		}
		a.o.Log.TrackSlots()
		a.o.Log.KeepActive(true)
		file.addIdentity(s.Identity)
		file.addChecksum(at) // the first one with a known offset
		w = newWriter(a, file, reader, at, s)
		w.mu.provisional = true
		a.writer.Store(w)
		a.synced.Store(at)
		a.written.Store(at)
		a.setStateLocked(Starting)
		return nil
	})
	if err != nil {
		err = errors.Join(err, file.f.Close(), a.o.FS.Remove(a.path(f.Name)))
		return err
	}
	defer snap.Close()
	go w.run()
	if err := a.replaceBase(snap, &f); err != nil {
		a.abandon(w)
		if !errors.Is(err, errManifest) {
			err = errors.Join(err, a.o.FS.Remove(a.path(f.Name)))
		}
		return err
	}
	// The manifest names the increment now, so the file stays even if its writer has ended.
	if err = a.confirm(w); err != nil {
		a.abandon(w)
	}
	return err
}

// confirm makes the increment of a provisional writer valid, because its base is complete.
func (a *AOF) confirm(w *writer) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if w.mu.stopping && w.mu.why == nil {
		return ErrClosed
	}
	if w.mu.why != nil {
		return fmt.Errorf("the new increment ended before its base was there: %w", w.mu.why)
	}
	w.mu.provisional = false
	a.failure.Store(nil)
	a.setStateLocked(On)
	w.wakeUp()
	return nil
}

// abandon ends a provisional writer whose base has failed.
func (a *AOF) abandon(w *writer) {
	a.mu.Lock()
	if a.writer.Load() == w {
		w.mu.stopping, w.mu.until = true, 0
		w.wakeUp()
	}
	a.mu.Unlock()
	<-w.done
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.State() == Starting {
		a.setStateLocked(Broken)
	}
}
