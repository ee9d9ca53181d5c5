package backup

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"sync"

	"kv/client"
	"kv/client/internal/leaserule"
	"kv/proto/kverr"
)

const (
	// batchChanges and batchBytes bound one of several transactions. A larger change has one of its own.
	batchChanges = 1000
	batchBytes   = 1 << 20
	// inFlight is the number of concurrent transactions.
	inFlight = 8
)

// Apply executes the plan. It never overwrites a key that has changed since the comparison; see AllOrNothing. If it has
// left out such a key, or one that is Missing or Denied, it returns ErrIncomplete after it has done the rest. progress
// is called from time to time; it may be nil.
//
// A plan that is not Atomic is several transactions, so other clients may see some changes before the rest. Its puts
// come before its deletions, unless the quota needs the room.
//
// With the Store of a client, Apply changes nothing if the result would exceed the quota or another
// limit, and it waits for a slow cluster as long as that has a leader. A cluster that never had a
// key first moves far above the revision of the backup; see client.AdvanceRevision.
//
// It stops after any other error. The result then has the changes that were made, and a new plan
// for the same source has the rest.
func (p *Plan) Apply(ctx context.Context, st Store, progress func(Result)) (Result, error) {
	a := &apply{plan: p, store: newPatient(st), progress: progress, most: batchChanges, unsure: map[string]bool{}}
	a.result = Result{Header: p.Present, Missing: p.Missing, MissingKeys: slices.Clone(p.MissingKeys)}
	a.result.Denied, a.result.DeniedKeys = p.Denied, slices.Clone(p.DeniedKeys)
	if p.Overwritten > 0 && p.AllOrNothing {
		return a.result, client.ErrConflict.Withf("%.100q was written since", p.OverwrittenBy[0].KV.Key)
	}
	a.result.Changed = p.Overwritten
	for _, c := range p.OverwrittenBy {
		a.result.Named = append(a.result.Named, c.KV.Key)
	}
	needsRoom, err := p.check(ctx, a.store)
	if err == nil {
		err = p.advance(ctx, a.store, &a.result)
	}
	if err != nil {
		return a.result, err
	}
	rest, isGuarded := p.spooled(), false
	if p.atomic {
		rest, isGuarded = a.sendWhole(ctx)
	}
	if rest != nil {
		a.sendParts(ctx, rest, needsRoom)
	}
	if a.err == nil && !isGuarded {
		a.err = p.method.review(ctx, a.store, &a.result)
	}
	if a.err != nil && len(a.unsure) > 0 {
		a.result.Unknown, a.err = uint64(len(a.unsure)), kverr.From(a.err).WithOutcome(client.Unknown)
	}
	return a.result, cmp.Or(a.err, a.result.incomplete())
}

// apply is a plan that is being executed.
type apply struct {
	plan     *Plan
	store    *patient
	progress func(Result)

	mu     sync.Mutex // guards what follows, and progress
	most   int        // changes in one of several transactions
	result Result
	err    error // see fail
	// unsure has the keys of the changes that a transaction with an unknown outcome may have made.
	unsure map[string]bool
}

// sendWhole executes the plan as one transaction. If that turns out to be impossible, it returns the changes that are
// still to do. isGuarded reports whether the transaction made sure that nobody had created a key in the plan's range.
func (a *apply) sendWhole(ctx context.Context) (rest iter.Seq2[spooled, error], isGuarded bool) {
	p := a.plan
	b := &batch{allOrNothing: p.AllOrNothing}
	for c, err := range p.spooled() {
		if err != nil {
			a.fail(err)
			return nil, false
		}
		if p.AllOrNothing || c.needsWrite() {
			b.changes = append(b.changes, c)
		}
	}
	if p.AllOrNothing && p.clears {
		b.newest = p.Present.Revision
	}
	if a.execute(ctx, b) {
		return nil, b.newest != 0
	}
	p.atomic = false
	return func(yield func(spooled, error) bool) {
		for _, c := range b.changes {
			if !yield(c, nil) {
				return
			}
		}
	}, false
}

