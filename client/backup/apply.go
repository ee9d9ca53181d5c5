package backup

import (
	"context"
	"sync"

	"kv/client"
	"kv/proto/kverr"
)

const (
	// mostOps and mostTxnBytes are what members allow in a transaction by default: so many conditions,
	// so many operations, and 4 MiB, of which each change needs a few bytes for its encoding.
	mostOps      = 128
	mostTxnBytes = 4<<20 - 32*mostOps
	// mostEtcdBytes is mostTxnBytes for etcd, which allows 1.5 MiB.
	mostEtcdBytes = 3<<19 - 64*mostOps
	// mostChanges bounds the changes in a transaction of a restore. Each is a condition and an operation.
	mostChanges = 64
	// mostBytes bounds the keys and values in one of several transactions. A larger change has one of
	// its own.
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
	// Expired is the number of keys to put that have expired since the comparison.
	Expired uint64
	// Changed is the number of keys that another client has changed since the comparison. They were
	// not changed. Named are the first of them.
	Changed uint64
	Named   []string
	// Unknown is the number of keys in transactions with an unknown outcome. It is 0 without an
	// error.
	Unknown uint64
	// NotAdvanced is why another cluster than that of the backup does not continue far above its
	// revision, and so has revisions that clients of the old cluster may know; usually nil.
	NotAdvanced error
}

// Done returns the number of keys that need no more work.
func (r Result) Done() uint64 { return r.Put + r.Delete + r.Expired + r.Changed }

func (r *Result) noteChanged(key string) {
	r.Changed++
	if len(r.Named) < mostNamed {
		r.Named = append(r.Named, key)
	}
}

// Apply executes the plan. It leaves out keys that have changed since the comparison; an atomic
// import then fails with ErrConflict and changes nothing. A plan that is not Atomic is several
// transactions, so that other clients may see some changes before the rest. Changes that free space
// come first. progress is called from time to time; it may be nil.
//
// With the Store of a client, Apply changes nothing if the result would exceed the quota or another
// limit, and it waits for a slow cluster as long as that has a leader. A cluster that never had a
// key first moves far above the revision of the backup; see client.AdvanceRevision.
//
// It stops after the first error. The result then has the changes that were made, and a new plan
// for the same backup has the rest.
func (p *Plan) Apply(ctx context.Context, st Store, progress func(Result)) (Result, error) {
	store, result := newPatient(st), Result{Header: p.Present}
	if err := p.check(ctx, store); err != nil {
		return result, err
	}
	if p.transfer != nil {
		return p.applyTransfer(ctx, store, progress)
	}
	if err := p.advance(ctx, store, &result); err != nil {
		return result, err
	}
	a := &apply{store: store, rules: restoreRules{allOrNothing: p.isImport && p.Atomic()}, progress: progress}
	a.most, a.mostBytes = p.limits()
	a.result = result
	return a.run(ctx, p)
}

// rules are what differs between a restore or an import (restore.go) and a copy or a move (move.go).
type rules interface {
	// txnOf returns the transaction for a batch.
	txnOf(batch []Difference) client.Txn
	// settle reads the keys of a batch whose conditions were false, and decides what becomes of each change.
	settle(ctx context.Context, store *patient, batch []Difference) (settled, error)
}

// settled sorts the changes of a batch by what is left to do.
type settled struct {
	header  client.Header
	todo    []Difference // for the next transaction
	done    []Difference // the cluster is as the plan wants it, perhaps by an earlier attempt
	changed []Difference // given up, because another client has changed the key
}

// run executes the changes of a plan.
func (a *apply) run(ctx context.Context, p *Plan) (Result, error) {
	a.slots = make(chan struct{}, inFlight)
	a.add(ctx, p.spool, 0)
	if !p.Atomic() { // the other changes may need the space
		a.send(ctx)
		a.running.Wait()
	}
	a.add(ctx, p.spool, grows)
	a.send(ctx)
	a.running.Wait()
	return a.result, a.err
}

// apply is a plan that is being executed.
type apply struct {
	store       *patient
	rules       rules
	indivisible bool // a batch that is too large for the cluster fails, instead of being split
	mostBytes   int  // in a transaction
	progress    func(Result)
	slots       chan struct{} // has an element for each running transaction
	running     sync.WaitGroup

	// The next transaction and its bytes; only the goroutine of Apply uses them.
	batch []Difference
	size  int

	mu     sync.Mutex // guards what follows, and progress
	most   int        // changes in a transaction
	result Result
	err    error // see fail
}

// add sends the changes that grow, or those that do not, except for the last batch.
func (a *apply) add(ctx context.Context, changes *spool, growing byte) {
	for e, err := range changes.all() {
		if err != nil {
			a.fail(nil, err)
		}
		if a.failed() {
			return
		}
		if e.tag&grows != growing {
			continue
		}
		d := e.difference()
		if len(a.batch) >= a.limit() || a.size+d.size() > a.mostBytes {
			a.send(ctx)
		}
		a.batch = append(a.batch, d)
		a.size += d.size()
	}
}

// send begins to execute the batch, if there is one.
func (a *apply) send(ctx context.Context) {
	batch := a.batch
	if a.batch, a.size = nil, 0; len(batch) == 0 {
		return
	}
	a.slots <- struct{}{}
	a.running.Go(func() {
		defer func() { <-a.slots }()
		a.execute(ctx, batch)
	})
}

// execute executes a batch as one transaction, without the keys that have changed since the
// comparison. If that is too large for the cluster, it executes the halves in their order.
func (a *apply) execute(ctx context.Context, batch []Difference) {
	for len(batch) > 0 && !a.failed() {
		r, unsure, err := a.store.txnOf(ctx, func() client.Txn { return a.rules.txnOf(batch) })
		switch {
		case isOneOf(err, tooLarge) && len(batch) > 1 && !a.indivisible && !unsure:
			a.shrink(len(batch) / 2)
			a.execute(ctx, batch[:len(batch)/2])
			a.execute(ctx, batch[len(batch)/2:])
			return
		case err == nil && r.Succeeded:
			a.record(r.Header, batch, nil)
			return
		case err == nil:
			batch, err = a.settle(ctx, batch)
		}
		if err != nil && unsure {
			err = kverr.From(err).WithOutcome(client.Unknown)
		}
		if err != nil {
			a.fail(batch, err)
		}
	}
}

// settle returns the changes that are still to do after the conditions of a batch were false.
func (a *apply) settle(ctx context.Context, batch []Difference) ([]Difference, error) {
	s, err := a.rules.settle(ctx, a.store, batch)
	if err != nil {
		return batch, err
	}
	a.record(s.header, s.done, s.changed)
	return s.todo, nil
}

// size returns the bytes of a difference in a transaction, which has the key twice.
func (d Difference) size() int { return 2*len(d.Key) + len(d.Value) }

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

// record counts keys that are as in the plan and keys that another client has changed, and reports
// the progress.
func (a *apply) record(h client.Header, done, changed []Difference) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, d := range done {
		switch {
		case d.Kind == Delete:
			a.result.Delete++
		case hasExpired(d.Expires):
			a.result.Expired++
		default:
			a.result.Put++
		}
	}
	for _, d := range changed {
		a.result.noteChanged(d.Key)
	}
	if h.Revision >= a.result.Revision {
		a.result.Header = h
	}
	if a.progress != nil {
		a.progress(a.result)
	}
}
