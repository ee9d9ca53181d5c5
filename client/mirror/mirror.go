// Package mirror keeps a local copy of the keys in a range, such as the configuration of a program.
//
//	config, err := mirror.Open(ctx, c, client.Prefix("config/"))
//	…
//	defer config.Close()
//	color, ok := config.Snapshot().Get("config/color")
package mirror

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v7"
	"github.com/tidwall/btree/v2"

	"kv/client"
	"kv/internal/wait"
	"kv/proto/kverr"
)

const (
	// progressInterval is how often a member that has a leader confirms that no key has changed.
	progressInterval = 500 * time.Millisecond
	// currentFor is how long a Mirror is current after a message. A watch leaves a silent member after four
	// progress intervals, so that is time enough to go on at another member.
	currentFor = 6 * progressInterval
)

// ErrClosed is the error of a Mirror after Close.
var ErrClosed = errors.New("the mirror is closed")

// Mirror is a copy of the keys in a range, which follows their changes in the background. Its methods are safe for
// concurrent use.
//
// It goes on by itself after the loss of a member, an outage or a compaction, and in the new cluster of a client with
// client.WithReconnect. Its revision never falls. An error that waiting cannot cure ends it; see Done.
type Mirror struct {
	client *client.Client
	keys   client.Range
	state  atomic.Pointer[state]
	// latest has the keys of the newest Snapshot, and belongs to run. A Snapshot has a clone of it. Cloning takes
	// constant time, and a later change copies only the nodes on the way to its key.
	latest *tree

	ctx     context.Context // ends with the Mirror; the cause is Err
	end     context.CancelCauseFunc
	stopped chan struct{} // closed when run has returned
}

// state is what a Mirror knows after a message of the cluster.
type state struct {
	snapshot *Snapshot
	received time.Time
	replaced chan struct{} // closed when there is a newer state
}

// Open reads the keys in a range, and returns a Mirror that has them; the zero Range is all keys. ctx bounds only this
// call: the Mirror runs until Close. Errors: those of Client.List.
func Open(ctx context.Context, c *client.Client, keys client.Range) (*Mirror, error) {
	m := &Mirror{client: c, keys: keys, stopped: make(chan struct{})}
	if err := m.load(ctx); err != nil {
		return nil, err
	}
	m.ctx, m.end = context.WithCancelCause(context.Background())
	go m.run()
	return m, nil
}

// Snapshot returns the newest state of the keys that the Mirror has. It sends no request, takes no lock and copies
// nothing. To see keys as they were together, read them from the same Snapshot. After the end of the Mirror, it returns
// the last state.
func (m *Mirror) Snapshot() *Snapshot { return m.state.Load().snapshot }

// Snapshots yields the newest Snapshot at once, and then again whenever keys have changed. Changes that come while the
// loop's body runs lead to one more Snapshot. A loop that is not left ends with an error, which comes with a nil
// Snapshot: that of Wait.
func (m *Mirror) Snapshots(ctx context.Context) iter.Seq2[*Snapshot, error] {
	return func(yield func(*Snapshot, error) bool) {
		var last *tree
		for {
			s, err := m.await(ctx, func(s *Snapshot) bool { return s.keys != last })
			if !yield(s, err) || err != nil {
				return
			}
			last = s.keys
		}
	}
}

// Wait returns a Snapshot of a revision or of a later one. With the revision of a write, the Snapshot reflects that
// write. For a revision that has changed no key of the Mirror, Wait may need half a second.
//
// Errors: client.ErrTimeout or client.ErrCanceled if ctx has ended, and Err if the Mirror has.
func (m *Mirror) Wait(ctx context.Context, revision uint64) (*Snapshot, error) {
	return m.await(ctx, func(s *Snapshot) bool { return s.revision >= revision })
}

func (m *Mirror) await(ctx context.Context, isWanted func(*Snapshot) bool) (*Snapshot, error) {
	for ctx.Err() == nil && m.ctx.Err() == nil {
		now := m.state.Load()
		if isWanted(now.snapshot) {
			return now.snapshot, nil
		}
		select {
		case <-now.replaced:
		case <-ctx.Done():
		case <-m.ctx.Done():
		}
	}
	if ctx.Err() == nil {
		return nil, m.Err()
	}
	return nil, kverr.From(ctx.Err()).Withf("the mirror is still at revision %d", m.Snapshot().revision).
		WithOutcome(client.NotDone).WithCause(ctx.Err())
}