// sendParts executes changes in several transactions, and in two phases. Readers should not find a folder empty, so
// deletions wait for the second phase. But if the quota needs the room, the changes that take room wait instead.
func (a *apply) sendParts(ctx context.Context, changes iter.Seq2[spooled, error], needsRoom bool) {
	if before := a.plan.BeforeSplit; before != nil {
		if err := before(); err != nil {
			a.err = err
			return
		}
	}
	waits := func(c spooled) bool { return c.Kind != Put }
	if needsRoom {
		waits = func(c spooled) bool { return c.grows }
	}
	a.sendPhase(ctx, changes, func(c spooled) bool { return !waits(c) })
	a.sendPhase(ctx, changes, waits)
}

// sendPhase executes some of the changes in concurrent transactions, and waits for them.
func (a *apply) sendPhase(ctx context.Context, changes iter.Seq2[spooled, error], isDue func(spooled) bool) {
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, inFlight)
	var next []spooled
	size := 0
	send := func() {
		part := next
		next, size = nil, 0
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			a.sendPart(ctx, part)
		})
	}
	for c, err := range changes {
		if err != nil {
			a.fail(err)
		}
		if a.failed() {
			return
		}
		if !c.needsWrite() || !isDue(c) {
			continue
		}
		bytes := c.txnBytes()
		if len(next) >= a.limit() || (len(next) > 0 && size+bytes > batchBytes) {
			send()
		}
		next, size = append(next, c), size+bytes
	}
	if len(next) > 0 {
		send()
	}
}

// sendPart executes changes as one transaction or, if that is impossible, their halves in their order.
func (a *apply) sendPart(ctx context.Context, changes []spooled) {
	b := &batch{changes: changes}
	if a.execute(ctx, b) {
		return
	}
	half := len(b.changes) / 2
	a.shrink(half)
	a.sendPart(ctx, b.changes[:half:half])
	a.sendPart(ctx, b.changes[half:])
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

// fail notes an error. It keeps the first error, but prefers one with an unknown outcome.
func (a *apply) fail(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	unknown := client.OutcomeOf(err) == client.Unknown
	if a.err == nil || (unknown && client.OutcomeOf(a.err) != client.Unknown) {
		a.err = err
	}
}

// doubt notes that a transaction with some changes may have been executed, until record learns more.
func (a *apply) doubt(changes []spooled) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range changes {
		if c.needsWrite() {
			a.unsure[c.Key] = true
		}
	}
}

// settled says what has become of some changes.
type settled struct {
	header     client.Header
	wasWritten bool      // by the transaction with that header
	done       []spooled // they need no more work, perhaps thanks to an earlier attempt
	changed    []string  // given up, because another client has changed the key
	known      []spooled // their keys were read after all attempts, so their outcome is no longer unknown
}

// record counts what has become of some keys, and reports the progress.
func (a *apply) record(s settled) {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := &a.result
	for _, c := range slices.Concat(s.done, s.known) {
		delete(a.unsure, c.Key)
	}
	for _, c := range s.done {
		switch isExpired := c.source.stateNow() == leaserule.Expired; {
		case c.Kind == Put:
			r.Put++
		case c.needsWrite():
			r.Delete++
		case c.Kind == Missing:
			r.Missing, r.MissingKeys = r.Missing+1, appendNamed(r.MissingKeys, c.Key)
		case c.Kind == Denied:
			r.Denied, r.DeniedKeys = r.Denied+1, appendNamed(r.DeniedKeys, c.holder())
		case isExpired && c.Kind != Same:
			r.Expired++
		}
	}
	for _, key := range s.changed {
		r.noteChanged(key)
	}
	if s.wasWritten && a.plan.atomic {
		r.Transaction = s.header.Revision
	}
	if s.header.Revision >= r.Revision {
		r.Header = s.header
	}
	if a.progress != nil {
		a.progress(*r)
	}
}
