package backup

import (
	"context"
	"errors"
	"slices"

	"kv/client"
	"kv/client/internal/leaserule"
	"kv/proto/kverr"
)

// This file executes one transaction of a plan. Each change has the condition that its key is as it was compared. If a
// condition is false, the keys are read and compared again. The conditions also make it safe to repeat a transaction
// whose outcome is unknown.

// mostRereads is how often keys that other clients keep changing are read again.
const mostRereads = 8

// batch is the changes of one transaction.
type batch struct {
	// changes may include keys that are the Same, which are only conditions.
	changes      []spooled
	allOrNothing bool
	// newest, unless it is 0, makes it a condition that no key of the plan's range was created after this revision.
	newest uint64
}

// settled says what has become of the changes of a batch.
type settled struct {
	header     client.Header
	wasWritten bool      // by the transaction with that header
	todo       []spooled // for the next transaction
	done       []spooled // they need no more work, perhaps thanks to an earlier attempt
	changed    []string  // given up, because another client has changed the key
}

// execute executes a batch, and records the result or the error. It reports false, and leaves the remaining changes in
// the batch, if they must be split: the cluster refuses so large a transaction, or other clients keep changing its
// keys.
func (a *apply) execute(ctx context.Context, b *batch) (isFinished bool) {
	p := a.plan
	var done []spooled // is recorded with the transaction, so that a conflict leaves an empty result
	for round := 0; !a.failed(); round++ {
		if p.countWrites(b.changes) == 0 {
			a.record(settled{done: append(done, b.changes...)})
			return true
		}
		r, unsure, err := a.store.txnOf(ctx, func() client.Txn { return p.txnOf(b) })
		var s settled
		switch isTooLarge := isOneOf(err, tooLarge) && !unsure; {
		case err == nil && r.Succeeded:
			wasWritten := p.countWrites(b.changes) > 0
			a.record(settled{header: r.Header, wasWritten: wasWritten, done: append(done, b.changes...)})
			return true
		case isTooLarge && b.dropGuard(p):
			continue
		case isTooLarge && len(b.changes) > 1:
			a.record(settled{done: done})
			return false
		case isOneOf(err, refusedLease) && round < mostRereads && p.leases.client != nil:
			err = p.verifyLeases(ctx, b.changes, err)
			s.todo = b.changes
		case err == nil:
			s, err = a.settle(ctx, b, round)
		}
		if err != nil && unsure {
			err = kverr.From(err).WithOutcome(client.Unknown)
		}
		if err != nil {
			a.fail(b.changes, err)
			return true
		}
		b.changes, done = s.todo, append(done, s.done...)
		a.record(settled{header: s.header, changed: s.changed})
		if round >= mostRereads && p.countWrites(b.changes) > 1 {
			a.record(settled{done: done})
			return false
		}
	}
	return true
}

// dropGuard removes one kind of the conditions that belong to no write, and reports whether there was one.
func (b *batch) dropGuard(p *Plan) bool {
	all := len(b.changes)
	b.changes = slices.DeleteFunc(b.changes, func(c spooled) bool { return c.Kind == Same && p.move == nil })
	if len(b.changes) < all {
		return true
	}
	hadOne := b.newest != 0
	b.newest = 0
	return hadOne
}

func (p *Plan) countWrites(changes []spooled) (n int) {
	for _, c := range changes {
		if p.needsWrite(c.change) {
			n++
		}
	}
	return n
}

// txnOf returns the transaction for a batch. It decides again on the keys that may have expired since the comparison.
//
// A move loses no write, because it writes or deletes a key only while both the key and its counterpart are as they
// were read. A copy has the values of the comparison, whatever becomes of its source.
func (p *Plan) txnOf(b *batch) client.Txn {
	var t client.Txn
	for i := range b.changes {
		c := &b.changes[i].change
		if c.Kind == Put {
			p.decide(c)
		}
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
		if p.move != nil && p.needsWrite(*c) {
			from := p.move.sourceOf(c.Key)
			t.If = append(t.If, client.ModRevisionIs(from, c.source.origin))
			t.Then = append(t.Then, client.OpDelete(from))
		}
	}
	if b.newest != 0 {
		t.If = append(t.If, client.Compare{
			Range: &p.Keys, Field: client.FieldCreateRevision, Relation: client.LessOrEqual, Number: b.newest,
		})
	}
	return t
}

// encodingBytes is about what a condition and an operation take beside their key and value.
const encodingBytes = 28

// bytesOf returns about the bytes of a change in a transaction, which has each key twice.
func (p *Plan) bytesOf(c change) int {
	size := 2*len(c.Key) + len(c.Value) + encodingBytes
	if p.move != nil {
		size += 2*len(p.move.sourceOf(c.Key)) + encodingBytes
	}
	return size
}

// refusedLease are the errors of a transaction that may attach a key to a lease which has ended, or is another user's.
var refusedLease = []error{client.ErrLeaseNotFound, client.ErrPermissionDenied}

// verifyLeases finds the changes that cannot have the lease of their source. txnOf then decides on them again. If a
// refusal for a lack of permission has another cause, verifyLeases returns it.
func (p *Plan) verifyLeases(ctx context.Context, changes []spooled, refusal error) error {
	var sources []*source
	for i, c := range changes {
		if c.Kind == Put && c.source.state == leaserule.LeaseLives && !c.KeepsLease {
			sources = append(sources, &changes[i].source)
		}
	}
	if err := p.leases.verify(ctx, sources); err != nil {
		return notDone(err)
	}
	isCorrected := slices.ContainsFunc(sources, func(s *source) bool { return s.state != leaserule.LeaseLives })
	if !isCorrected && errors.Is(refusal, client.ErrPermissionDenied) {
		return refusal
	}
	return nil
}

