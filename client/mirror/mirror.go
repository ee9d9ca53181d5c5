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
	"sync"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v7"
	"github.com/tidwall/btree/v2"

	"kv/client"
	"kv/internal/wait"
	"kv/proto/kverr"
)

// progressInterval is how often a member that has a leader confirms that no key has changed.
const progressInterval = 500 * time.Millisecond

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

	evidence evidence
	accepted chan struct{} // buffered by one: a member has accepted the watch, so the store must be verified

	ctx     context.Context // ends with the Mirror; the cause is Err
	end     context.CancelCauseFunc
	running sync.WaitGroup
}

// state is what a Mirror knows after a message of the cluster.
type state struct {
	snapshot *Snapshot
	replaced chan struct{} // closed when there is a newer state
}

// Open reads the keys in a range, and returns a Mirror that has them; the zero Range is all keys. It returns when a
// member has accepted the Mirror's watch. ctx bounds only this call: the Mirror runs until Close.
//
// Errors: those of Client.List, and of Client.Watch, such as ErrOverloaded.
func Open(ctx context.Context, c *client.Client, keys client.Range) (*Mirror, error) {
	m := &Mirror{client: c, keys: keys, accepted: make(chan struct{}, 1)}
	if err := m.load(ctx); err != nil {
		return nil, err
	}
	m.ctx, m.end = context.WithCancelCause(context.Background())
	w, err := m.watchWithin(ctx)
	if err != nil && !errors.Is(err, client.ErrCompacted) { // a member that says so had room for the watch
		m.end(err)
		return nil, err
	}
	m.running.Go(func() { m.run(w, err) })
	m.running.Go(m.verifyEachWatch)
	return m, nil
}

// watchWithin is watch with the time limit of a call. The end of ctx ends the Mirror, unless the watch has begun.
func (m *Mirror) watchWithin(ctx context.Context) (*client.Watch, error) {
	if _, ok := ctx.Deadline(); !ok {
		timeout, _ := m.client.Timeout()
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	stop := context.AfterFunc(ctx, func() { m.end(ctx.Err()) })
	w, err := m.watch()
	if !stop() {
		return nil, ended(ctx, "no member has accepted the watch")
	}
	return w, err
}

// ended returns the error of a call whose context has ended.
func ended(ctx context.Context, format string, args ...any) error {
	return kverr.From(ctx.Err()).Withf(format, args...).WithOutcome(client.NotDone).WithCause(ctx.Err())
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
	return nil, ended(ctx, "the mirror is still at revision %d", m.Snapshot().revision)
}

// Done is closed when the Mirror ends.
func (m *Mirror) Done() <-chan struct{} { return m.ctx.Done() }

// Err returns nil until the Mirror has ended, and then the reason: ErrClosed, or an error of package client such as
// ErrPermissionDenied, ErrUnauthenticated, ErrClusterMismatch or ErrClosed.
func (m *Mirror) Err() error { return context.Cause(m.ctx) }

// Close ends the Mirror. It may be called repeatedly.
func (m *Mirror) Close() {
	m.end(ErrClosed)
	m.running.Wait()
}

func (m *Mirror) publish(s *Snapshot) {
	before := m.state.Swap(&state{snapshot: s, replaced: make(chan struct{})})
	if before != nil {
		close(before.replaced)
	}
}

// run follows the changes until the Mirror ends, beginning with the results of watch. Each try begins with a watch,
// even after a listing has failed: a watch has no deadline, so its error tells a replaced cluster from one that only
// has no leader.
func (m *Mirror) run(w *client.Watch, err error) {
	pauses := &backoff.ExponentialBackOff{
		InitialInterval: 20 * time.Millisecond, RandomizationFactor: 0.5, Multiplier: 2, MaxInterval: time.Second,
	}
	for {
		before := m.Snapshot()
		if err == nil {
			err = m.follow(w)
		}
		if errors.Is(err, client.ErrCompacted) {
			err = m.load(m.ctx)
		}
		if isFinal(err) {
			m.end(err)
		}
		if err != nil {
			m.noteAttempt(err)
		}
		if m.Snapshot() != before {
			pauses.Reset()
		}
		if !wait.Sleep(m.ctx, pauses.NextBackOff()) {
			return
		}
		w, err = m.watch()
	}
}

// watch begins a watch after the revision of the newest Snapshot. The watch ends with the Mirror at the latest.
func (m *Mirror) watch() (*client.Watch, error) {
	return m.client.Watch(m.ctx, m.keys, client.FromRevision(m.Snapshot().revision+1),
		client.Progress(progressInterval), client.AvoidLag(), client.OnAttempt(m.noteAttempt))
}

// follow applies changes until the watch fails. ErrCompacted says that the cluster lacks the changes that follow.
func (m *Mirror) follow(w *client.Watch) error {
	defer w.Close()
	if w.ClusterID != m.Snapshot().cluster {
		return client.ErrCompacted
	}
	for changes, err := range w.All() {
		if err != nil {
			return err
		}
		m.apply(changes)
		m.evidence.noteMessage(changes)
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
	if m.latest != nil && l.Revision < m.Snapshot().revision { // also in another cluster: Client.Reconnect takes any
		return errFallen(m.Snapshot().revision, l.Revision)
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
	m.evidence.noteListing()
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
