package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"time"

	"kv/client"
	"kv/client/internal/leaserule"
	"kv/proto/kverr"
)

// A revert or an undo of several transactions may push its own source out of the history. So it can be saved first. The
// file is written as a backup is (format.go), but has a line for each change, with the condition of that change:
//
//	{"kv_plan":1,"cluster_id":"5f…","revision":9,"time":"2026-11-30T08:15:00Z","from":"a","to":"c\u0000"}
//	{"key":"a","value":"old","if_revision":8}
//	{"key":"b","value":"old","expires":"2026-11-30T09:00:00Z","if_revision":0}
//	{"key":"c","delete":true,"if_revision":8,"if_lease":"7"}
//	{"keys":3}
//	{"sha256":"9c…"}
//
// "revision" is that of the comparison. "if_revision" and "if_lease" describe the key at that revision. A value with
// both "lease" and "expires" gets that expiry only if the lease has ended.

const (
	// planMagic begins a saved plan.
	planMagic  = `{"kv_plan":`
	planFormat = 1
)

// errSavedPlan is the error of a Reader for the keys of a saved plan, which are not all keys of their range.
var errSavedPlan = errors.New("the file is not a backup, but has the changes of an undo or a revert; " +
	"only `restore` reads it")

// Save writes the changes of a revert or an undo to a file. NewPlan for that file makes those that are not made yet,
// without the history. A key that somebody has written since the comparison is then Overwritten.
func (p *Plan) Save(to io.Writer) error {
	if !p.IsRevert() {
		return client.ErrInvalid.Withf("only a revert or an undo can be saved")
	}
	w, ahead := newWriter(to), p.leases.offset()
	w.begin()
	w.number("kv_plan", planFormat)
	w.data("cluster_id", p.Present.ClusterID)
	w.number("revision", p.Present.Revision)
	w.time("time", time.Now().Add(ahead))
	w.data("from", p.Keys.From)
	w.data("to", p.Keys.To)
	w.end()
	for c, err := range p.spooled() {
		if err != nil {
			return err
		}
		if c.needsWrite() {
			w.change(c.change, ahead)
		}
	}
	w.begin()
	w.number("keys", p.Changes())
	w.end()
	w.checksum()
	return w.err
}

// change writes a line of a saved plan. ahead is how far the cluster's clock is ahead of the clock of this process.
func (w *writer) change(c change, ahead time.Duration) {
	w.begin()
	w.data("key", c.Key)
	w.flag("delete", c.Kind == Delete)
	if c.Kind == Put {
		w.data("value", string(c.Value))
		w.id("lease", uint64(c.Lease))
	}
	if c.Kind == Put && !c.source.expires.IsZero() {
		w.time("expires", c.source.expires.Add(ahead))
	}
	w.number("if_revision", c.ModRevision)
	w.id("if_lease", uint64(c.PrevLease))
	w.end()
}

// planLine is a line of a saved plan after its header.
type planLine struct {
	bodyLine
	Delete     bool   `json:"delete"`
	IfRevision uint64 `json:"if_revision"`
	IfLease    uint64 `json:"if_lease,string"`
}

// savedChange is a change of a saved plan. compared has the revision and the lease that its key had.
type savedChange struct {
	pair
	compared Difference
}

// changes yields those changes of a saved plan that are in a range. It reads the whole file, for its checksum.
func (r *Reader) changes(keys client.Range) iter.Seq2[savedChange, error] {
	return func(yield func(savedChange, error) bool) {
		for !r.ended {
			c, err := r.nextChange()
			if err != nil {
				yield(savedChange{}, err)
				return
			}
			if !r.ended && keys.Contains(c.key) && !yield(c, nil) {
				return
			}
		}
	}
}

