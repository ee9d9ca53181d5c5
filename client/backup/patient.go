package backup

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"kv/client"
	"kv/proto/kverr"
)

const (
	// shortestRepeat is the least time that a repeated call gets.
	shortestRepeat = 2 * time.Second
	// mostAttempts bounds the attempts of a call. With the client's default of 5 s, the last one has 160 s.
	mostAttempts = 6
	// longestRepeat is the most time that a repeated call gets.
	longestRepeat = 5 * time.Minute
)

// The errors after which a call may be repeated.
var (
	slow = []error{client.ErrTimeout, client.ErrOverloaded}
	// unsteady includes what the load of a restore may do to the leader of a slow cluster.
	unsteady = append([]error{client.ErrNoLeader, client.ErrNoQuorum, client.ErrNotLeader, client.ErrTransferring, client.ErrStopping,
		client.ErrUnreachable, client.ErrLostLeadership, client.ErrLostConnection, client.ErrShutdown, client.ErrSessionUnknown}, slow...)
)

func isOneOf(err error, all []error) bool {
	return slices.ContainsFunc(all, func(target error) bool { return errors.Is(err, target) })
}

// notDone marks the error of a step that has changed no key.
func notDone(err error) error { return kverr.From(err).WithOutcome(client.NotDone) }

// patient calls a Store, and repeats calls that fail although the cluster has a leader. The timeout of a client suits
// one key; a megabyte on a slow link or disk, or behind other requests, takes longer. So each repetition gets twice
// the time, and later calls keep that time. It is safe for concurrent use.
type patient struct {
	store Store
	// turns has inFlight units. A first attempt takes one. A repetition takes all, to have the link to itself.
	turns *semaphore.Weighted

	mu      sync.Mutex    // guards what follows
	timeout time.Duration // 0 leaves it to the client
}

func newPatient(st Store) *patient {
	return &patient{store: st, turns: semaphore.NewWeighted(inFlight)}
}

// txn executes a transaction that may be executed twice: one that only reads, or whose conditions are false after it.
// unsure reports whether an earlier attempt may have been executed. On etcd, no write is repeated.
func (p *patient) txn(ctx context.Context, t client.Txn) (r client.TxnResult, unsure bool, err error) {
	return p.txnOf(ctx, func() client.Txn { return t })
}

// txnOf is txn for a transaction that is built again for each repetition, because a time to live runs meanwhile.
func (p *patient) txnOf(ctx context.Context, build func() client.Txn) (r client.TxnResult, unsure bool, err error) {
	t, reasons := build(), unsteady
	if len(t.If) > 0 && isEtcd(ctx, p.store) {
		reasons = nil
	}
	attempted := false
	done, err := p.repeat(ctx, reasons, func(ctx context.Context) (err error) {
		if attempted {
			t = build()
		}
		attempted = true
		r, err = p.store.Txn(ctx, t)
		unsure = unsure || err != nil && client.OutcomeOf(err) == client.Unknown
		return err
	})
	done()
	return r, unsure, err
}

// repeat calls f until it succeeds or fails for good. The context of the last call lasts until done is called.
func (p *patient) repeat(ctx context.Context, reasons []error, f func(context.Context) error) (done func(), err error) {
	for attempt, turns := 1, int64(1); ; attempt, turns = attempt+1, inFlight {
		if err := p.turns.Acquire(ctx, turns); err != nil {
			return func() {}, notDone(err)
		}
		began := time.Now()
		bounded, cancel := p.bound(ctx)
		err := f(bounded)
		p.turns.Release(turns)
		if !isOneOf(err, reasons) || attempt == mostAttempts || !p.extend(ctx, time.Since(began)) {
			return cancel, err
		}
		cancel()
	}
}

// bound returns the context of an attempt.
func (p *patient) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, p.timeout)
}

// extend doubles the time that a failed attempt took, and reports whether the cluster has a leader within that time.
func (p *patient) extend(ctx context.Context, took time.Duration) bool {
	c, ok := p.store.(fullStore)
	if !ok || ctx.Err() != nil {
		return false
	}
	p.mu.Lock()
	p.timeout = min(max(p.timeout, 2*took, shortestRepeat), longestRepeat)
	p.mu.Unlock()
	ctx, cancel := p.bound(ctx)
	defer cancel()
	_, err := c.Leader(ctx)
	return err == nil
}
