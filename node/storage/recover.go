package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
)

// openLog opens the log in a directory, or makes one, and verifies every frame. Damage gives
// ErrCorrupt and changes no byte; only a torn frame at the end is cleared.
func openLog(d disk, o Options) (*Log, error) {
	l := &Log{segmentBytes: o.SegmentBytes}
	l.timer.clock, l.removingWait.clock = o.Clock, o.Clock
	d.timer, d.syncs = &l.timer, o.Syncs
	l.disk = d
	l.failure.onFatal = o.OnFatal
	l.cache.limit = o.CacheBytes
	if err := l.load(); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	l.preallocator = startPreallocator(d, l.active())
	return l, nil
}

func (l *Log) load() error {
	files, err := l.disk.list()
	if err != nil {
		return fmt.Errorf("list log: %w", err)
	}
	var found []string // segments
	for _, f := range files {
		if strings.HasSuffix(f.Name(), ".seg") {
			found = append(found, f.Name())
		}
	}
	if l.meta, err = readLogMeta(l.disk); errors.Is(err, fs.ErrNotExist) {
		return l.create(found)
	} else if err != nil {
		return err
	}
	var tail []byte
	var buffers readBuffers
	for n := l.meta.firstSegment; n <= l.meta.lastSegment; n++ {
		if tail, err = l.replay(n, &buffers); err != nil {
			return err
		}
	}
	if err := l.dropCompacted(); err != nil {
		return err
	}
	if err := l.recoverTail(tail); err != nil {
		return err
	}
	return l.removeLeftovers(found)
}

// create makes a new log, unless files show that there was one.
func (l *Log) create(found []string) error {
	for _, name := range found {
		b, err := l.disk.readFile(name)
		if err != nil {
			return fmt.Errorf("read segment: %w", err)
		}
		if name != segmentName(1) || len(b) > sector && !allZero(b[sector:]) {
			return corrupt(l.disk.path(logMetaFile), 0, "the file is missing, but %s exists", l.disk.path(name))
		}
	}
	s, err := createSegment(l.disk, 1, l.segmentBytes)
	if err != nil {
		return err
	}
	if err := l.addSegment(s, func(m *logMeta) { m.firstSegment = 1 }, 0); err != nil {
		return errors.Join(err, s.close())
	}
	return nil
}

// readBuffers are used for one segment after the other: to allocate 64 MiB each time would be most
// of what reading costs.
type readBuffers struct{ file, frame []byte }

// read returns the content of a file, valid until the next call.
func (r *readBuffers) read(f *os.File) ([]byte, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	size := int(info.Size())
	r.file = slices.Grow(r.file[:0], size)[:size]
	_, err = io.ReadFull(f, r.file)
	return r.file, err
}

// replay reads a segment. It returns what follows the frames: zeros or, in the last segment, a torn
// frame. The result shares the buffers.
func (l *Log) replay(n uint64, buffers *readBuffers) (tail []byte, err error) {
	s := &segment{number: n, name: segmentName(n), limit: l.segmentBytes}
	path := l.disk.path(s.name)
	s.file, err = l.disk.open(s.name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, corrupt(path, 0, "the file is missing")
	}
	if err != nil {
		return nil, fmt.Errorf("open segment: %w", err)
	}
	l.segments = append(l.segments, s)
	b, err := buffers.read(s.file)
	if err != nil {
		return nil, fmt.Errorf("read segment: %w", err)
	}
	at := 0
	for at < len(b) {
		f, size, err := decodeFrame(b[at:], &buffers.frame)
		if err != nil {
			break
		}
		if f.segment != n || (at == 0) != (f.kind == kindOpen) {
			return nil, corrupt(path, int64(at), "unexpected frame of segment %d, type %d", f.segment, f.kind)
		}
		if err := l.apply(s, int64(at), f); err != nil {
			return nil, corrupt(path, int64(at), "%v", err)
		}
		s.last = int64(at)
		at += size
	}
	s.end.Store(int64(at))
	s.size.Store(int64(len(b)) / sector * sector)
	if at == 0 {
		return nil, corrupt(path, 0, "the segment has no first frame")
	}
	if !allZero(b[at:]) && (n != l.meta.lastSegment || !isTorn(b[at:])) {
		return nil, corrupt(path, int64(at), "the frame has the wrong checksum")
	}
	return b[at:], nil
}