// nextChange is next for a saved plan.
func (r *Reader) nextChange() (savedChange, error) {
	text, err := r.needLine()
	if err != nil {
		return savedChange{}, err
	}
	var l planLine
	if err := json.Unmarshal(text, &l); err != nil {
		return savedChange{}, r.invalid("is not valid")
	}
	r.confirm(text)
	if l.Keys != nil {
		r.ended = true
		return savedChange{}, r.readFoot(&l.bodyLine)
	}
	key, value := l.keyAndValue()
	if key <= r.last || l.Delete != (value == nil) {
		return savedChange{}, r.damaged("is not a valid change, or is out of order")
	}
	r.last = key
	r.summary.Count++
	s := source{key: key, value: value, state: leaserule.Plain, ifEnded: leaserule.Expired}
	if l.Expires != nil {
		s.state, s.ifEnded, s.expires = leaserule.HasTimeLeft, leaserule.HasTimeLeft, r.expiry(*l.Expires)
	}
	if l.Lease != 0 {
		s.state, s.lease, s.origin = leaserule.LeaseLives, client.LeaseID(l.Lease), r.summary.Revision+1
	}
	if l.Delete {
		s = source{key: key}
	}
	compared := Difference{ModRevision: l.IfRevision, PrevLease: client.LeaseID(l.IfLease)}
	return savedChange{pair{source: s}, compared}, nil
}

// resumePlan compares the changes of a saved plan in a range with the store. It reads single keys, because the user of
// an undo may have no grant for the keys between them.
func resumePlan(
	ctx context.Context, st Store, rd *Reader, keys client.Range, progress func(keys uint64),
) (*Plan, error) {
	store, p := newPatient(st), newUndo(ctx, st)
	p.Keys, p.prunes = keys, true
	rd.SetClockOffset(p.leases.offset())
	deleted, err := deletedSince(ctx, p.leases.client, keys, rd.Head().Revision)
	if err != nil {
		return nil, err
	}
	size := func(c savedChange) int { return len(c.key) + len(c.value) }
	found := inChunks(rd.changes(keys), size, func(chunk []savedChange) error {
		h, err := lookUpSaved(ctx, store, chunk, deleted)
		if err == nil && h.ClusterID != rd.Head().ClusterID {
			return client.ErrClusterMismatch.Withf("the file has changes for another cluster")
		}
		p.Present = cmp.Or(p.Present, h)
		return err
	})
	all := func(yield func(pair, error) bool) {
		for c, err := range found {
			if !yield(c.pair, err) {
				return
			}
		}
	}
	if err := p.compare(ctx, st, p.leases.verified(ctx, all), progress); err != nil {
		return nil, err
	}
	p.Backup = rd.Summary()
	return p, nil
}

// lookUpSaved adds to some changes their keys as they are now, and the writes since their comparison.
func lookUpSaved(
	ctx context.Context, store *patient, changes []savedChange, deleted map[string]*client.Change,
) (client.Header, error) {
	var keys []string
	for _, c := range changes {
		keys = append(keys, c.key)
	}
	next := 0
	return store.lookUp(ctx, keys, func(kv *client.KeyValue) {
		c := &changes[next]
		next++
		c.found = kv
		switch {
		case kv == nil && deleted[c.key] != nil:
			c.overwrite = deleted[c.key]
		case c.compared.isUntouched(kv):
		case kv == nil:
			c.overwrite = &client.Change{Deleted: true, KV: client.KeyValue{Key: c.key}}
		default:
			c.overwrite = &client.Change{KV: *kv}
		}
	})
}

// deletedSince returns the keys of a range that clients have deleted after a revision, as far as the history still
// tells the caller. Only the history can tell such a key from one that a plan has not put back yet.
func deletedSince(
	ctx context.Context, c *client.Client, keys client.Range, revision uint64,
) (map[string]*client.Change, error) {
	if c == nil {
		return nil, nil
	}
	since, err := c.Differences(ctx, keys, revision)
	for errors.Is(err, client.ErrCompacted) && kverr.From(err).Revision > revision+1 { // compactions may go on
		revision = kverr.From(err).Revision - 1
		since, err = c.Differences(ctx, keys, revision)
	}
	if isOneOf(err, []error{client.ErrCompacted, client.ErrPermissionDenied, client.ErrFutureRevision}) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	deleted := make(map[string]*client.Change)
	for d, err := range since.All() {
		if err != nil {
			return nil, err
		}
		if d.Last.Deleted && !hasEndedLease(d.Last) {
			deleted[d.Last.KV.Key] = &d.Last
		}
	}
	return deleted, nil
}
