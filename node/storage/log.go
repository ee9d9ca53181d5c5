package storage

import (
	"errors"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
)

// Log is Raft's log on disk. It is safe for concurrent use: writers take turns, and readers do not
// wait for a sync.
type Log struct {
	disk         disk // with timer
	segmentBytes int64
	isSalvaged   bool // the segments that were read are not those that meta names
	failure      stickyFailure
	timer        stopwatch // of the disk operation that a writer waits for
	// unsynced is the last frame while it is written and not yet durable. The writer sets it before
	// readers see the entries. After a failed sync it stays.
	unsynced atomic.Pointer[unsynced]

	removing     wait.Mutex // held while entries are removed; taken before all others
	removingWait stopwatch  // of a caller that waits for removing
	metaMu       wait.Mutex // held while meta changes; taken after write
	meta         logMeta

	write        wait.Mutex    // held while entries are added, guards what follows; taken before mu
	preallocator *preallocator // nil until the log is open
	enc          encoder
	locations    []location // of the entries in the frame being written

	mu       sync.RWMutex // guards what follows; a writer may read it without
	closed   bool
	segments []*segment // oldest first, never empty after repair
	first    uint64     // index of entries[0]
	entries  []location // of each entry
	cache    cache
}

var _ raft.MonotonicLogStore = (*Log)(nil)

// IsMonotonic tells Raft that the log must have no gaps.
func (l *Log) IsMonotonic() bool { return true }

// Stalled returns how long the disk operation that a writer waits for has lasted, 0 if there is
// none. A caller that removes entries may wait for several operations of another one.
func (l *Log) Stalled() time.Duration { return max(l.timer.elapsed(), l.removingWait.elapsed()) }

// Err returns the failure that made the log unusable, nil if it works or is just closed.
func (l *Log) Err() error { return l.failure.err() }

// BytesBetween returns how much of the log follows the entry at one index, up to the entry at another, in bytes on
// disk. An index before the log counts all of it.
func (l *Log) BytesBetween(after, upTo uint64) int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return max(l.bytesAfter(after)-l.bytesAfter(upTo), 0)
}

func (l *Log) bytesAfter(index uint64) int64 {
	if len(l.entries) == 0 || index >= l.last() {
		return 0
	}
	return l.bytesFrom(int(max(index+1, l.first) - l.first))
}

// EntriesIn returns how many of the newest entries fit into n bytes on disk.
func (l *Log) EntriesIn(n int64) uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return uint64(len(l.entries) - sort.Search(len(l.entries), func(i int) bool { return l.bytesFrom(i) <= n }))
}

// bytesFrom returns the bytes from the frame of entries[i] to the end.
func (l *Log) bytesFrom(i int) int64 {
	at := l.entries[i]
	n := -at.frame
	for s := len(l.segments) - 1; s >= 0; s-- {
		n += l.segments[s].end.Load()
		if l.segments[s] == at.segment {
			break
		}
	}
	return n
}

func (l *Log) usable() error {
	if l.closed {
		return ErrClosed
	}
	return l.failure.err()
}

// FirstIndex returns the index of the oldest entry, 0 if the log is empty.
func (l *Log) FirstIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if len(l.entries) == 0 {
		return 0, l.usable()
	}
	return l.first, l.usable()
}

// LastIndex returns the index of the newest entry, 0 if the log is empty.
func (l *Log) LastIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.last(), l.usable()
}

func (l *Log) last() uint64 {
	if len(l.entries) == 0 {
		return 0
	}
	return l.first + uint64(len(l.entries)) - 1
}

// GetLog fills out with the entry at index, or returns raft.ErrLogNotFound. Its Data and Extensions
// may be shared with the cache: they are read-only. Damage is fatal and gives ErrCorrupt.
func (l *Log) GetLog(index uint64, out *raft.Log) error { return l.get(index, out, location.read) }

