package backup

import (
	"context"

	"kv/client"
)

// This file decides what becomes of the changes of a batch whose conditions were false. No case loses data: a key is
// overwritten only if nobody has written it since the comparison.

// verdict is what a change needs after its keys were read again.
type verdict uint8

const (
	isToDo    verdict = iota // another transaction
	isDone                   // nothing, because the key is as the source wants it
	isVoid                   // nothing, because its source is gone, or the key is now one that is spared
	isForeign                // a report: the key has data that the plan did not ask to overwrite
)

// reread reads the keys of a batch again. It leaves the changes in the batch that need another transaction.
func (a *apply) reread(ctx context.Context, b *batch) error {
	var keys []string
	for _, c := range b.changes {
		keys = append(keys, c.keys()...)
	}
	now := make(map[string]*client.KeyValue, len(keys))
	header, err := a.store.lookUp(ctx, keys, func(kv *client.KeyValue) {
		if kv != nil {
			now[kv.Key] = kv
		}
	})
	if err != nil {
		return notDone(err)
	}
	todo, done, changed := a.plan.sortOut(b, now)
	switch {
	case countWrites(todo) == 0 && countWrites(done) == countWrites(b.changes): // an earlier attempt did it
		todo, changed = nil, nil
	case b.allOrNothing && len(changed) > 0:
		return errMeanwhile("changed", changed[0])
	case b.newest != 0:
		if err := a.checkCreated(ctx, b); err != nil {
			return err
		}
	}
	a.record(settled{header: header, changed: changed, known: b.changes})
	b.changes, b.done = todo, append(b.done, done...)
	return nil
}

// sortOut returns the changes of a batch by their verdicts. now has the keys as they are.
func (p *Plan) sortOut(b *batch, now map[string]*client.KeyValue) (todo, done []spooled, changed []string) {
	isHopeless := b.round >= mostRereads && (b.allOrNothing || countWrites(b.changes) == 1)
	for _, c := range b.changes {
		next, verdict := p.method.reconsider(p, c.change, now)
		switch {
		case verdict == isDone:
			done = append(done, c)
		case verdict == isVoid && !next.needsWrite():
			done = append(done, spooled{change: next})
		case verdict == isForeign, verdict == isToDo && isHopeless && !isSameAttempt(c.change, next):
			changed = append(changed, c.Key)
		case verdict == isToDo:
			todo = append(todo, spooled{next, c.grows})
		}
	}
	return todo, done, changed
}

func errMeanwhile(verb, key string) error {
	return client.ErrConflict.Withf("another client %s %.100q meanwhile", verb, key)
}

// isSameAttempt reports whether two changes have the same conditions.
func isSameAttempt(a, b change) bool {
	return a.ModRevision == b.ModRevision && a.source.origin == b.source.origin
}

// verdictOn compares a change with the next one for its key, which is found as it is now and may be nil.
func verdictOn(c, next change, found *client.KeyValue) verdict {
	switch {
	case next.Kind == Same && (c.Kind == Same || next.needsWrite()):
		return isToDo
	case next.Kind == Same, c.Kind == Delete && found == nil:
		return isDone
	case next.Kind == Leased, c.Kind == Same && next.Kind == Expired:
		return isVoid
	case c.isUntouched(found) && c.Kind != Same:
		return isToDo
	}
	return isForeign
}

// isUntouched reports whether nobody has written the key of a change since the comparison. found is the key as it is
// now, and may be nil. The end of a lease is not the write of another client.
func (d Difference) isUntouched(found *client.KeyValue) bool {
	if found == nil {
		return d.ModRevision == 0 || d.PrevLease != 0
	}
	return found.ModRevision == d.ModRevision
}

// checkCreated returns ErrConflict if another client has created a key that the plan would have deleted or moved.
// Other new keys, such as those of locks, only make the condition of the batch false. So it moves that condition
// forward, and gives it up if such keys keep coming.
func (a *apply) checkCreated(ctx context.Context, b *batch) error {
	p := a.plan
	planned := make(map[string]bool)
	for c, err := range p.spooled() {
		if err != nil {
			return err
		}
		for _, key := range c.keys() {
			planned[key] = true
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
		isSpared := p.method.spares(kv) || p.isUnread(kv.Key)
		if kv.CreateRevision > b.newest && !isSpared && !planned[kv.Key] {
			return errMeanwhile("created", kv.Key)
		}
	}
	b.newest = h.Revision
	if b.round >= mostRereads/2 {
		b.newest = 0
	}
	return nil
}
