// Package backup saves the keys of a cluster in a file, and restores them.
//
// Write saves all keys of one revision. The file has a line of JSON for each key, sorted, and a
// checksum. To restore it, NewPlan compares it with the keys of a cluster, and Plan.Apply writes
// the differences. It never overwrites a change that another client has made since the comparison.
//
// NewCopy and NewImportPlan do the same for files of other formats, whose parsers are the caller's.
package backup

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"iter"
	"time"

	"kv/client"
)

// Head is the first line of a backup.
type Head struct {
	// Cluster is the name of the cluster, ClusterID its random ID.
	Cluster, ClusterID string
	// Revision is that of all keys.
	Revision uint64
	// Time is the time of the backup, by the clock of the process that wrote it.
	Time time.Time
	// Keys is the range of the backup; the zero Range is all keys.
	Keys client.Range
	// StaleAt is the member whose own state was read, which may have been old; "" for a
	// linearizable backup.
	StaleAt string
}

// Summary describes a backup.
type Summary struct {
	Head
	// Count is the number of keys in it.
	Count uint64
	// Leased is the number of keys that were left out because they are attached to a lease.
	// Restored without it, they would never be deleted.
	Leased uint64
}

// Options say what to save. The zero value is all keys as they are now.
type Options struct {
	Read
	// Keys is the range to save; the zero Range is all keys.
	Keys client.Range
	// Time is the time in the backup; the zero Time is now.
	Time time.Time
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
	s, keys, err := save(ctx, st, o)
	if err != nil {
		return Summary{}, err
	}
	buffered := bufio.NewWriterSize(w, 64<<10)
	out := newWriter(buffered)
	out.head(s.Head)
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

// save returns the keys to save. The summary counts them while they are iterated.
func save(ctx context.Context, st Store, o Options) (*Summary, iter.Seq2[client.KeyValue, error], error) {
	m, err := st.Members(ctx)
	if err != nil {
		return nil, nil, err
	}
	h, keys, err := newPatient(st).scan(ctx, o.Keys, o.Read, true)
	if err != nil {
		return nil, nil, err
	}
	if err := checkEmpty(ctx, st, h); err != nil {
		return nil, nil, err
	}
	if o.Time.IsZero() {
		o.Time = time.Now()
	}
	s := &Summary{Head: Head{Cluster: m.ClusterName, ClusterID: h.ClusterID, Revision: h.Revision, Time: o.Time.UTC().Truncate(time.Millisecond), Keys: o.Keys}}
	if o.Stale {
		s.StaleAt = h.Member
	}
	return s, func(yield func(client.KeyValue, error) bool) {
		for kv, err := range keys {
			if kv.Lease != 0 {
				s.Leased++
				continue
			}
			if !yield(kv, err) || err != nil {
				return
			}
			if s.Count++; o.Progress != nil && s.Count%progressEvery == 0 {
				o.Progress(s.Count)
			}
		}
	}, nil
}
