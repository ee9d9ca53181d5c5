// Package storage keeps what a member has on disk: its identity, Raft's log and vote, and the
// snapshots, in a directory that one process holds. What was acknowledged is there after a crash or
// a power failure. Damage is noticed and never passed on: every record has a checksum, and the
// first failure of the disk is final. See DESIGN.md.
package storage

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/speed"
)

var (
	// ErrCorrupt is wrapped by every error about bytes that are not those that were written.
	// Nothing was changed on disk when it is returned.
	ErrCorrupt = errors.New("the data is damaged")
	// ErrClosed is returned by every call after Close.
	ErrClosed = errors.New("the log is closed")
)

// corrupt describes damage at an offset (bytes) of a file.
func corrupt(path string, offset int64, format string, args ...any) error {
	return fmt.Errorf("%w: %s at offset %d: %s", ErrCorrupt, path, offset, fmt.Sprintf(format, args...))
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
	Syncs *speed.Histogram
	// Logger reports snapshots. Default: discard.
	Logger *slog.Logger
}

func (o Options) withDefaults() Options {
	if o.SegmentBytes <= 0 {
		o.SegmentBytes = 64 << 20
	}
	o.SegmentBytes = (o.SegmentBytes + sector - 1) / sector * sector
	o.CacheBytes = cmp.Or(o.CacheBytes, 16<<20)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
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
	// Lost is an ErrCorrupt that names the parts which the stores have lost, or nil. Only ReadStores sets it.
	Lost error

	dir  *Dir
	slow *speed.Disk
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
	s, err := d.readStores(o)
	if err == nil {
		err = d.create(s)
	}
	return errors.Join(err, s.Close())
}

func (d *Dir) create(s *Stores) error {
	used, err := raft.HasExistingState(s.Log, s.Vote, s.Snapshots)
	if err != nil {
		return err
	}
	if used {
		return fmt.Errorf("%w: %s has the log of another member; choose an empty data directory", ErrCorrupt, d.Path())
	}
	// The files of an earlier member would seem to prove that the new log has lost entries.
	for _, name := range []string{committedFile, lineageFile} {
		if s.Lineage.read(name) == nil {
			continue
		}
		if err := d.RemoveFile(name); err != nil {
			return err
		}
	}
	return s.Repair()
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
	s, err := d.ReadStores(o)
	if err != nil {
		return nil, err
	}
	if err = s.Lost; err == nil {
		err = s.Repair()
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// ReadStores is the first half of OpenStores. It changes no file, and the stores must not be written before Repair.
// If they have lost a part, they have what is left and Stores.Lost is set. No member may run on such stores.
func (d *Dir) ReadStores(o Options) (*Stores, error) {
	id, _ := d.Identity() // kv recover opens the stores of a member whose identity is damaged
	s, err := d.readStores(o)
	if err == nil {
		err = s.findLoss(id)
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.Migrated = id.Migrated
	return s, nil
}

// readStores reads each store by itself. A missing store reads as empty. The result has whatever could be read, and
// must be closed, even after an error.
func (d *Dir) readStores(o Options) (*Stores, error) {
	o = o.withDefaults()
	watched := d.disk
	watched.slow = new(speed.Disk)
	s := &Stores{
		Log:       newLog(watched.in(logDir), o),
		Vote:      newVoteStore(watched, voteFile, o),
		Snapshots: &SnapshotStore{disk: d.disk.in(snapshotsDir), logger: o.Logger},
		Lineage:   &LineageStore{disk: d.disk},
		dir:       d,
		slow:      watched.slow,
	}
	snapshotsErr := s.Snapshots.read()
	voteErr := s.Vote.read()
	if errors.Is(voteErr, ErrCorrupt) {
		s.Lost, voteErr = voteErr, nil
	}
	logErr := cmp.Or(s.Log.read(), s.checkGap())
	if errors.Is(logErr, ErrCorrupt) {
		s.Lost = errors.Join(s.Lost, logErr)
		snapshot, _ := s.Snapshots.Newest()
		logErr = s.Log.salvage(snapshot.Index)
	}
	return s, errors.Join(snapshotsErr, voteErr, logErr)
}

// Repair is the second half of OpenStores, and may be called once. It makes durable what ReadStores has read, creates
// the stores that are missing, and removes everything else that the stores have on disk.
//
// That may destroy the proof of a loss. So if Lost is set, the identity must say first that a recovery has begun.
func (s *Stores) Repair() error {
	s.dir.disk.removeUnfinished()
	if err := s.Vote.repair(); err != nil {
		return fmt.Errorf("open vote file: %w", err)
	}
	// The log is cut because of what is in the snapshots, so they must be durable first.
	if err := s.dir.disk.mkdir(snapshotsDir); err != nil {
		return fmt.Errorf("create snapshots directory: %w", err)
	}
	if err := s.Snapshots.repair(); err != nil {
		return fmt.Errorf("open snapshots: %w", err)
	}
	if err := s.dir.disk.mkdir(logDir); err != nil {
		return fmt.Errorf("create log directory: %w", err)
	}
	if err := s.Log.repair(); err != nil {
		return fmt.Errorf("open log: %w", err)
	}
	return nil
}

// Close closes the stores. It is idempotent and waits for the disk.
func (s *Stores) Close() error { return errors.Join(s.Log.Close(), s.Vote.Close(), s.Lineage.close()) }

// Stalled returns how long the disk operation that the log or the vote waits for has lasted, 0 if
// there is none.
func (s *Stores) Stalled() time.Duration { return max(s.Log.Stalled(), s.Vote.timer.elapsed()) }

// SlowSync returns how long a recent sync of the log or the vote took if it was slow, and otherwise 0.
func (s *Stores) SlowSync() time.Duration { return s.slow.Sync() }
