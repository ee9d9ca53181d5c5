// Package storage keeps what a member has on disk: its identity, Raft's log and vote, and the
// snapshots, in a directory that one process holds. What was acknowledged is there after a crash or
// a power failure. Damage is noticed and never passed on: every record has a checksum, and the
// first failure of the disk is final. See DESIGN.md.
package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/internal/timing/slow"
	"kv/node/latency"
)

var (
	// ErrCorrupt is wrapped by every error about bytes that are not those that were written.
	// Nothing was changed on disk when it is returned.
	ErrCorrupt = errors.New("the data is damaged")
	// ErrClosed is returned by every call after Close.
	ErrClosed = errors.New("the log is closed")
)

// ReplaceMember is the advice for a member whose data is damaged or missing. It must not continue without
// data that it has acknowledged.
const ReplaceMember = "if other members have the data, remove this one from the cluster, empty its data directory and join again"

// corrupt describes damage at an offset (bytes) of a file, and what to do.
func corrupt(path string, offset int64, format string, args ...any) error {
	return fmt.Errorf("%w: %s at offset %d: %s; %s", ErrCorrupt, path, offset, fmt.Sprintf(format, args...), ReplaceMember)
}

// sealJSON encodes a struct as a JSON object whose last field is the checksum of everything before
// it.
func sealJSON(v any) ([]byte, error) {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode: %w", err)
	}
	object := data[:len(data)-len("\n}")]
	return append(object, seal(object)...), nil
}

// unsealJSON decodes what sealJSON returned. It notices every flipped bit.
func unsealJSON(data []byte, v any) error {
	end := len(data) - len(seal(nil))
	if end < 0 || string(data[end:]) != seal(data[:end]) {
		return errors.New("wrong checksum")
	}
	return json.Unmarshal(data, v)
}

// seal returns the end of a JSON object, which always has the same length.
func seal(object []byte) string {
	return fmt.Sprintf(",\n  \"crc32c\": \"%08x\"\n}\n", crc32.Checksum(object, castagnoli))
}

// Options tunes the stores of a member. The zero value is ready for use.
type Options struct {
	// SegmentBytes is the size of a log file, rounded up to a sector; 64 MiB if zero.
	SegmentBytes int64
	// CacheBytes bounds the recent log entries in memory; 16 MiB if zero, no cache if negative.
	CacheBytes int64
	// OnFatal is called once for the log and once for the vote, with the first error that makes it
	// unusable, by the caller that met it and with no lock held. It may close the stores.
	OnFatal func(error)
	// Clock is the time that has passed, by which Log.Stalled measures. It must not go back, and
	// should stop while the process is paused. Default: the monotonic clock.
	Clock func() time.Duration
	// Syncs measures the syncs of the log and of the vote. Default: none.
	Syncs *latency.Histogram
	// Logger reports snapshots. Default: discard.
	Logger *slog.Logger
}

