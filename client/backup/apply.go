package backup

import (
	"bytes"
	"context"
	"errors"
	"sync"

	"kv/client"
	"kv/proto/kverr"
)

const (
	// mostChanges bounds the changes in a transaction. Each is a condition and an operation;
	// members allow 128 of each by default.
	mostChanges = 64
	// mostBytes bounds the keys and values in a transaction. A larger change has one of its own.
	mostBytes = 1 << 20
	// inFlight is the number of concurrent transactions.
	inFlight = 8
	// mostNamed bounds Result.Named.
	mostNamed = 5
)

// Result is the result of Apply, or its progress.
type Result struct {
	// Header is that of the newest transaction or, without any, that of the plan.
	client.Header
	// Put and Delete are the numbers of keys that are now as in the backup, even if another
	// client changed them.
	Put, Delete uint64
	// Changed is the number of keys that another client has changed since the comparison. They were
	// not changed. Named are the first of them.
	Changed uint64
	Named   []string
	// Unknown is the number of keys in transactions with an unknown outcome. It is 0 without an
	// error.
	Unknown uint64
}

// Done returns the number of keys that need no more work.
func (r Result) Done() uint64 { return r.Put + r.Delete + r.Changed }

// Apply executes the plan. It leaves out keys that have changed since the comparison. Up to 64
// changes and 1 MiB are one transaction; more changes are several, so that other clients may see
// some of them before the rest. progress is called from time to time; it may be nil.
//
// It stops after the first error. The result then has the changes that were made, and a new plan
// for the same backup has the rest.
func (p *Plan) Apply(ctx context.Context, st Store, progress func(Result)) (Result, error) {
	a := &apply{store: st, most: mostChanges, progress: progress, result: Result{Header: p.Present}}
	var running sync.WaitGroup
	slots := make(chan struct{}, inFlight)
	send := func(batch []Difference) bool {
		slots <- struct{}{}
		if err := ctx.Err(); err != nil {
			a.fail(nil, kverr.From(err).WithOutcome(client.NotDone))
		}
		if a.failed() {
			return false
		}
		running.Go(func() {
			defer func() { <-slots }()
			a.execute(ctx, batch)
		})
		return true
	}
	a.cut(p.All(), send)
	running.Wait()
	return a.result, a.err
}

// apply is a plan that is being executed.
type apply struct {
	store    Store
	progress func(Result)

	mu     sync.Mutex // guards what follows, and progress
	most   int        // changes in a transaction
	result Result
	err    error // see fail
}

// cut divides differences into transactions until send returns false.
func (a *apply) cut(all func(func(Difference, error) bool), send func([]Difference) bool) {
	var batch []Difference
	size := 0
	for d, err := range all {
		if err != nil {
			a.fail(nil, err)
			return
		}
		if len(batch) > 0 && (len(batch) >= a.limit() || size+d.size() > mostBytes) {
			if !send(batch) {
				return
			}
			batch, size = nil, 0
		}
		batch = append(batch, d)
		size += d.size()
	}
	if len(batch) > 0 {
		send(batch)
	}
}

// execute executes a batch as one transaction. If a key in it has changed since the comparison, or
// the transaction is too large for the cluster, it divides the batch in two, until only the changed
// keys are left out.
func (a *apply) execute(ctx context.Context, batch []Difference) {
	r, err := a.store.Txn(ctx, txnOf(batch))
	switch {
	case (errors.Is(err, client.ErrTooManyOps) || errors.Is(err, client.ErrTxnTooLarge)) && len(batch) > 1:
		a.shrink(len(batch) / 2)
	case err != nil:
		a.fail(batch, err)
		return
	case r.Succeeded:
		a.done(r.Header, batch)
		return
	case len(batch) == 1:
		a.changed(r, batch[0])
		return
	}
	for _, half := range [][]Difference{batch[:len(batch)/2], batch[len(batch)/2:]} {
		if a.failed() {
			return
		}
		a.execute(ctx, half)
	}
}

// size returns the bytes of a difference in a transaction, which has the key twice.
func (d Difference) size() int { return 2*len(d.Key) + len(d.Value) }

// txnOf returns the transaction for a batch. If the only key in it has changed, the transaction
// reads it.
func txnOf(batch []Difference) client.Txn {
	var t client.Txn
	for _, d := range batch {
		t.If = append(t.If, client.ModRevisionIs(d.Key, d.ModRevision))
		if d.Kind == Delete {
			t.Then = append(t.Then, client.OpDelete(d.Key))
		} else {
			t.Then = append(t.Then, client.OpPut(d.Key, d.Value))
		}
	}
	if len(batch) == 1 {
		t.Else = []client.Op{client.OpGet(batch[0].Key)}
	}
	return t
}

// limit returns how many changes a transaction may have.
func (a *apply) limit() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.most
}

func (a *apply) shrink(most int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.most = min(a.most, max(most, 1))
}

func (a *apply) failed() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.err != nil
}

// fail notes the error of a batch. It keeps the first error, but prefers one with an unknown
// outcome.
func (a *apply) fail(batch []Difference, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	unknown := client.OutcomeOf(err) == client.Unknown
	if a.err == nil || unknown && client.OutcomeOf(a.err) != client.Unknown {
		a.err = err
	}
	if unknown {
		a.result.Unknown += uint64(len(batch))
	}
}

func (a *apply) done(h client.Header, batch []Difference) {
	a.update(h, func() {
		for _, d := range batch {
			a.count(d)
		}
	})
}

// changed counts a key that another client has changed. It may have the value of the backup now.
func (a *apply) changed(r client.TxnResult, d Difference) {
	now := r.Results[0].KV
	a.update(r.Header, func() {
		if now == nil && d.Kind == Delete || now != nil && d.Kind == Put && now.Lease == 0 && bytes.Equal(now.Value, d.Value) {
			a.count(d)
			return
		}
		if a.result.Changed++; len(a.result.Named) < mostNamed {
			a.result.Named = append(a.result.Named, d.Key)
		}
	})
}

// count counts a key that is as in the backup. a.mu is held.
func (a *apply) count(d Difference) {
	if d.Kind == Delete {
		a.result.Delete++
	} else {
		a.result.Put++
	}
}

// update changes the result and reports the progress.
func (a *apply) update(h client.Header, change func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change()
	if h.Revision >= a.result.Revision {
		a.result.Header = h
	}
	if a.progress != nil {
		a.progress(a.result)
	}
}
