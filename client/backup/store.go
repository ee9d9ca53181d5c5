package backup

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"time"

	"kv/client"
	"kv/internal/wait"
)

// Store is a cluster to save or to restore. Of returns that of a client.
type Store interface {
	// Scan reads the keys of a range in order. The iterator can be used once. After an error, which
	// comes last, keys are missing. The header has the revision of the keys.
	Scan(ctx context.Context, keys client.Range, r Read) (client.Header, iter.Seq2[client.KeyValue, error], error)
	// Txn executes a transaction once.
	Txn(ctx context.Context, t client.Txn) (client.TxnResult, error)
	// Members has the name of the cluster.
	Members(ctx context.Context) (client.Membership, error)
}

// Read says how to read. The zero value is a linearizable read of the newest revision.
type Read struct {
	// Revision is the revision to read; 0 is the newest.
	Revision uint64
	// Stale reads the state of one member, which may be old. It also works after the cluster has
	// lost its majority.
	Stale bool
	// At is the member to read from, by name or client address HOST:PORT; "" is any.
	At string
}

// fullStore is what the Store of a client can do beyond Store. With another Store, no call is repeated, no limit is
// checked beforehand, and the revision is not advanced.
type fullStore interface {
	Leader(ctx context.Context) (client.Leader, error)
	Status(ctx context.Context, member string) (client.Status, error)
	AdvanceRevision(ctx context.Context, above uint64) (client.Header, error)
}

// isEtcd reports whether a Store is an etcd cluster.
func isEtcd(ctx context.Context, st Store) bool {
	c, ok := st.(clientStore)
	return ok && c.IsEtcd(ctx)
}

// Of returns the Store of a client. A stale Scan of it fails on a member that has not loaded its keys since it started.
func Of(c *client.Client) Store { return clientStore{c} }

type clientStore struct{ *client.Client }

// Scan implements Store.
func (s clientStore) Scan(ctx context.Context, keys client.Range, r Read) (client.Header, iter.Seq2[client.KeyValue, error], error) {
	var loaded client.Status
	if r.Stale && r.Revision == 0 { // a member that lacks a given revision says so itself
		var err error
		if loaded, err = awaitLoaded(ctx, s, r.At); err != nil {
			return client.Header{}, nil, err
		}
		r.At = cmp.Or(r.At, loaded.Member)
	}
	options := []client.ReadOption{client.Within(keys), client.AtRevision(r.Revision), client.At(r.At)}
	if r.Stale {
		options = append(options, client.Stale())
	}
	l, err := s.List(ctx, "", options...)
	if err != nil {
		return client.Header{}, nil, err
	}
	if l.Revision < loaded.Revision {
		l.Close()
		return client.Header{}, nil, fmt.Errorf("%s has just restarted, so the file would lack keys; try again", l.Member)
	}
	return l.Header, l.All(), nil
}

// checkEmpty returns an error if an answer is from a member that has lost its data and founded a new, empty cluster.
func checkEmpty(ctx context.Context, st Store, h client.Header) error {
	c, ok := st.(fullStore)
	if !ok || h.Revision > emptyRevision {
		return nil
	}
	s, err := c.Status(ctx, h.Member)
	if err == nil && s.WantedBy != "" {
		return fmt.Errorf("%s belonged to cluster %s and has founded an empty one, so the file would have no keys; read from another member", h.Member, s.WantedBy)
	}
	return err
}

// emptyRevision is the revision of a store that never had a key.
const emptyRevision = 1

const (
	// loadPoll is how often awaitLoaded asks.
	loadPoll = 50 * time.Millisecond
	// loadStall is how long it waits for a member that makes no progress.
	loadStall = 15 * time.Second
)

// awaitLoaded returns the status of a member once its state is worth saving. After a start, a member has only its
// newest snapshot, or nothing, until a leader tells it which entries of its log are committed; a member that
// joins is still receiving the keys. The file of such a member would look complete, and its restore would delete keys.
func awaitLoaded(ctx context.Context, c fullStore, member string) (client.Status, error) {
	s, err := c.Status(ctx, member)
	member, wanted := cmp.Or(member, s.Member), s.LastLogIndex
	for applied, progress := s.AppliedIndex, time.Now(); err == nil; s, err = c.Status(ctx, member) {
		if s.AppliedIndex != applied {
			applied, progress = s.AppliedIndex, time.Now()
		}
		leaderless := s.Leader.Name == ""
		needed := min(wanted, s.LastLogIndex)
		if leaderless && s.CommitIndex > s.LastSnapshotIndex { // it had a leader, and later entries may never be committed
			needed = min(needed, s.CommitIndex)
		}
		switch {
		case applied > 0 && applied >= needed && !s.IsJoining():
			return s, nil
		case leaderless && applied >= s.CommitIndex:
			return s, fmt.Errorf("%s has no leader and has not loaded its keys since it started, so the file would lack keys; start more members, "+
				"or, if the others are lost for good, stop this one and run `kv recover` on its data directory", s.Member)
		case time.Since(progress) > loadStall:
			return s, fmt.Errorf("%s has not caught up with the leader, so the file would lack keys; read from another member", s.Member)
		}
		if !wait.Sleep(ctx, loadPoll) {
			return s, ctx.Err()
		}
	}
	return s, err
}