func (o Options) withDefaults() Options {
	if o.SegmentBytes <= 0 {
		o.SegmentBytes = 64 << 20
	}
	o.SegmentBytes = (o.SegmentBytes + sector - 1) / sector * sector
	if o.CacheBytes == 0 {
		o.CacheBytes = 16 << 20
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o
}

// Stores are what Raft keeps in the data directory of a member.
type Stores struct {
	Log       *Log
	Vote      *VoteStore
	Snapshots *SnapshotStore
	Lineage   *LineageStore
	// Migrated is Identity.Migrated.
	Migrated bool

	slow *slow.Disk
}

// The names of the stores in the data directory.
const (
	logDir       = "log"
	voteFile     = "vote"
	snapshotsDir = "snapshots"
)

// CreateStores makes the empty stores of a node that is about to become a member. It is called
// before the identity says so: a member without a log has lost it, and must not start as if it
// never had one. It refuses with ErrCorrupt the stores of another member, whose entries would pass
// for those of the cluster.
func (d *Dir) CreateStores(o Options) error {
	s, err := d.openStores(o)
	if err != nil {
		return err
	}
	used, err := raft.HasExistingState(s.Log, s.Vote, s.Snapshots)
	if err == nil && used {
		err = fmt.Errorf("%w: %s has the log of another member; choose an empty data directory", ErrCorrupt, d.Path())
	}
	return errors.Join(err, s.Close())
}

// DiscardStores removes the stores, durably. It is only for a node that has never been a member with them.
func (d *Dir) DiscardStores() error {
	for _, name := range []string{snapshotsDir, logDir, voteFile} {
		if err := d.RemoveFile(name); err != nil {
			return fmt.Errorf("discard the stores: %w", err)
		}
	}
	return nil
}

// OpenStores opens the stores of a member. It refuses what is damaged, missing, or does not fit
// together.
func (d *Dir) OpenStores(o Options) (*Stores, error) {
	for _, name := range []string{logDir, voteFile} {
		if ok, err := d.disk.exists(name); err != nil {
			return nil, fmt.Errorf("open data directory: %w", err)
		} else if !ok {
			return nil, fmt.Errorf("%w: %s is missing; %s", ErrCorrupt, d.disk.path(name), ReplaceMember)
		}
	}
	s, err := d.openStores(o)
	if err != nil {
		return nil, err
	}
	if err := s.Reconcile(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	id, _ := d.Identity() // kv recover opens the stores of a member whose identity is damaged
	s.Migrated = id.Migrated
	return s, nil
}

func (d *Dir) openStores(o Options) (_ *Stores, err error) {
	o = o.withDefaults()
	s := &Stores{Lineage: &LineageStore{disk: d.disk}, slow: new(slow.Disk)}
	watched := d.disk
	watched.slow = s.slow
	defer func() {
		if err != nil {
			s.Close()
		}
	}()
	if s.Vote, err = openVote(watched, voteFile, o); err != nil {
		return nil, fmt.Errorf("open vote file: %w", err)
	}
	if err = d.disk.mkdir(logDir); err != nil {
		return nil, fmt.Errorf("create log directory: %w", err)
	}
	if s.Log, err = openLog(watched.in(logDir), o); err != nil {
		return nil, fmt.Errorf("open log: %w", err)
	}
	// The log is cut because of what is in the snapshots: their directory must be durable before.
	if err = d.disk.mkdir(snapshotsDir); err != nil {
		return nil, fmt.Errorf("create snapshots directory: %w", err)
	}
	if s.Snapshots, err = openSnapshots(d.disk.in(snapshotsDir), o.Logger); err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	return s, nil
}

// Close closes the stores. It is idempotent and waits for the disk.
func (s *Stores) Close() error {
	var err error
	if s.Log != nil {
		err = s.Log.Close()
	}
	if s.Vote != nil {
		err = errors.Join(err, s.Vote.Close())
	}
	if s.Lineage != nil {
		err = errors.Join(err, s.Lineage.close())
	}
	return err
}

// Stalled returns how long the disk operation that the log or the vote waits for has lasted, 0 if
// there is none.
func (s *Stores) Stalled() time.Duration { return max(s.Log.Stalled(), s.Vote.timer.elapsed()) }

// SlowSync returns how long a recent sync of the log or the vote took if it was slow, and otherwise 0.
func (s *Stores) SlowSync() time.Duration {
	if s.slow == nil { // the Stores were put together by the caller
		return 0
	}
	return s.slow.Sync()
}

// Reconcile removes the log if the newest snapshot replaces it: it was installed, and does not end
// with an entry of the log. It refuses a log that does not reach back
// to the snapshot, and a damaged snapshot whose entries are not in the log: right after an
// installation the log is empty, and the member would start with less than it has confirmed.
func (s *Stores) Reconcile() error {
	snapshot, _ := s.Snapshots.Newest()
	first, err := s.Log.FirstIndex()
	if err != nil {
		return fmt.Errorf("read log: %w", err)
	}
	last, err := s.Log.LastIndex()
	if err != nil {
		return fmt.Errorf("read log: %w", err)
	}
	if first > snapshot.Index+1 {
		return fmt.Errorf("%w: log entries are missing: the log begins at index %d, but the newest snapshot ends at %d; %s",
			ErrCorrupt, first, snapshot.Index, ReplaceMember)
	}
	if damaged := s.Snapshots.unreadable; damaged.index > max(last, snapshot.Index) {
		return fmt.Errorf("%w: it ends at index %d, and the log at %d; %s", damaged.err, damaged.index, last, ReplaceMember)
	}
	if last == 0 || snapshot.Index == 0 {
		return nil
	}
	replaced := last < snapshot.Index
	if !replaced && first <= snapshot.Index {
		var entry raft.Log
		if err := s.Log.GetLog(snapshot.Index, &entry); err != nil {
			return fmt.Errorf("read log: %w", err)
		}
		replaced = entry.Term != snapshot.Term
	}
	if !replaced {
		return nil
	}
	if err := s.Log.DeleteRange(first, last); err != nil {
		return fmt.Errorf("delete log entries that the snapshot replaces: %w", err)
	}
	return nil
}
