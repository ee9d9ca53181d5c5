package check

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"
)

// violation is a set of operations that is not linearizable.
type violation struct {
	key    string
	reason string
	ops    []*Operation
}

// bound is a revision of the store, and the operations that show it.
type bound struct {
	revision uint64
	by       []*Operation
}

// action is an operation, or a transaction with all its parts. It took effect while the store was at a
// revision from low up to, but not including, high.
type action struct {
	ops       []*Operation
	call, end time.Duration
	made      uint64 // the revision that it made; 0 if none
	store     uint64 // the highest revision of the store in its answers
	low, high bound
	key       string // that changed at high
	// refused has the key of a CAS that was refused because the key was absent. The answer does not
	// include the revision of the store.
	refused *timeline
}

// floor is what is left of the operations that were pruned.
type floor struct {
	revision  uint64 // that the clients knew at the time at
	at        time.Duration
	forgotten uint64 // changes up to this revision may have been forgotten with their keys
	keys      int    // that had such operations
	counts
}

// order is the order of all operations.
type order struct {
	timelines []*timeline
	// actions are in the order of their calls. If there is a violation, the last action has no place in the
	// order, and later ones are left out.
	actions   []*action
	violation *violation
}

// newOrder finds the places of all operations, or a violation.
//
// Revisions number all changes of the store, so each answer gives its operation a place among them, or a
// range of places. Then only the times must be checked: no operation may have its place before a revision
// that was known when it began.
func newOrder(keys []*keyHistory, f floor) *order {
	resolveByValue(keys)
	all := &order{}
	txns := map[*Txn]*action{}
	for _, k := range keys {
		t, v := newTimeline(k)
		if v != nil {
			return v.order()
		}
		all.timelines = append(all.timelines, t)
		for _, o := range append(t.resolved, k.ops...) {
			if o.Unknown && o.Revision == 0 {
				continue // it may never have taken effect, and explains no answer
			}
			a := txns[o.Txn]
			if a == nil {
				a = &action{high: bound{revision: math.MaxUint64}}
				all.actions = append(all.actions, a)
			}
			if o.Txn != nil {
				txns[o.Txn] = a
			}
			a.add(t, o)
		}
	}
	slices.SortStableFunc(all.actions, func(x, y *action) int { return cmp.Compare(x.call, y.call) })
	all.checkTime(f)
	return all
}

// order returns the operations of a violation without places.
func (v *violation) order() *order {
	all := &order{violation: v}
	sortByCall(v.ops)
	for _, o := range v.ops {
		all.actions = append(all.actions, &action{ops: []*Operation{o}, call: o.Call, end: o.Return})
	}
	return all
}

// add adds an operation on the key of a timeline.
func (a *action) add(t *timeline, o *Operation) {
	a.ops, a.call, a.end = append(a.ops, o), max(a.call, o.Call), max(a.end, o.Return)
	if made := o.made(); made > 0 {
		a.made = made
		a.narrow(o.Key, bound{revision: made - 1}, bound{revision: made})
	}
	if o.Refused && o.Revision == 0 {
		a.refused = t
	}
	for _, s := range o.observations() {
		at := s.revision
		if at == 0 {
			at = s.store
			a.store = max(a.store, at)
		}
		low, high := t.window(at)
		a.narrow(o.Key, low, high)
	}
}

func (a *action) narrow(key string, low, high bound) {
	if low.revision > a.low.revision {
		a.low = low
	}
	if high.revision < a.high.revision {
		a.high, a.key = high, key
	}
}

// after returns the least revision of the store after the action.
func (a *action) after() uint64 { return max(a.made, a.store, a.low.revision) }

// window returns the revisions of the store between which the key was as it was at a revision.
func (t *timeline) window(revision uint64) (low, high bound) {
	next, _ := slices.BinarySearchFunc(t.changes, revision+1, func(c change, at uint64) int { return cmp.Compare(c.revision, at) })
	low, high = bound{revision: revision}, bound{revision: math.MaxUint64}
	if next > 0 {
		low = t.changes[next-1].bound()
	}
	if next < len(t.changes) {
		high = t.changes[next].bound()
	}
	return low, high
}

