package storage

import (
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"runtime"

	"github.com/hashicorp/raft"
)

const (
	// chunk is how much is written at a time.
	chunk = 256 << 10
	// window is how much the kernel may hold that it has not started to write to the disk; as much
	// again is on its way. Without a bound the whole snapshot would be flushed at once at its end,
	// and every sync of the log would wait for it.
	window = 1 << 20
)

// snapshotWriter writes a snapshot. One goroutine uses it.
type snapshotWriter struct {
	store   *SnapshotStore
	tmp     disk // the directory of the unfinished snapshot
	tmpName string
	meta    snapshotMeta
	file    *os.File
	buf     []byte
	started int64 // bytes that the kernel has started to write to the disk
	closed  bool
	err     error // the first failure; Close does not publish after it
}

func newSnapshotWriter(s *SnapshotStore, meta raft.SnapshotMeta) (*snapshotWriter, error) {
	w := &snapshotWriter{store: s, tmpName: meta.ID + tmpSuffix, meta: snapshotMeta{SnapshotMeta: meta}, buf: make([]byte, 0, chunk)}
	w.tmp = s.disk.in(w.tmpName)
	if err := s.disk.mkdir(w.tmpName); err != nil {
		return nil, fmt.Errorf("create snapshot: %w", err)
	}
	var err error
	if w.file, err = w.tmp.create(snapshotStateFile); err != nil {
		return nil, errors.Join(fmt.Errorf("create snapshot: %w", err), s.disk.remove(w.tmpName))
	}
	s.logger.Debug("writing a snapshot", "id", meta.ID)
	return w, nil
}

// ID implements raft.SnapshotSink.
func (w *snapshotWriter) ID() string { return w.meta.ID }

// Write implements raft.SnapshotSink.
func (w *snapshotWriter) Write(b []byte) (int, error) {
	n := len(b)
	w.store.moved.Add(int64(n))
	for len(b) > 0 && w.err == nil {
		part := min(len(b), chunk-len(w.buf))
		if part == chunk {
			w.flush(b[:part]) // no need to copy it first
		} else if w.buf = append(w.buf, b[:part]...); len(w.buf) == chunk {
			w.flush(w.buf)
			w.buf = w.buf[:0]
		}
		b = b[part:]
	}
	return n - len(b), w.err
}

// flush writes b to the file, and lets other goroutines run before it continues.
func (w *snapshotWriter) flush(b []byte) {
	if w.err != nil {
		return
	}
	if err := w.tmp.writeAt(w.file, b, w.meta.Size); err != nil {
		w.err = fmt.Errorf("write snapshot: %w", err)
		return
	}
	w.meta.StateCRC32C = crc32.Update(w.meta.StateCRC32C, castagnoli, b)
	w.meta.Size += int64(len(b))
	runtime.Gosched()
	if w.meta.Size-w.started >= window {
		w.err = w.startDisk()
	}
}

// startDisk makes the kernel write the newest window to the disk, and waits for the one before.
func (w *snapshotWriter) startDisk() error {
	before := max(w.started-window, 0)
	err := startWriting(w.file, w.started, w.meta.Size-w.started)
	if err == nil && before < w.started {
		err = finishWriting(w.file, before, w.started-before)
	}
	w.started = w.meta.Size
	if err != nil {
		return fmt.Errorf("sync snapshot: %w", err)
	}
	return nil
}

// Close implements raft.SnapshotSink: when it returns nil, the snapshot is durable and the newest.
func (w *snapshotWriter) Close() error {
	if w.closed {
		return w.err
	}
	w.closed = true
	w.flush(w.buf)
	if w.err == nil {
		w.err = w.tmp.sync(w.file)
	}
	w.err = errors.Join(w.err, w.file.Close())
	if w.err == nil {
		w.err = w.finish()
	}
	if w.err != nil {
		w.err = errors.Join(fmt.Errorf("finish snapshot: %w", w.err), w.store.disk.remove(w.tmpName))
		return w.err
	}
	w.store.logger.Debug("snapshot written", "id", w.meta.ID, "bytes", w.meta.Size)
	w.store.publish(&w.meta)
	return nil
}

// finish writes the description of the snapshot, and gives its directory the final name.
func (w *snapshotWriter) finish() error {
	data, err := sealJSON(w.meta)
	if err != nil {
		return err
	}
	if err := w.tmp.replace(snapshotMetaFile, data); err != nil {
		return err
	}
	if err := w.store.disk.rename(w.tmpName, w.meta.ID); err != nil {
		return err
	}
	return w.store.disk.syncNames()
}

// Cancel implements raft.SnapshotSink.
func (w *snapshotWriter) Cancel() error {
	if w.closed {
		return nil
	}
	w.closed = true
	return errors.Join(w.file.Close(), w.store.disk.remove(w.tmpName))
}
