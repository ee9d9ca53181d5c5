package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"kv/client"
)

// Plan is the changes that give a cluster the keys of a backup or an import. It is for one
// goroutine. Close it at the end.
type Plan struct {
	// Backup describes the backup. For an import it has only the number of keys and their range, and for a revert
	// only the cluster's ID, the revision and the range.
	Backup Summary
	// Keys is the range in which the plan changes keys. For a transfer, it is the source.
	Keys client.Range
	// Present has the revision of the cluster with which the backup was compared.
	Present client.Header
	// Put, Delete, Same and Leased are the numbers of keys of each Kind.
	Put, Delete, Same, Leased uint64
	// Added is how many of the keys to put are not in the cluster, and AddedLeased how many of those get a lease.
	Added, AddedLeased uint64
	// Count is the number of keys that the backup has in that range, and Expired how many of them have expired.
	Count, Expired uint64
	// Detached is how many of the keys to put lose the lease that they have in the cluster.
	Detached uint64

	transfer *transfer // nil unless the plan is from NewTransferPlan
	isImport bool
	isRevert bool
	txnBytes int    // the most in the one transaction of an import
	spool    *spool // the changes; the tag is a Kind with marks, and the number a ModRevision
	size     int    // of all changes in a transaction
	growth   int64  // of all changes
	written  int64  // the keys to put, as the quota counts them
	// longestKey and longestValue are the puts that a cluster is most likely to refuse.
	longestKey, longestValue *Difference
}

// The marks of a change in the spool.
const (
	grows      = 0x80 // it makes the store larger
	hasLease   = 0x40
	keepsLease = 0x20
	marks      = grows | hasLease | keepsLease
)

// ErrNotCovered is the error of NewRangePlan for a backup of other keys. A restore would delete the keys that it lacks.
var ErrNotCovered = errors.New("the backup does not cover these keys")

// NewPlan compares a backup with the keys of the cluster in the same range, and keeps the
// differences in a temporary file or, if it cannot write one, in memory. It changes nothing.
// progress is called from time to time with the number of compared keys; it may be nil. Errors:
// those of Reader and client.List.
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
	if h := rd.Head(); h.StaleAt != "" && h.ClusterID == "" { // a member learns the ID from its first entry
		return nil, fmt.Errorf("%w: %s had not loaded its keys when the backup was made", ErrDamaged, h.StaleAt)
	}
	present, found, err := newPatient(st).scan(ctx, keys, Read{}, false)
	if err != nil {
		return nil, err
	}
	p := &Plan{Keys: keys, Present: present, spool: new(spool)}
	if err := p.addAll(compare(p.wanted(rd), found, changeOf), progress); err != nil {
		return nil, err
	}
	p.Backup = rd.Summary()
	return p, nil
}

// wanted yields the keys of a backup that the plan restores. It reads the whole file, for its checksum.
func (p *Plan) wanted(rd *Reader) iter.Seq2[Key, error] {
	return func(yield func(Key, error) bool) {
		sameCluster := rd.Head().ClusterID == p.Present.ClusterID
		for k, err := range rd.Keys() {
			if err == nil && (!p.Keys.Contains(k.Key) || isLock(k.KeyValue)) {
				continue
			}
			if !sameCluster { // where the same ID is another lease
				k.Lease = 0
			}
			if !yield(k, err) {
				return
			}
		}
	}
}

// addAll adds changes to the plan, and closes it after an error.
func (p *Plan) addAll(changes iter.Seq2[change, error], progress func(keys uint64)) error {
	compared := uint64(0)
	for c, err := range changes {
		if err != nil {
			_ = p.Close() // the first error says why
			return err
		}
		p.add(c)
		compared++
		if progress != nil && compared%progressEvery == 0 {
			progress(compared)
		}
	}
	return nil
}

