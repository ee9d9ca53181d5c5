// Package backup saves the keys of a cluster in a file, and restores them.
//
// Write saves all keys of one revision. The file has a line of JSON for each key, sorted, and a
// checksum. To restore it, NewPlan compares it with the keys of a cluster, and Plan.Apply writes
// the differences. It never overwrites a change that another client has made since the comparison.
//
// A key with a lease is saved with its time of expiry. It is restored with that lease if the lease still lives, and
// otherwise for the time that is left. The keys of locks and elections are never restored.
//
// A full backup also has the leases, the users and the limits; `kv init -from` makes a new cluster of it.
//
// NewCopy and NewImportPlan do the same for files of other formats, whose parsers are the caller's. NewRevertPlan and
// NewTransferPlan take their keys from the cluster itself. All plans follow the same rules, which DESIGN.md states.
package backup

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"iter"
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
)

// Head is the first line of a backup.
type Head struct {
	// Cluster is the name of the cluster, ClusterID its random ID.
	Cluster, ClusterID string
	// Revision is that of all keys.
	Revision uint64
	// Time is the time of the backup, by the clock of the cluster. On etcd, it is by that of the process that wrote it.
	Time time.Time
	// Keys is the range of the backup; the zero Range is all keys.
	Keys client.Range
	// StaleAt is the member whose own state was read, which may have been old; "" for a
	// linearizable backup.
	StaleAt string
	// Full: the backup also has the leases, the users and the limits of the cluster.
	Full bool
	// SavedPlan: the file is from Plan.Save. Only NewPlan and NewRangePlan can read its keys.
	SavedPlan bool
}

// Summary describes a backup.
type Summary struct {
	Head
	// Count is the number of keys in it.
	Count uint64
	// Leased is the number of keys that had a lease, and Locks how many of them belonged to locks and elections.
	Leased, Locks uint64
	// LeftOut is how many of the keys with a lease are not in it. A full backup has all. Any other lacks the keys of
	// locks, and those whose expiry was not known, as when their lease ended after Options.Revision. A backup by a
	// release before 0.11.0 lacks them all, and so does a Copy, apart from those that Options.Expiring includes.
	LeftOut uint64
	// Users and Leases are their numbers in a full backup.
	Users, Leases uint64
}

// Options say what to save. The zero value is all keys as they are now.
type Options struct {
	Read
	// Keys is the range to save; the zero Range is all keys.
	Keys client.Range
	// Full makes a full backup, which needs an admin and the Store of a client. It excludes Keys, Revision
	// and Stale. Call client.RecordBackup once the file is safe.
	Full bool
	// Time is the time in the backup; the zero Time is now, by the clock of the cluster.
	Time time.Time
	// Expiring says what NewCopy does with keys that were put with a TTL.
	Expiring Expiring
	// Progress is called from time to time with the number of keys so far; may be nil.
	Progress func(keys uint64)
}

// progressEvery is how many keys or changes pass between two calls of a Progress.
const progressEvery = 1000

// Write saves the keys of a cluster, all of one revision. If the member that it reads from fails,
// it continues on another. After an error, w has an incomplete backup, which a Reader refuses.
func Write(ctx context.Context, st Store, w io.Writer, o Options) (Summary, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if o.Time.IsZero() {
		o.Time = time.Now().Add(clockOffset(ctx, st, o.At))
	}
	leases := newExpiries(ctx, st, o)
	s, state, found, err := save(ctx, st, o, leases)
	if err != nil {
		return Summary{}, err
	}
	keys := withoutExpiry(found) // a full backup has the expiry in the line of the lease
	if !o.Full {
		keys = leases.add(ctx, found)
	}
	keys = s.counting(keys, func(k Key) bool { return o.Full || !k.Expires.IsZero() }, o.Progress)
	buffered := bufio.NewWriterSize(w, 64<<10)
	out := newWriter(buffered)
	out.beforeKeys(s.Head, state, leases.known)
	for kv, err := range keys {
		if err != nil {
			return Summary{}, err
		}
		if out.key(kv); out.err != nil {
			break
		}
	}
	out.foot(*s)
	if out.err == nil {
		out.err = buffered.Flush()
	}
	if out.err != nil {
		return Summary{}, fmt.Errorf("write backup: %w", out.err)
	}
	return *s, nil
}

// save returns the keys to save and, for a full backup, the rest of the state. The summary has not counted the keys.
func save(
	ctx context.Context, st Store, o Options, leases *expiries,
) (_ *Summary, state *kvv1.BackupPart, _ iter.Seq2[client.KeyValue, error], _ error) {
	m, err := st.Members(ctx)
	if err != nil {
		return nil, nil, nil, err
	}
	var h client.Header
	var keys iter.Seq2[client.KeyValue, error]
	if o.Full {
		h, state, keys, err = scanFull(ctx, st, o, leases)
	} else {
		h, keys, err = newPatient(st).scan(ctx, o.Keys, o.Read, true)
	}
	if err == nil {
		err = checkEmpty(ctx, st, h)
	}
	if err != nil {
		return nil, nil, nil, err
	}
	s := &Summary{Head: Head{Cluster: m.ClusterName, ClusterID: h.ClusterID, Revision: h.Revision, Time: o.Time.UTC().Truncate(time.Millisecond), Keys: o.Keys}}
	if o.Stale {
		s.StaleAt = h.Member
	}
	s.Full, s.Users, s.Leases = o.Full, uint64(len(state.GetUsers())), uint64(len(state.GetLeases()))
	return s, state, keys, nil
}

// counting yields the keys without a lease, and those with a lease that keeps accepts. It counts them.
func (s *Summary) counting(
	keys iter.Seq2[Key, error], keeps func(Key) bool, progress func(keys uint64),
) iter.Seq2[Key, error] {
	return func(yield func(Key, error) bool) {
		for k, err := range keys {
			if k.Lease != 0 {
				s.Leased++
			}
			if isLock(k.KeyValue) {
				s.Locks++
			}
			if k.Lease != 0 && !keeps(k) {
				s.LeftOut++
				continue
			}
			if !yield(k, err) || err != nil {
				return
			}
			if s.Count++; progress != nil && s.Count%progressEvery == 0 {
				progress(s.Count)
			}
		}
	}
}