// apply does to the entries in memory what the frame at an offset of a segment says.
func (l *Log) apply(s *segment, at int64, f frame) error {
	switch f.kind {
	case kindOpen:
		if len(l.entries) > 0 && f.first != l.last()+1 {
			return fmt.Errorf("segment starts at entry %d, expected entry %d", f.first, l.last()+1)
		}
	case kindTruncate:
		if len(l.entries) > 0 && f.first <= l.last() {
			l.entries = l.entries[:max(f.first, l.first)-l.first]
		}
	case kindEntries:
		if len(l.entries) > 0 && f.first != l.last()+1 {
			return fmt.Errorf("frame starts at entry %d, expected entry %d", f.first, l.last()+1)
		}
		return l.addEntries(s, at, f)
	default:
		return fmt.Errorf("unknown frame type %d", f.kind)
	}
	return nil
}

func (l *Log) addEntries(s *segment, at int64, f frame) error {
	var e raft.Log
	offset := 0
	for i := range uint64(f.count) {
		n, err := decodeEntry(f.payload[offset:], &e)
		if err != nil {
			return err
		}
		if e.Index != f.first+i {
			return fmt.Errorf("expected entry %d, found %d", f.first+i, e.Index)
		}
		if len(l.entries) == 0 {
			l.first = e.Index
		}
		l.entries = append(l.entries, location{s, at, frameHeader + offset, n})
		offset += n
	}
	if offset != len(f.payload) {
		return fmt.Errorf("frame has %d bytes after its %d entries", len(f.payload)-offset, f.count)
	}
	return nil
}

// dropCompacted drops the entries that a compaction removed.
func (l *Log) dropCompacted() error {
	first := l.meta.first
	if first == 0 {
		return nil
	}
	if len(l.entries) == 0 || first < l.first || first > l.last() {
		return corrupt(l.disk.path(logMetaFile), 24, "the log should start at entry %d, but has entries %d to %d", first, l.first, l.last())
	}
	l.entries, l.first = l.entries[first-l.first:], first
	return nil
}

// isTorn reports whether b, which starts with an invalid frame, can only be a write that never
// completed. Before it, the segment was durable zeros, and a sector is written whole or not at all:
// so one of its sectors is still zeros. And no frame was written after it. Everything else is
// damage to what may have been acknowledged.
func isTorn(b []byte) bool {
	if len(b) < sector {
		return false
	}
	for at := sector; at < len(b); at += sector {
		if _, ok := frameSize(b[at:]); ok {
			return false
		}
	}
	if allZero(b[:sector]) {
		return true
	}
	size, ok := frameSize(b)
	if !ok || size > len(b) {
		return false
	}
	for at := sector; at < size; at += sector {
		if allZero(b[at : at+sector]) {
			return true
		}
	}
	return false
}

// recoverTail makes durable what was just read. A process that was killed between a write and its
// sync leaves a frame, or a meta file, that only the page cache has. After a failed sync the kernel
// even considers it written; so the last frame is written again. The tail, a torn frame or zeros,
// is cleared in the same sync: until that has succeeded, it stays torn.
func (l *Log) recoverTail(tail []byte) error {
	s := l.active()
	if !allZero(tail) { // which is much faster than TrimRight, and nearly always enough
		n := (len(bytes.TrimRight(tail, "\x00")) + sector - 1) / sector * sector
		if err := l.disk.writeAt(s.file, make([]byte, n), s.end.Load()); err != nil {
			return fmt.Errorf("clear torn frame: %w", err)
		}
	}
	frame := make([]byte, s.end.Load()-s.last)
	if _, err := s.file.ReadAt(frame, s.last); err != nil {
		return fmt.Errorf("read last frame: %w", err)
	}
	if err := l.disk.writeAt(s.file, frame, s.last); err != nil {
		return fmt.Errorf("rewrite last frame: %w", err)
	}
	if err := l.disk.sync(s.file); err != nil {
		return err
	}
	return l.disk.syncNames()
}

// removeLeftovers removes the segments before and after those of the log. A crash leaves old ones,
// and Close a prepared one.
func (l *Log) removeLeftovers(found []string) error {
	for _, name := range found {
		var n uint64
		if _, err := fmt.Sscanf(name, "%016x.seg", &n); err != nil {
			continue
		}
		if n >= l.meta.firstSegment && n <= l.meta.lastSegment {
			continue
		}
		if err := l.disk.remove(name); err != nil {
			return fmt.Errorf("remove segment: %w", err)
		}
	}
	return nil
}
