package backup

import (
	"context"
	"iter"

	"kv/client"
	"kv/client/internal/leaserule"
)

// Plan is the changes that make keys of a cluster equal to a source: a backup, the records of an import, other keys, or
// their own past. All plans follow the same rules, and differ only in their source. A Plan is for one goroutine. Close
// it at the end.
type Plan struct {
	// Backup describes the backup. For an import or a transfer it has only the number of keys and their range, and for
	// a revert only the cluster's ID, the revision and the range.
	Backup Summary
	// Keys is the range in which the plan changes keys. For a transfer, it is the source.
	Keys client.Range
	// Present has the revision of the cluster with which the source was compared.
	Present client.Header
	// Put, Delete, Same, Leased, Missing, Overwritten and Denied are the numbers of keys of each Kind.
	Put, Delete, Same, Leased, Missing, Overwritten, Denied uint64
	// MissingKeys and DeniedKeys are the first keys of their Kind. OverwrittenBy has the last change of the first
	// Overwritten ones.
	MissingKeys, DeniedKeys []string
	OverwrittenBy           []client.Change
	// Added is how many of the keys to put are not in the cluster, and AddedLeased how many of those get a lease.
	Added, AddedLeased uint64
	// Count is the number of keys that the source has in that range, and Expired how many of them have expired.
	Count, Expired uint64
	// Detached is how many of the keys to put lose the lease that they have in the cluster.
	Detached uint64

	// AllOrNothing makes an Atomic plan fail with ErrConflict, and change nothing, if another client has changed one of
	// the keys of the source since the comparison, or has created a key that the plan would have deleted or moved.
	// Any plan then fails if a key is Overwritten. Otherwise Apply leaves such keys alone, and does the rest. It is set
	// for an import, a transfer and an undo.
	AllOrNothing bool
	// BeforeSplit, unless it is nil, is called before the first write of a plan that is not Atomic. If it returns an
	// error, Apply changes nothing.
	BeforeSplit func() error

	name   sourceName
	method method
	prunes bool // the plan deletes keys that the source lacks
	// clears: the plan would also have deleted or moved a key that another client creates in its range.
	clears bool
	// isUndo: the plan takes back some changes, whatever leases they have given their keys.
	isUndo bool
	unread []string // sorted; see Record.Unread
	leases leaseFinder
	atomic bool
	spool  spool // the changes, and the first keys that are the Same; see entryOf
	sizes
}

// newPlan returns a plan without changes.
func newPlan(ctx context.Context, st Store) *Plan {
	return &Plan{method: copying{}, leases: newLeaseFinder(ctx, st)}
}

// sourceName says what the source of a plan is. It is only for reports: no rule depends on it.
type sourceName uint8

const (
	otherSource sourceName = iota
	recordsSource
	pastSource
)

// sizes are what the limits of a cluster must allow for a plan.
type sizes struct {
	conditions int    // of all changes in a transaction
	writes     uint64 // the number of puts and deletions
	txnBytes   int    // of all changes in a transaction
	growth     int64  // of the store, as the quota counts it
	peak       int64  // the growth before any room is freed
	replaced   int64  // the versions that go into the history, as the quota counts them
	// longestKey and longestValue are the puts that a cluster is most likely to refuse.
	longestKey, longestValue Difference
	shortestKey              string
}

// compare adds the changes for the pairs of the source and the store, and finds out whether they fit in one
// transaction. It closes the plan after an error.
func (p *Plan) compare(ctx context.Context, st Store, all iter.Seq2[pair, error], progress func(keys uint64)) error {
	compared := uint64(0)
	for each, err := range all {
		if err == nil && ctx.Err() != nil {
			err = notDone(ctx.Err())
		}
		if err != nil {
			_ = p.Close() // the first error says why
			return err
		}
		if each.state != leaserule.Lacking || (p.prunes && each.found != nil) || p.isUndo {
			p.add(p.changeOf(each), each.overwrite)
		}
		compared++
		if progress != nil && compared%progressEvery == 0 {
			progress(compared)
		}
	}
	p.atomic = p.fitsTxn(ctx, st)
	return nil
}

