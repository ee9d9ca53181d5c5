package backup

import (
	"bytes"
	"context"
	"iter"
	"strings"

	"kv/client"
)

// Transfer copies or moves keys within a cluster, with their leases. It leaves the keys of locks and elections alone,
// and Plan.Leased counts them.
type Transfer struct {
	// From and To are keys or, with Prefix, prefixes of which neither begins with the other.
	From, To string
	Prefix   bool
	// Move deletes each source key in the transaction that puts its target.
	Move bool
}

// origin is the source key of a Difference in a transfer, as it was read.
type origin struct {
	revision uint64 // of its last change
	lease    client.LeaseID
}

const (
	// mostTried bounds the keys of a transfer that is first tried as one transaction. The cluster's limit on operations
	// may be far above the default.
	mostTried = 4096
	// mostRereads is how often a transfer follows the changes of a source key before it leaves the key alone.
	mostRereads = 8
)

// NewTransferPlan compares the source and the target of a transfer at one revision. Each Difference of the plan names a
// target key: Put if it is to be written, and Delete if it has the value and the lease of its source, which a move then
// only deletes. Other keys of the target are not touched. Backup has the number and the range of the source keys. The plan
// overwrites Put-Added keys; it is for the caller to refuse that.
//
// Apply overwrites or deletes no key that has changed since it was read. After a move, Result.Changed counts the keys
// that the source still has. Errors: ErrInvalid if the two overlap, ErrEmptyKey, and those of client.List.
func NewTransferPlan(ctx context.Context, st Store, t Transfer, progress func(keys uint64)) (*Plan, error) {
	if err := t.validate(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	store := newPatient(st)
	present, sources, err := store.scan(ctx, t.keys(t.From), Read{}, true)
	if err != nil {
		return nil, err
	}
	_, targets, err := store.scan(ctx, t.keys(t.To), Read{Revision: present.Revision}, true)
	if err != nil {
		return nil, err
	}
	p := &Plan{Present: present, spool: new(spool), txnBytes: mostTxnBytes, transfer: &transfer{Transfer: t, revision: present.Revision}}
	if err := p.addAll(p.transfer.changes(sources, targets), progress); err != nil {
		return nil, err
	}
	if isEtcd(ctx, st) {
		p.txnBytes = mostEtcdBytes
	}
	p.Backup.Keys, p.Backup.Count = t.keys(t.From), p.Changes()+p.Same
	p.Keys = p.Backup.Keys
	conditions := p.Changes() * p.transfer.conditionsPerKey()
	if t.Move && t.Prefix {
		conditions++
	}
	p.transfer.atomic = p.Changes() <= 1 || conditions <= mostOps && p.size <= p.txnBytes
	return p, nil
}

func (t Transfer) validate() error {
	switch {
	case t.Prefix && (strings.HasPrefix(t.From, t.To) || strings.HasPrefix(t.To, t.From)):
		return client.ErrInvalid.Withf("the prefixes %.100q and %.100q overlap: one begins with the other", t.From, t.To)
	case t.From == "" || t.To == "":
		return client.ErrEmptyKey
	case t.From == t.To:
		return client.ErrInvalid.Withf("the source and the target are the same key")
	}
	return nil
}

// keys returns the range for which From or To stands.
func (t Transfer) keys(name string) client.Range {
	if t.Prefix {
		return client.Prefix(name)
	}
	return client.Range{From: name, To: name + "\x00"}
}

func (t Transfer) targetOf(source string) string { return t.To + source[len(t.From):] }

func (t Transfer) sourceOf(target string) string { return t.From + target[len(t.To):] }

// transfer is the part of a Plan that only a transfer has.
type transfer struct {
	Transfer
	revision uint64 // of the comparison
	leased   bool   // a key to put has a lease
	atomic   bool   // expected before Apply, and known after it
}

// changes yields a change for each source key. Both sequences are in order.
func (t *transfer) changes(sources, targets iter.Seq2[client.KeyValue, error]) iter.Seq2[change, error] {
	return func(yield func(change, error) bool) {
		next, stop := iter.Pull2(targets)
		defer stop()
		var target client.KeyValue
		more := true
		for source, err := range sources {
			for err == nil && more && target.Key < t.targetOf(source.Key) {
				target, err, more = next()
			}
			if err != nil {
				yield(change{}, err)
				return
			}
			found := &target
			if target.Key != t.targetOf(source.Key) {
				found = nil
			}
			c := t.changeOf(source, found)
			if isLock(source) || (found != nil && isLock(*found)) {
				c.Kind = Leased
			}
			t.leased = t.leased || c.Kind == Put && source.Lease != 0
			if !yield(c, nil) {
				return
			}
		}
	}
}

// changeOf compares a source key with its target, which is nil if it does not exist.
func (t *transfer) changeOf(source client.KeyValue, target *client.KeyValue) change {
	d := Difference{Kind: Put, Key: t.targetOf(source.Key), Value: source.Value, origin: origin{source.ModRevision, source.Lease}}
	c := change{Difference: d, growth: quotaBytes(client.KeyValue{Key: d.Key, Value: d.Value})}
	if t.Move {
		c.growth -= quotaBytes(source)
	}
	if target == nil {
		return c
	}
	c.ModRevision = target.ModRevision
	c.growth -= quotaBytes(*target)
	if d.isDoneBy(target) {
		c.Kind, c.Value = Same, nil
		if t.Move {
			c.Kind = Delete
		}
	}
	return c
}

// isDoneBy reports whether a key, which may be nil, is what a Put of a transfer would write.
func (d Difference) isDoneBy(kv *client.KeyValue) bool {
	return kv != nil && kv.Lease == d.origin.lease && bytes.Equal(kv.Value, d.Value)
}

func (t *transfer) conditionsPerKey() uint64 {
	if t.Move || t.leased {
		return 2
	}
	return 1
}

// applyTransfer executes a transfer: as one transaction if the cluster takes that, and otherwise in batches.
func (p *Plan) applyTransfer(ctx context.Context, store *patient, progress func(Result)) (Result, error) {
	t := p.transfer
	run := func(keys, bytes int) (Result, error) {
		a := &apply{store: store, rules: t, indivisible: t.atomic, progress: progress,
			most: keys, mostBytes: bytes, result: Result{Header: p.Present}}
		return a.run(ctx, p)
	}
	t.atomic = p.Changes() <= 1 || p.Changes() <= mostTried && p.size <= p.txnBytes
	if t.atomic {
		r, err := run(mostTried, p.txnBytes)
		if !isOneOf(err, tooLarge) || client.OutcomeOf(err) == client.Unknown || r.Done() > 0 {
			return r, err
		}
		t.atomic = false
	}
	r, err := run(int(mostOps/t.conditionsPerKey()), mostBytes)
	if err != nil || !t.Move {
		return r, err
	}
	return t.countLeft(ctx, store, r)
}

// countLeft puts into the result of a move the keys that the source still has.
func (t *transfer) countLeft(ctx context.Context, store *patient, r Result) (Result, error) {
	_, left, err := store.scan(ctx, t.keys(t.From), Read{}, false)
	if err != nil {
		return r, err
	}
	r.Changed, r.Named = 0, nil
	for kv, err := range left {
		if err != nil {
			return r, err
		}
		if !isLock(kv) {
			r.noteChanged(kv.Key)
		}
	}
	return r, nil
}
