package storage

import (
	"errors"
	"fmt"
	"io"
	"slices"
)

// salvage reads what is left of a damaged log, and changes no byte. It keeps the first unbroken run of entries that
// goes beyond the index of the snapshot. For example, if segment 3 of 4 is missing, it keeps the segments 1 and 2,
// unless the snapshot has all their entries.
//
// It ignores the meta file, so it also finds the entries that a compaction has left in the oldest segment. It accepts
// only missing bytes: wrong ones give ErrCorrupt, because somebody may still be able to repair them.
func (l *Log) salvage(snapshot uint64) error {
	l.isSalvaged = true
	used, err := usedSegments(l.disk, 0)
	if err := errors.Join(err, l.discard()); err != nil {
		return err
	}
	var buffers readBuffers
	for _, open := range used {
		if !l.isContinuedBy(open) {
			if l.last() > snapshot {
				break
			}
			if err := l.discard(); err != nil {
				return err
			}
		}
		if tail, err := l.replay(open.segment, &buffers); err != nil && !isIncomplete(tail) {
			return err
		}
	}
	return nil
}

// isContinuedBy reports whether the segment with an open frame follows the last one that was read, without a gap.
func (l *Log) isContinuedBy(open frame) bool {
	return len(l.entries) > 0 && l.active().torn == 0 && open.segment == l.active().number+1 && open.first == l.last()+1
}

// discard forgets the segments that were read, and leaves their files to repair.
func (l *Log) discard() (err error) {
	for _, s := range l.segments {
		err = errors.Join(err, s.close())
	}
	l.segments, l.entries, l.first = nil, nil, 0
	return err
}

// isIncomplete reports whether the invalid frame at the beginning of b lacks bytes: the file ends within the frame, or
// one of the frame's sectors is zeros.
func isIncomplete(b []byte) bool {
	size, _ := frameSize(b)
	if size = max(size, sector); size > len(b) {
		return len(b) > 0
	}
	return slices.ContainsFunc(slices.Collect(slices.Chunk(b[:size], sector)), allZero)
}

// usedSegments returns the open frames of the segments from a number on that have further frames.
func usedSegments(d disk, from uint64) (used []frame, err error) {
	found, err := listSegments(d)
	for _, n := range found {
		if n < from {
			continue
		}
		f, err := d.open(segmentName(n))
		if err != nil {
			return nil, fmt.Errorf("open segment: %w", err)
		}
		head, err := io.ReadAll(io.LimitReader(f, 2*sector))
		if err := errors.Join(err, f.Close()); err != nil {
			return nil, fmt.Errorf("read segment: %w", err)
		}
		if len(head) > sector && !allZero(head[sector:]) {
			open, _, _ := decodeFrame(head, new([]byte)) // replay reports a damaged one
			used = append(used, frame{kind: kindOpen, segment: n, first: open.first})
		}
	}
	return used, err
}
