package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"

	"kv/client"
	"kv/client/internal/leaserule"
)

// ErrNotCovered is the error of NewRangePlan for a backup of other keys. A restore would delete the keys that it lacks.
var ErrNotCovered = errors.New("the backup does not cover these keys")

// NewPlan compares a backup with the keys of the cluster in the same range, and keeps the
// differences in a temporary file or, if it cannot write one, in memory. It changes nothing.
// progress is called from time to time with the number of compared keys; it may be nil. The file may also be from
// Plan.Save. Errors: those of Reader and client.List.
func NewPlan(ctx context.Context, st Store, r io.Reader, progress func(keys uint64)) (*Plan, error) {
	rd, err := NewReader(r)
	if err != nil {
		return nil, err
	}
	return NewRangePlan(ctx, st, rd, rd.Head().Keys, progress)
}

// NewRangePlan is NewPlan for a part of a backup, of which no key has been read yet. Neither it nor its plan reads or
// writes a key outside the range. Errors: ErrNotCovered, and those of NewPlan.
func NewRangePlan(
	ctx context.Context, st Store, rd *Reader, keys client.Range, progress func(keys uint64),
) (*Plan, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	saved := rd.Head().Keys
	endsLater := saved.To != "" && (keys.To == "" || keys.To > saved.To)
	if keys.From < saved.From || endsLater {
		return nil, ErrNotCovered
	}
	if rd.Head().SavedPlan {
		return resumePlan(ctx, st, rd, keys, progress)
	}
	if h := rd.Head(); h.StaleAt != "" && h.ClusterID == "" { // a member learns the ID from its first entry
		return nil, fmt.Errorf("%w: %s had not loaded its keys when the backup was made", ErrDamaged, h.StaleAt)
	}
	present, found, err := newPatient(st).scan(ctx, keys, Read{}, false)
	if err != nil {
		return nil, err
	}
	p := newPlan(ctx, st)
	p.Keys, p.Present, p.prunes, p.clears = keys, present, true, true
	rd.SetClockOffset(p.leases.offset())
	if err := p.compare(ctx, st, p.leases.verified(ctx, pairUp(p.savedSources(rd), found)), progress); err != nil {
		return nil, err
	}
	p.Backup = rd.Summary()
	return p, nil
}

// savedSources yields the keys of a backup that the plan restores. It reads the whole file, for its checksum.
func (p *Plan) savedSources(rd *Reader) iter.Seq2[source, error] {
	return func(yield func(source, error) bool) {
		head := rd.Head()
		for k, err := range rd.Keys() {
			isSavedLock := head.Full && isLock(k.KeyValue) // no other backup has locks
			if err == nil && (!p.Keys.Contains(k.Key) || isSavedLock) {
				continue
			}
			s := source{key: k.Key, value: k.Value, state: leaserule.Plain}
			if k.Lease != 0 {
				s.state, s.expires = leaserule.HasTimeLeft, k.Expires
			}
			if head.ClusterID == p.Present.ClusterID { // elsewhere, the same ID is another lease
				s.lease, s.origin = k.Lease, k.ModRevision
			}
			if s.lease != 0 && k.TTL == 0 { // its owner may still renew it
				s.state, s.ifEnded = leaserule.LeaseLives, leaserule.HasTimeLeft
			}
			if !yield(s, err) {
				return
			}
		}
	}
}