// Current reports whether the Mirror runs, and has heard within the last 3 s from a member that had a leader. If not,
// its keys may be out of date, as when the cluster has no majority or cannot be reached. Even a current Mirror is a
// moment behind the cluster; see Wait.
func (m *Mirror) Current() bool {
	return m.ctx.Err() == nil && time.Since(m.state.Load().received) < currentFor
}

// Done is closed when the Mirror ends.
func (m *Mirror) Done() <-chan struct{} { return m.ctx.Done() }

// Err returns nil until the Mirror has ended, and then the reason: ErrClosed, or an error of package client such as
// ErrPermissionDenied, ErrUnauthenticated, ErrClusterMismatch or ErrClosed.
func (m *Mirror) Err() error { return context.Cause(m.ctx) }

// Close ends the Mirror. It may be called repeatedly.
func (m *Mirror) Close() {
	m.end(ErrClosed)
	<-m.stopped
}

func (m *Mirror) publish(s *Snapshot) {
	before := m.state.Swap(&state{snapshot: s, received: time.Now(), replaced: make(chan struct{})})
	if before != nil {
		close(before.replaced)
	}
}

// run follows the changes until the Mirror ends. Each try begins with a watch, even after a listing has failed: a watch
// has no deadline, so its error tells a replaced cluster from one that only has no leader.
func (m *Mirror) run() {
	defer close(m.stopped)
	pauses := &backoff.ExponentialBackOff{
		InitialInterval: 20 * time.Millisecond, RandomizationFactor: 0.5, Multiplier: 2, MaxInterval: time.Second,
	}
	for {
		before := m.Snapshot()
		err := m.watch()
		if errors.Is(err, client.ErrCompacted) {
			err = m.load(m.ctx)
		}
		if isFinal(err) {
			m.end(err)
		}
		if m.Snapshot() != before {
			pauses.Reset()
		}
		if !wait.Sleep(m.ctx, pauses.NextBackOff()) {
			return
		}
	}
}

// watch applies changes until the watch fails. ErrCompacted says that the cluster lacks the changes that follow.
func (m *Mirror) watch() error {
	s := m.Snapshot()
	w, err := m.client.Watch(m.ctx, m.keys, client.FromRevision(s.revision+1), client.Progress(progressInterval))
	if err != nil {
		return err
	}
	defer w.Close()
	if w.ClusterID != s.cluster {
		return client.ErrCompacted
	}
	for changes, err := range w.All() {
		if err != nil {
			return err
		}
		m.apply(changes)
	}
	return nil
}

// apply publishes all changes together.
func (m *Mirror) apply(changes client.Changes) {
	for _, change := range changes.Changes {
		if change.Deleted {
			m.latest.Delete(change.KV.Key)
		} else {
			m.latest.Set(change.KV.Key, new(clone(change.KV)))
		}
	}
	next := *m.Snapshot()
	next.revision = changes.Revision
	if len(changes.Changes) > 0 {
		next.keys = m.latest.Clone()
	}
	m.publish(&next)
}

// load reads all keys. Readers have the old ones until it has read the last key.
func (m *Mirror) load(ctx context.Context) error {
	l, err := m.client.List(ctx, "", client.Within(m.keys))
	if err != nil {
		return err
	}
	defer l.Close()
	if m.latest != nil && l.Revision < m.Snapshot().revision { // Client.Reconnect takes any cluster
		return client.ErrClusterMismatch.Withf("the cluster was replaced by one with a lower revision")
	}
	keys := btree.NewMap[string, *client.KeyValue]()
	for kv, err := range l.All() {
		if err != nil {
			return err
		}
		keys.Set(kv.Key, new(clone(kv))) // otherwise the value would keep its whole message in memory
	}
	m.latest = keys
	m.publish(&Snapshot{cluster: l.ClusterID, revision: l.Revision, keys: keys.Clone()})
	return nil
}

// finalErrors are those that waiting does not cure.
var finalErrors = []error{
	client.ErrClosed, client.ErrPermissionDenied, client.ErrUnauthenticated, client.ErrUntrusted,
	client.ErrClusterMismatch, client.ErrRemoved, client.ErrVersion, client.ErrUnsupported, client.ErrInvalid,
	client.ErrMessageTooLarge,
}

// isFinal reports whether an error ends a Mirror. A call whose time is over has the error of the last address, which
// may be a stray node.
func isFinal(err error) bool {
	if errors.Is(err, client.ErrReconnecting) || errors.Is(err, context.DeadlineExceeded) {
		return false
	}
	return slices.ContainsFunc(finalErrors, func(final error) bool { return errors.Is(err, final) })
}
