package backup

import (
	"context"

	"kv/client"
)

// This file has the rules of a move and of a copy: the conditions under which a key is written, and what becomes of
// the key if a condition is false.

// sourceState is what a transfer finds when it reads a source key again.
type sourceState int

const (
	// sourceExists: the key exists, changed or not.
	sourceExists sourceState = iota
	// sourceGone: another client, the end of its lease, or an earlier attempt of this move has deleted the key.
	sourceGone
)

// targetState is what a transfer finds when it reads a target key again. The first state that applies counts.
type targetState int

const (
	// targetEqual: the value and the lease of the source have arrived; see hasArrived.
	targetEqual targetState = iota
	// targetFree: the plan writes this key, and nobody has changed it since.
	targetFree
	// targetForeign: the key has data that the plan did not ask to overwrite.
	targetForeign
)

// action is what a transfer does with a source key and its target.
type action int

const (
	put          action = iota + 1 // write the source to the target; a move deletes the source in the same transaction
	deleteSource                   // only delete the source
	countDone                      // write nothing, and count the key as transferred
	forget                         // write nothing, and do not count the key
	leaveBoth                      // write nothing, and report the key as changed by another client
)

type situation struct {
	source sourceState
	target targetState
}

// actions decides what becomes of a key. No row loses data: a target is overwritten only if it is free, and a source
// is deleted only if the target has its value or gets it in the same transaction.
var actions = map[situation]struct{ move, copy action }{
	{sourceExists, targetEqual}:   {move: deleteSource, copy: countDone},
	{sourceExists, targetFree}:    {move: put, copy: put},
	{sourceExists, targetForeign}: {move: leaveBoth, copy: leaveBoth},
	{sourceGone, targetEqual}:     {move: countDone, copy: countDone},
	{sourceGone, targetFree}:      {move: forget, copy: forget},
	{sourceGone, targetForeign}:   {move: leaveBoth, copy: leaveBoth},
}

// actionFor looks up the action for a planned change. source and target are the keys as they are now, or nil.
func (t *transfer) actionFor(d Difference, source, target *client.KeyValue) action {
	now := situation{sourceExists, targetForeign}
	if source == nil {
		now.source = sourceGone
	}
	switch {
	case t.hasArrived(d, source, target):
		now.target = targetEqual
	case d.Kind == Put && revisionOf(target) == d.ModRevision:
		now.target = targetFree
	}
	if t.Move {
		return actions[now].move
	}
	return actions[now].copy
}

// hasArrived reports whether the target has got the value and the lease of the source. A move that is about to delete
// the source needs those that the source has now. Otherwise those of the plan are enough.
func (t *transfer) hasArrived(d Difference, source, target *client.KeyValue) bool {
	planned := d.Kind == Delete || d.isDoneBy(target) // the plan has a Delete if the two were equal
	if source == nil {
		return planned
	}
	current := t.changeOf(*source, target).Kind != Put
	return current || (planned && !t.Move)
}

// txnOf returns the transaction for a batch. A move loses no write, because it writes or deletes a key only while both
// the key and its counterpart are as they were read. A copy has the values of the comparison, whatever becomes of the
// source, but needs the lease to be alive: the end of a lease deletes its keys, which makes the condition false.
func (t *transfer) txnOf(batch []Difference) client.Txn {
	var txn client.Txn
	for _, d := range batch {
		source := t.sourceOf(d.Key)
		txn.If = append(txn.If, client.ModRevisionIs(d.Key, d.ModRevision))
		if t.dependsOnSource(d) {
			txn.If = append(txn.If, client.ModRevisionIs(source, d.origin.revision))
		}
		if d.Kind == Put {
			txn.Then = append(txn.Then, client.OpPut(d.Key, d.Value, client.WithLease(d.origin.lease)))
		}
		if t.Move {
			txn.Then = append(txn.Then, client.OpDelete(source))
		}
	}
	if t.atomic && t.Move && t.Prefix { // no key was created in the source
		txn.If = append(txn.If, client.Compare{
			Range: new(t.keys(t.From)), Field: client.FieldCreateRevision,
			Relation: client.LessOrEqual, Number: t.revision,
		})
	}
	return txn
}

func (t *transfer) dependsOnSource(d Difference) bool { return t.Move || d.origin.lease != 0 }

// settle reads the source and the target of each change again, and sorts the changes by their actions.
func (t *transfer) settle(ctx context.Context, store *patient, batch []Difference) (s settled, err error) {
	var keys []string
	for _, d := range batch {
		keys = append(keys, t.sourceOf(d.Key), d.Key)
	}
	var now []*client.KeyValue
	s.header, err = store.lookUp(ctx, keys, func(kv *client.KeyValue) { now = append(now, kv) })
	if err != nil {
		return s, err
	}
	explained := false // a changed key explains why a condition was false
	for i, d := range batch {
		source, target := now[2*i], now[2*i+1]
		if !t.dependsOnSource(d) { // the copy keeps the value of the comparison
			source = &client.KeyValue{Key: t.sourceOf(d.Key), Value: d.Value, ModRevision: d.origin.revision}
		}
		if revisionOf(source) != d.origin.revision || revisionOf(target) != d.ModRevision {
			explained = true
			d.rereads++
		}
		switch t.actionFor(d, source, target) {
		case put, deleteSource:
			if d.rereads > mostRereads {
				s.changed = append(s.changed, d)
				continue
			}
			next := t.changeOf(*source, target).Difference
			next.rereads = d.rereads
			s.todo = append(s.todo, next)
		case countDone:
			s.done = append(s.done, d)
		case leaveBoth:
			s.changed = append(s.changed, d)
		case forget:
		}
	}
	switch {
	case t.atomic && len(s.changed) > 0:
		key := s.changed[0].Key
		err = client.ErrConflict.Withf("another client changed %.100q or %.100q meanwhile", t.sourceOf(key), key)
	case t.atomic && !explained:
		err = client.ErrConflict.Withf("another client created a key in %.100q or %.100q meanwhile", t.From, t.To)
	}
	return s, err
}
