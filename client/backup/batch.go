package backup

import (
	"context"
	"slices"

	"kv/client"
	"kv/client/internal/leaserule"
)

// This file executes one transaction of a plan. Each change has the condition that its keys are as they were compared,
// so it is safe to repeat a transaction whose outcome is unknown.
//
//	send ──► executed: done
//	 ▲  ├──► a condition is false: read the keys, and decide again (reread.go) ──┐
//	 │  ├──► a lease is refused: find out which one, and decide again (leases.go) ┤
//	 │  ├──► too large: drop the conditions that belong to no write, or else split ┤
//	 │  └──► any other error: the plan stops                                       │
//	 └─────────────────────────────────────────────────────────────────────────────┘

// mostRereads is how often keys that other clients keep changing are read again.
const mostRereads = 8

// batch is the changes of one transaction.
type batch struct {
	// changes may include keys that are the Same, which are only conditions.
	changes []spooled
	// done need no more work. They are recorded with the transaction, so that a conflict leaves an empty result.
	done         []spooled
	allOrNothing bool
	// newest, unless it is 0, makes it a condition that no key of the plan's range was created after this revision.
	newest uint64
	// round counts the attempts, from 0.
	round int
}

// execute executes a batch, and records the result or the error. It reports false, and leaves the remaining changes in
// the batch, if they must be split: the cluster refuses so large a transaction, or other clients keep changing its
// keys.
func (a *apply) execute(ctx context.Context, b *batch) (isFinished bool) {
	for ; countWrites(b.changes) > 0; b.round++ {
		if a.failed() {
			return true
		}
		if b.round > mostRereads && countWrites(b.changes) > 1 {
			a.record(settled{done: b.done})
			return false
		}
		r, unsure, err := a.store.txnOf(ctx, func() client.Txn { return a.plan.txnOf(b) })
		if unsure {
			a.doubt(b.changes)
		}
		isTooLarge := isOneOf(err, tooLarge) // an earlier attempt does no harm: the parts have the same conditions
		switch {
		case err == nil && r.Succeeded:
			a.record(settled{header: r.Header, wasWritten: countWrites(b.changes) > 0, done: b.all()})
			return true
		case err == nil:
			err = a.reread(ctx, b)
		case isOneOf(err, refusedLease) && b.round < mostRereads:
			err = a.plan.leases.explain(ctx, err, b.changes)
		case isTooLarge && b.dropGuard():
			err = nil
		case isTooLarge && len(b.changes) > 1:
			a.record(settled{done: b.done})
			return false
		}
		if err != nil {
			a.fail(err)
			return true
		}
	}
	a.record(settled{done: b.all()})
	return true
}

func (b *batch) all() []spooled { return slices.Concat(b.done, b.changes) }

// dropGuard removes one kind of the conditions that belong to no write, and reports whether there was one.
func (b *batch) dropGuard() bool {
	all := len(b.changes)
	b.changes = slices.DeleteFunc(b.changes, func(c spooled) bool { return c.Kind == Same && !c.needsWrite() })
	if len(b.changes) < all {
		return true
	}
	hadOne := b.newest != 0
	b.newest = 0
	return hadOne
}

func countWrites(changes []spooled) (n int) {
	for _, c := range changes {
		if c.needsWrite() {
			n++
		}
	}
	return n
}

// txnOf returns the transaction for a batch. It decides again on the keys that may have expired since the comparison.
func (p *Plan) txnOf(b *batch) client.Txn {
	var t client.Txn
	for i := range b.changes {
		c := &b.changes[i].change
		if c.Kind == Put {
			p.decide(c)
		}
		c.addTo(&t)
	}
	if b.newest != 0 {
		t.If = append(t.If, client.Compare{
			Range: &p.Keys, Field: client.FieldCreateRevision, Relation: client.LessOrEqual, Number: b.newest,
		})
	}
	return t
}

// addTo adds the conditions and the operations of a change to a transaction.
func (c change) addTo(t *client.Txn) {
	t.If = append(t.If, client.ModRevisionIs(c.Key, c.ModRevision))
	switch {
	case c.Kind == Delete:
		t.Then = append(t.Then, client.OpDelete(c.Key))
	case c.Kind != Put:
	case c.KeepsLease: // the caller need not own that lease
		t.Then = append(t.Then, client.OpPut(c.Key, c.Value, client.KeepLease()))
	case c.Expires.IsZero():
		t.Then = append(t.Then, client.OpPut(c.Key, c.Value, client.WithLease(c.Lease)))
	default:
		t.Then = append(t.Then, client.OpPut(c.Key, c.Value, client.WithTTL(leaserule.TimeLeft(c.Expires))))
	}
	if c.source.taken != "" && c.needsWrite() {
		t.If = append(t.If, client.ModRevisionIs(c.source.taken, c.source.origin))
		t.Then = append(t.Then, client.OpDelete(c.source.taken))
	}
}

// encodingBytes is about what a condition and an operation take beside their key and value.
const encodingBytes = 28

// txnBytes returns about the bytes of a change in a transaction, which has each key twice.
func (c change) txnBytes() int {
	size := len(c.Value)
	for _, key := range c.keys() {
		size += 2*len(key) + encodingBytes
	}
	return size
}
