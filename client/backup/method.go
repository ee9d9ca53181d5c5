package backup

import (
	"context"

	"kv/client"
)

// method is how the values of a source get to their keys. A move takes them from the source, and all other plans copy
// them.
type method interface {
	// reconsider decides on a change again. now has its keys as they are.
	reconsider(p *Plan, c change, now map[string]*client.KeyValue) (change, verdict)
	// spares reports whether a key may stay in a range that the plan clears.
	spares(kv client.KeyValue) bool
	// review completes the result of a plan, unless its one transaction has guarded the range against new keys.
	review(ctx context.Context, store *patient, r *Result) error
}

// copying writes the values of the comparison, whatever becomes of their source.
type copying struct{}

func (copying) reconsider(p *Plan, c change, now map[string]*client.KeyValue) (change, verdict) {
	next := p.changeOf(pair{source: c.source, found: now[c.Key]})
	return next, verdictOn(c, next, now[c.Key])
}

func (copying) spares(kv client.KeyValue) bool { return kv.Lease != 0 }

func (copying) review(context.Context, *patient, *Result) error { return nil }

// move deletes each source in the transaction that puts its target. It loses no write, because it writes or deletes a
// key only while both keys are as they were read, and deletes a source only together with a target that has its value.
type move struct{ Transfer }

// sourceOf returns a key as the source of its target.
func (m move) sourceOf(p *Plan, kv client.KeyValue) source {
	s := m.Transfer.sourceOf(p, kv)
	s.taken = kv.Key
	return s
}

// reconsider takes the present value of the source.
func (m move) reconsider(p *Plan, c change, now map[string]*client.KeyValue) (change, verdict) {
	from, found := now[c.source.taken], now[c.Key]
	if from != nil {
		next := p.changeOf(pair{source: m.sourceOf(p, *from), found: found})
		return next, verdictOn(c, next, found)
	}
	next := p.changeOf(pair{source: c.source, found: found})
	switch {
	case next.Kind == Same || c.Kind == Same:
		return next, isDone
	case c.isUntouched(found):
		return next, isVoid
	}
	return next, isForeign
}

func (move) spares(kv client.KeyValue) bool { return isLock(kv) }

// review puts into the result the keys that the prefix of the source still has.
func (m move) review(ctx context.Context, store *patient, r *Result) error {
	if !m.Prefix {
		return nil
	}
	_, left, err := store.scan(ctx, m.keys(m.From), Read{}, false)
	if err != nil {
		return err
	}
	r.Changed, r.Named = 0, nil
	for kv, err := range left {
		if err != nil {
			return err
		}
		if !m.spares(kv) {
			r.noteChanged(kv.Key)
		}
	}
	return nil
}
