package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

// DeleteRange removes the entries from lo to hi, which must be a prefix, a suffix or all of the
// log; nil means the removal is durable. While it removes a prefix, writers do not wait for its
// disk operations.
func (l *Log) DeleteRange(lo, hi uint64) error {
	defer l.failure.report()
	l.removingWait.start()
	l.removing.Lock()
	l.removingWait.stop()
	defer l.removing.Unlock()
	var old []*segment // no longer a part of the log
	var prefix bool
	d := l.disk
	err := l.locked(func() (err error) {
		if len(l.entries) == 0 || lo > hi || hi < l.first || lo > l.last() {
			return nil
		}
		switch {
		case lo <= l.first && hi >= l.last():
			old, err = l.reset()
		case lo <= l.first:
			prefix = true
		case hi >= l.last():
			err = l.truncate(lo)
		default:
			return fmt.Errorf("delete entries %d to %d: the log has entries %d to %d", lo, hi, l.first, l.last())
		}
		return l.failure.fail(err)
	})
	if err == nil && prefix {
		d = d.untimed()
		old, err = l.compact(d, hi+1)
	}
	if err != nil {
		return err
	}
	return l.failure.fail(removeSegments(d, old))
}

// reset continues in a new segment, which alone is the log.
func (l *Log) reset() ([]*segment, error) {
	s, err := l.startSegment(func(m *logMeta) { m.firstSegment, m.first = m.lastSegment, 0 }, 0)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries, l.first = nil, 0
	l.cache.keep(0)
	return l.detach(s.number), nil
}

// compact makes the log begin at entry first, one of its own. Only removing is held: meanwhile
// entries are added, but none is removed, nor are files.
func (l *Log) compact(d disk, first uint64) ([]*segment, error) {
	l.mu.RLock()
	before := l.entries
	rest := before[first-l.first:]
	l.mu.RUnlock()
	oldest := rest[0].segment.number
	if err := l.saveMeta(d, func(m *logMeta) { m.firstSegment, m.first = oldest, first }); err != nil {
		return nil, l.failure.fail(err)
	}
	kept := append(make([]location, 0, len(rest)+len(rest)/4), rest...)
	var old []*segment
	err := l.locked(func() error {
		l.mu.Lock() // waits for the readers of the oldest files
		defer l.mu.Unlock()
		l.entries, l.first = append(kept, l.entries[len(before):]...), first
		l.cache.keep(len(l.entries))
		old = l.detach(oldest)
		return nil
	})
	return old, err
}

// detach takes the segments before number, which hold no entries of the log any more, out of it.
// Call it with mu held.
func (l *Log) detach(number uint64) (old []*segment) {
	for l.segments[0].number < number {
		old, l.segments = append(old, l.segments[0]), l.segments[1:]
	}
	return old
}

// removeSegments removes files. The next start removes those that a crash leaves.
func removeSegments(d disk, old []*segment) error {
	var err error
	for _, s := range old { // each is closed, also after a failure: nobody else has them
		if err = errors.Join(err, s.close()); err == nil {
			err = d.remove(s.name)
		}
	}
	if err != nil {
		return fmt.Errorf("remove segment: %w", err)
	}
	return nil
}

// truncate appends a frame that withdraws the entries from index from on, so that nothing written
// is ever overwritten.
func (l *Log) truncate(from uint64) error {
	l.enc.begin()
	l.locations = l.locations[:0]
	if err := l.append(frame{kind: kindTruncate, first: from}, false); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cache.dropNewest(l.last() - from + 1)
	l.entries = l.entries[:from-l.first]
	return nil
}

// logMeta says which segments make the log, so that a lost file is noticed:
//
//	0       4   8               16             24            32       36
//	| magic | 0 | first segment | last segment | first index | CRC32C |
type logMeta struct {
	firstSegment, lastSegment uint64
	first                     uint64 // index of the first entry; 0 for that of the first frame
}

const (
	logMetaMagic = 0x6b76_6d31
	logMetaBytes = 36
	logMetaFile  = "meta"
)

// saveMeta changes the log's meta, on disk first.
func (l *Log) saveMeta(d disk, change func(*logMeta)) error {
	d.timer.start() // another goroutine may hold metaMu
	defer d.timer.stop()
	l.metaMu.Lock()
	defer l.metaMu.Unlock()
	m := l.meta
	change(&m)
	if err := d.replace(logMetaFile, m.encode()); err != nil {
		return fmt.Errorf("write log meta: %w", err)
	}
	l.meta = m
	return nil
}

func (m logMeta) encode() []byte {
	b := make([]byte, logMetaBytes)
	binary.LittleEndian.PutUint32(b, logMetaMagic)
	binary.LittleEndian.PutUint64(b[8:], m.firstSegment)
	binary.LittleEndian.PutUint64(b[16:], m.lastSegment)
	binary.LittleEndian.PutUint64(b[24:], m.first)
	binary.LittleEndian.PutUint32(b[32:], crc32.Checksum(b[:32], castagnoli))
	return b
}

func readLogMeta(d disk) (logMeta, error) {
	b, err := d.readFile(logMetaFile)
	if err != nil {
		return logMeta{}, fmt.Errorf("read log meta: %w", err)
	}
	path := d.path(logMetaFile)
	if len(b) != logMetaBytes || binary.LittleEndian.Uint32(b) != logMetaMagic {
		return logMeta{}, corrupt(path, 0, "not a log meta file")
	}
	want, got := binary.LittleEndian.Uint32(b[32:]), crc32.Checksum(b[:32], castagnoli)
	if want != got {
		return logMeta{}, corrupt(path, 32, "checksum: expected %08x, found %08x", want, got)
	}
	return logMeta{binary.LittleEndian.Uint64(b[8:]), binary.LittleEndian.Uint64(b[16:]), binary.LittleEndian.Uint64(b[24:])}, nil
}