// add counts a compared key, and keeps what Apply needs of it. overwrite is that of its pair.
func (p *Plan) add(c change, overwrite *client.Change) {
	state := c.source.stateNow()
	if state != leaserule.Lacking {
		p.Count++
	}
	if state == leaserule.Expired && c.Kind != Put && c.Kind != Same {
		p.Expired++
	}
	switch {
	case overwrite != nil && (c.needsWrite() || c.Kind == Missing || c.Kind == Denied):
		if p.Overwritten++; p.Overwritten <= mostNamed {
			p.OverwrittenBy = append(p.OverwrittenBy, *overwrite)
		}
	case c.Kind == Expired && state == leaserule.Lacking:
		p.Same++
	case c.Kind == Leased:
		p.Leased++
	case c.Kind == Missing:
		p.Missing++
		p.MissingKeys = appendNamed(p.MissingKeys, c.Key)
	case c.Kind == Denied:
		p.Denied++
		p.DeniedKeys = appendNamed(p.DeniedKeys, c.holder())
	case c.Kind == Same && !c.needsWrite():
		if p.Same++; p.Same <= defaultTxnOps { // AllOrNothing makes it a condition
			p.spool.add(entryOf(c, false))
		}
	case c.Kind != Expired:
		p.addChange(c)
	}
}

// addChange adds a key that needs a write. In a move, that includes a key that is the Same, because its source must go.
func (p *Plan) addChange(c change) {
	var written, replaced int64
	if c.Kind == Put {
		p.addPut(c.Difference)
		written = quotaBytes(c.Key, c.Value, c.hasLease())
	} else {
		p.Delete++
	}
	if c.ModRevision != 0 && c.Kind != Same {
		replaced = quotaBytes(c.Key, c.Prev, c.PrevLease != 0)
	}
	if c.source.taken != "" {
		replaced += quotaBytes(c.source.taken, c.source.value, c.source.lease != 0)
	}
	if p.shortestKey == "" || len(c.Key) < len(p.shortestKey) {
		p.shortestKey = c.Key
	}
	growth := written - replaced
	p.growth, p.peak, p.replaced = p.growth+growth, p.peak+max(growth, 0), p.replaced+replaced
	p.txnBytes += c.txnBytes()
	p.conditions += len(c.keys())
	p.writes += uint64(len(c.keys()))
	if c.Kind == Same {
		p.writes--
	}
	p.spool.add(entryOf(c, growth > 0))
}

func (p *Plan) addPut(d Difference) {
	if p.Put++; d.ModRevision == 0 {
		p.Added++
		if d.hasLease() {
			p.AddedLeased++
		}
	}
	if d.PrevLease != 0 && !d.KeepsLease {
		p.Detached++
	}
	if len(d.Key) > len(p.longestKey.Key) {
		p.longestKey = Difference{Key: d.Key}
	}
	if p.longestValue.Key == "" || len(d.Value) > len(p.longestValue.Value) {
		p.longestValue = Difference{Key: d.Key, Value: d.Value}
	}
}

// IsImport reports whether the plan is from NewImportPlan or NewPrunePlan.
func (p *Plan) IsImport() bool { return p.name == recordsSource }

// IsRevert reports whether the source of the plan is the cluster's own past, as for NewRevertPlan.
func (p *Plan) IsRevert() bool { return p.name == pastSource }

// Changes returns the number of keys to change.
func (p *Plan) Changes() uint64 { return p.Put + p.Delete }

// Atomic reports whether Apply needs only one transaction, so that no client sees half of the changes. After Apply, the
// answer is certain. Before, it may still become false, as when other clients keep changing the same keys.
func (p *Plan) Atomic() bool { return p.atomic }

// FitsHistory reports whether the history of a cluster has room for all changes of the plan, and for the versions that
// they replace. Otherwise the cluster may compact the revision of Present while Apply runs. It reports true if the
// status has no limits.
func (p *Plan) FitsHistory(s client.Status) bool {
	return s.MaxHistoryChanges == 0 || (p.writes <= s.MaxHistoryChanges && uint64(p.replaced) <= s.MaxHistoryBytes)
}

// All yields the keys to change, in order.
func (p *Plan) All() iter.Seq2[Difference, error] {
	return func(yield func(Difference, error) bool) {
		for c, err := range p.spooled() {
			if err == nil && !c.needsWrite() {
				continue
			}
			if c.Kind == Same { // a move only deletes its source
				c.Kind = Delete
			}
			if !yield(c.Difference, err) {
				return
			}
		}
	}
}

// Close deletes the temporary file.
func (p *Plan) Close() error { return p.spool.close() }
