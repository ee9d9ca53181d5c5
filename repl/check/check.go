// Package check records the answers that the clients of a store got, and checks whether they are
// linearizable: whether there is an order of all operations in which every answer is right, and each
// operation takes effect between its call and its return.
//
// The revisions in the answers number all changes of the store, so they give the order. The check only
// compares it with the values, the times, and the writes without an answer. This needs no search, so it
// always finishes.
package check

import (
	"slices"
	"time"
)

// Report is the result of a check.
type Report struct {
	Linearizable bool
	// Operations counts all operations, also those that were pruned, Keys their keys. Unknown of the
	// operations have no answer.
	Operations, Keys, Unknown int
	// Unchecked of the operations may contradict a change that was forgotten; see MaxKeys. Linearizable ignores them.
	Unchecked int
	// Took is the time that the check took.
	Took time.Duration
	// Violation has a few operations that are not linearizable, in the order in which they began. Reason
	// describes the contradiction between them, and Key is the key that shows it.
	Violation []*Operation
	Reason    string
	Key       string
	// StaleOnly: without the stale reads the history is linearizable.
	StaleOnly bool
	// Stopped: the history found a violation before, and did not record later operations.
	Stopped bool

	shown []*action // in the HTML page
}

// Check checks the whole history.
func (h *History) Check() Report { return h.check(true) }

// CheckWithoutStale is Check without the reads that accepted stale answers.
func (h *History) CheckWithoutStale() Report { return h.check(false) }

func (h *History) check(all bool) Report {
	began := time.Now()
	keys, _, f := h.snapshot()
	fresh, stale := withoutStale(keys)
	if !all {
		keys = fresh
	}
	r := Report{Stopped: h.Stopped(), Keys: f.keys}
	for _, k := range keys {
		for _, o := range k.ops {
			f.add(k, o)
		}
		if len(k.ops) > 0 && !k.pruned {
			r.Keys++
		}
	}
	r.Operations, r.Unknown, r.Unchecked = f.all, f.unknown, f.unchecked
	o := newOrder(keys, f)
	r.Linearizable, r.shown = o.violation == nil, o.actions
	if v := o.violation; v != nil {
		sortByCall(v.ops)
		r.Violation, r.Reason, r.Key = v.ops, v.reason, v.key
		r.StaleOnly = all && stale && newOrder(fresh, f).violation == nil
	}
	r.Took = time.Since(began)
	return r
}

// withoutStale returns the histories without the stale reads, and whether there were any.
func withoutStale(keys []*keyHistory) (fresh []*keyHistory, stale bool) {
	for _, k := range keys {
		f := *k
		f.ops = slices.DeleteFunc(slices.Clone(k.ops), func(o *Operation) bool { return o.Stale })
		fresh, stale = append(fresh, &f), stale || len(f.ops) < len(k.ops)
	}
	return fresh, stale
}