func (p *Plan) add(c change) {
	if c.wanted {
		p.Count++
	}
	if c.expired {
		p.Expired++
	}
	switch c.Kind {
	case Put:
		p.addPut(c.Difference)
	case Delete:
		p.Delete++
	case Leased:
		p.Leased++
		return
	case Same:
		p.Same++
		return
	case Expired:
		return
	}
	p.size += c.size()
	p.growth += c.growth
	e := entry{key: c.Key, value: c.Value, tag: byte(c.Kind), number: c.ModRevision, origin: c.origin}
	if c.growth > 0 {
		e.tag |= grows
	}
	if c.hasLease {
		e.tag |= hasLease
	}
	if c.KeepsLease {
		e.tag |= keepsLease
	}
	if !c.Expires.IsZero() {
		e.expires = c.Expires.UnixMilli()
	}
	p.spool.add(e)
}

func (p *Plan) addPut(d Difference) {
	if p.Put++; d.ModRevision == 0 {
		p.Added++
		if d.origin.lease != 0 || !d.Expires.IsZero() {
			p.AddedLeased++
		}
	}
	if d.hasLease && !d.KeepsLease {
		p.Detached++
	}
	p.written += quotaBytes(client.KeyValue{Key: d.Key, Value: d.Value})
	if p.longestKey == nil || len(d.Key) > len(p.longestKey.Key) {
		p.longestKey = &Difference{Kind: Put, Key: d.Key}
	}
	if p.longestValue == nil || len(d.Value) > len(p.longestValue.Value) {
		p.longestValue = &Difference{Kind: Put, Key: d.Key, Value: d.Value}
	}
}

// IsImport reports whether the plan is from NewImportPlan or NewPrunePlan.
func (p *Plan) IsImport() bool { return p.isImport }

// IsRevert reports whether the plan is from NewRevertPlan.
func (p *Plan) IsRevert() bool { return p.isRevert }

// Changes returns the number of keys to change.
func (p *Plan) Changes() uint64 { return p.Put + p.Delete }

// Atomic reports whether Apply needs only one transaction, so that no client sees half of the
// changes. It assumes the default limits of a cluster. A transfer finds out the real ones, so after
// its Apply the answer is certain.
func (p *Plan) Atomic() bool {
	if p.transfer != nil {
		return p.transfer.atomic
	}
	changes, bytes := p.limits()
	return p.Changes() <= 1 || p.Changes() <= uint64(changes) && p.size <= bytes
}

// FitsHistory reports whether the history of a cluster has room for all changes of the plan, and for the versions that
// they replace. Otherwise the cluster may compact the revision of Present while Apply runs. It reports true if the
// status has no limits.
func (p *Plan) FitsHistory(s client.Status) bool {
	changes := p.Changes()
	if p.transfer != nil && p.transfer.Move {
		changes += p.Put // each also deletes its source
	}
	replaced := uint64(max(p.written-p.growth, 0))
	return s.MaxHistoryChanges == 0 || (changes <= s.MaxHistoryChanges && replaced <= s.MaxHistoryBytes)
}

// limits returns the most changes and bytes in a transaction.
func (p *Plan) limits() (changes, bytes int) {
	switch {
	case !p.isImport:
		return mostChanges, mostBytes
	case p.Changes() <= mostOps && p.size <= p.txnBytes:
		return mostOps, p.txnBytes
	default:
		return mostOps, mostBytes
	}
}

// All yields the keys to change, in order.
func (p *Plan) All() iter.Seq2[Difference, error] {
	return func(yield func(Difference, error) bool) {
		for e, err := range p.spool.all() {
			if !yield(e.difference(), err) {
				return
			}
		}
	}
}

// difference returns an entry of Plan.spool.
func (e entry) difference() Difference {
	d := Difference{
		Kind: Kind(e.tag &^ marks), Key: e.key, Value: e.value, ModRevision: e.number, origin: e.origin,
		hasLease: e.tag&hasLease != 0, KeepsLease: e.tag&keepsLease != 0,
	}
	if e.expires != 0 {
		d.Expires = time.UnixMilli(e.expires)
	}
	return d
}

// Close deletes the temporary file.
func (p *Plan) Close() error { return p.spool.close() }