// GetOutline is GetLog, but may leave out the Data and Extensions of a command, and then cannot verify the rest. It is
// for a member that starts: every entry was verified when the log was opened.
func (l *Log) GetOutline(index uint64, out *raft.Log) error {
	return l.get(index, out, location.readOutline)
}

// GetBrief is GetOutline for an entry whose Data and Extensions have more than maxBytes, and GetLog for any other. It
// returns the number of bytes that it has left out. It is only for showing the log to a person, because it does not
// notice if the header of such an entry was damaged after the log was opened.
func (l *Log) GetBrief(index uint64, maxBytes int, out *raft.Log) (omitted int, err error) {
	err = l.get(index, out, func(at location, index uint64, out *raft.Log) error {
		size := at.size - entryHeader
		if size <= maxBytes {
			return at.read(index, out)
		}
		err := at.readOutline(index, out)
		omitted = size - len(out.Data) - len(out.Extensions)
		return err
	})
	return omitted, err
}

func (l *Log) get(index uint64, out *raft.Log, read func(location, uint64, *raft.Log) error) error {
	defer l.failure.report()
	l.mu.RLock()
	defer l.mu.RUnlock()
	if err := l.usable(); err != nil {
		return err
	}
	if len(l.entries) == 0 || index < l.first || index > l.last() {
		return raft.ErrLogNotFound
	}
	if l.cache.get(l.last()-index, out) {
		return nil
	}
	if err := read(l.entries[index-l.first], index, out); err != nil {
		return l.failure.fail(err)
	}
	return nil
}

// locked runs fn as the only writer, after everything written before is durable.
func (l *Log) locked(fn func() error) error {
	l.write.Lock()
	defer l.write.Unlock()
	l.Sync() // usable returns the error
	if err := l.usable(); err != nil {
		return err
	}
	if err := l.preallocator.failure.err(); err != nil {
		return l.failure.fail(err)
	}
	return fn()
}

// active returns the segment that frames are written to.
func (l *Log) active() *segment { return l.segments[len(l.segments)-1] }

// Close closes the log. It is idempotent and waits for the operations under way.
func (l *Log) Close() error {
	l.removing.Lock()
	defer l.removing.Unlock()
	l.write.Lock()
	defer l.write.Unlock()
	l.Sync() // a failure was reported
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	var err error
	if l.preallocator != nil {
		err = l.preallocator.close()
	}
	for _, s := range l.segments {
		err = errors.Join(err, s.close())
	}
	return err
}

// cache keeps the newest entries of the log, as many as fit into limit bytes.
type cache struct {
	limit   int64
	bytes   int64
	entries []raft.Log
}

const entryOverhead = 128 // bytes of a raft.Log without its data

func memoryOf(e *raft.Log) int64 { return int64(entryOverhead + len(e.Data) + len(e.Extensions)) }

// get fills out with the entry that is back entries before the newest.
func (c *cache) get(back uint64, out *raft.Log) bool {
	if back >= uint64(len(c.entries)) {
		return false
	}
	*out = c.entries[len(c.entries)-1-int(back)]
	return true
}

func (c *cache) push(logs []*raft.Log) {
	for _, e := range logs {
		c.entries = append(c.entries, *e)
		c.bytes += memoryOf(e)
	}
	for len(c.entries) > 0 && c.bytes > c.limit {
		c.dropOldest()
	}
}

// dropNewest removes the newest n entries.
func (c *cache) dropNewest(n uint64) {
	for ; n > 0 && len(c.entries) > 0; n-- {
		e := &c.entries[len(c.entries)-1]
		c.bytes -= memoryOf(e)
		*e = raft.Log{}
		c.entries = c.entries[:len(c.entries)-1]
	}
}

// keep removes all but the newest n entries.
func (c *cache) keep(n int) {
	for len(c.entries) > n {
		c.dropOldest()
	}
}

func (c *cache) dropOldest() {
	c.bytes -= memoryOf(&c.entries[0])
	c.entries[0] = raft.Log{}
	c.entries = c.entries[1:]
}