// settle reads the keys of a batch whose conditions were false, and decides what becomes of each change.
func (a *apply) settle(ctx context.Context, b *batch, round int) (s settled, err error) {
	p := a.plan
	var keys []string
	for _, c := range b.changes {
		if keys = append(keys, c.Key); p.move != nil {
			keys = append(keys, p.move.sourceOf(c.Key))
		}
	}
	now := make(map[string]*client.KeyValue, len(keys))
	s.header, err = a.store.lookUp(ctx, keys, func(kv *client.KeyValue) {
		if kv != nil {
			now[kv.Key] = kv
		}
	})
	if err != nil {
		return s, notDone(err)
	}
	isHopeless := round >= mostRereads && (b.allOrNothing || p.countWrites(b.changes) == 1)
	for _, c := range b.changes {
		switch next, verdict := p.reconsider(c.change, now); {
		case verdict == isDone:
			s.done = append(s.done, c)
		case verdict == isVoid && !p.needsWrite(next):
			s.done = append(s.done, spooled{change: next})
		case verdict == isForeign, verdict == isToDo && isHopeless && !isSameAttempt(c.change, next):
			s.changed = append(s.changed, c.Key)
		case verdict == isToDo:
			s.todo = append(s.todo, spooled{next, c.grows})
		}
	}
	switch {
	case p.countWrites(s.todo) == 0 && p.countWrites(s.done) == p.countWrites(b.changes): // an earlier attempt did it
		s.todo, s.changed = nil, nil
	case b.allOrNothing && len(s.changed) > 0:
		return s, errMeanwhile("changed", s.changed[0])
	case b.newest != 0:
		return s, a.checkCreated(ctx, b, round)
	}
	return s, nil
}

func errMeanwhile(verb, key string) error {
	return client.ErrConflict.Withf("another client %s %.100q meanwhile", verb, key)
}

// isSameAttempt reports whether two changes have the same conditions.
func isSameAttempt(a, b change) bool {
	return a.ModRevision == b.ModRevision && a.source.origin == b.source.origin
}

// verdict is what a change needs after its keys were read again.
type verdict uint8

const (
	isToDo    verdict = iota // another transaction
	isDone                   // nothing, because the key is as the source wants it
	isVoid                   // nothing, because the key of a move is gone, or the key is now one that is spared
	isForeign                // a report: the key has data that the plan did not ask to overwrite
)

// reconsider decides on a change again. now has the keys as they are. No case loses data: a key is overwritten only if
// nobody has written it since the comparison, and a move deletes a source only together with a target that has its
// value.
func (p *Plan) reconsider(c change, now map[string]*client.KeyValue) (change, verdict) {
	found := now[c.Key]
	next := p.changeOf(pair{source: c.source, found: found})
	// The end of a lease is not the write of another client.
	isUntouched := revisionOf(found) == c.ModRevision || (found == nil && c.PrevLease != 0)
	if p.move != nil {
		from := now[p.move.sourceOf(c.Key)]
		switch {
		case from != nil:
			next = p.changeOf(pair{source: p.liveSource(c.Key, *from), found: found})
		case next.Kind == Same || c.Kind == Same:
			return next, isDone
		case isUntouched:
			return next, isVoid
		default:
			return next, isForeign
		}
	}
	switch {
	case next.Kind == Same && (c.Kind == Same || p.move != nil):
		return next, isToDo
	case next.Kind == Same, c.Kind == Delete && found == nil:
		return next, isDone
	case next.Kind == Leased:
		return next, isVoid
	case c.Kind == Same && next.Kind == Expired:
		return next, isVoid
	case isUntouched && c.Kind != Same:
		return next, isToDo
	}
	return next, isForeign
}

// revisionOf returns the revision of the last change of a key, and 0 for nil.
func revisionOf(kv *client.KeyValue) uint64 {
	if kv == nil {
		return 0
	}
	return kv.ModRevision
}

// checkCreated returns ErrConflict if another client has created a key that the plan would have deleted or moved.
// Other new keys, such as those of locks, only make the condition of the batch false. So it moves that condition
// forward, and gives it up if such keys keep coming.
func (a *apply) checkCreated(ctx context.Context, b *batch, round int) error {
	p := a.plan
	planned := make(map[string]bool)
	for c, err := range p.spooled() {
		if err != nil {
			return err
		}
		if planned[c.Key] = true; p.move != nil {
			planned[p.move.sourceOf(c.Key)] = true
		}
	}
	h, keys, err := a.store.scan(ctx, p.Keys, Read{}, false)
	if err != nil {
		return notDone(err)
	}
	for kv, err := range keys {
		if err != nil {
			return notDone(err)
		}
		isSpared := isLock(kv) || (p.move == nil && kv.Lease != 0) || p.isUnread(kv.Key)
		if kv.CreateRevision > b.newest && !isSpared && !planned[kv.Key] {
			return errMeanwhile("created", kv.Key)
		}
	}
	if b.newest = h.Revision; round >= mostRereads/2 {
		b.newest = 0
	}
	return nil
}