func (c *change) bound() bound {
	if c.by == nil {
		return bound{revision: c.revision}
	}
	return bound{c.revision, []*Operation{c.by}}
}

// checkTime gives each action its first place that is not before what was known when it began.
func (all *order) checkTime(f floor) {
	ends := slices.Clone(all.actions)
	slices.SortStableFunc(ends, func(x, y *action) int { return cmp.Compare(x.end, y.end) })
	var known bound
	for i, a := range all.actions {
		if a.call >= f.at && f.revision > known.revision {
			known = bound{revision: f.revision}
		}
		for ; ends[0].end < a.call; ends = ends[1:] {
			if e := ends[0]; e.after() > known.revision {
				known = bound{e.after(), e.ops}
			}
		}
		if reason := a.place(known); reason != "" {
			all.violation, all.actions = a.violation(reason), all.actions[:i+1]
			return
		}
	}
}

// place gives the action its first place from a known revision on, or returns why there is none.
func (a *action) place(known bound) (reason string) {
	contradiction := a.low.revision >= a.high.revision // of its own answers
	if known.revision > a.low.revision {
		a.low = known
	}
	if a.refused != nil {
		a.low, a.high = a.refused.absence(a.low, a.end)
	}
	switch {
	case a.declinedForNothing():
		return "all conditions of a transaction held, but it was declined"
	case a.low.revision < a.high.revision:
		return ""
	case a.refused != nil:
		return "a condition was refused because the key was absent, but it was present"
	case contradiction:
		return fmt.Sprintf("one operation saw both revision %d, and %q as it was before revision %d", a.low.revision, a.key, a.high.revision)
	case a.high.revision == a.made:
		return fmt.Sprintf("an operation made revision %d, but revision %d was known before it began", a.made, known.revision)
	}
	if by := a.high.by; len(by) > 0 && by[0].Return < a.call {
		a.low = a.high // is enough, and easier to see
	}
	if o := a.ops[0]; len(a.ops) == 1 && o.Kind == Get && !o.Absent {
		return fmt.Sprintf("a get returned revision %d, but revision %d was known before it began", o.Revision, a.low.revision)
	}
	return fmt.Sprintf("an operation saw %q as it was before revision %d, but revision %d was known before it began", a.key, a.high.revision, a.low.revision)
}

func (a *action) violation(reason string) *violation {
	v := &violation{key: cmp.Or(a.key, a.ops[0].Key), reason: reason}
	for _, o := range slices.Concat(a.ops, a.low.by, a.high.by) {
		if !slices.Contains(v.ops, o) {
			v.ops = append(v.ops, o)
		}
	}
	return v
}

// absence returns between which revisions of the store the key was absent first, from low on. A delete
// without an answer may have taken effect at any time before end.
func (t *timeline) absence(low bound, end time.Duration) (from, to bound) {
	if t.open || t.lostDelete <= end {
		return low, bound{revision: math.MaxUint64}
	}
	if first := t.changes[0].bound(); low.revision < first.revision {
		return low, first // what was before is not known any more
	}
	for _, c := range t.changes {
		from, to := t.window(c.revision)
		if c.absent && to.revision > low.revision {
			if low.revision > from.revision {
				from = low
			}
			return from, to
		}
	}
	return low, low
}

// declinedForNothing reports whether a transaction was declined although all its conditions held.
func (a *action) declinedForNothing() bool {
	return a.ops[0].Declined && len(a.ops) == a.ops[0].Txn.Parts && !slices.ContainsFunc(a.ops, func(o *Operation) bool {
		return o.Compared && (o.Absent && o.Expect != 0 || !o.Absent && o.Expect != o.Revision)
	})
}
