package backup

import (
	"context"
	"strings"

	"kv/client"
	"kv/client/internal/leaserule"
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

// NewTransferPlan compares the source and the target of a transfer at one revision. Each Difference of the plan names a
// target key: Put if it is to be written, and Delete if it has the value and the lease of its source, which a move then
// only deletes. Other keys of the target are not touched. Backup has the number and the range of the source keys. The plan
// overwrites Put-Added keys; it is for the caller to refuse that. A move leaves out a key with the lease of another
// user, unless the caller is an admin; see Denied.
//
// Apply overwrites or deletes no key that has changed since it was read. If a source key changes, a move takes its new
// value. After a move, Result.Changed counts the keys that the source still has.
//
// Errors: ErrInvalid if the two overlap, ErrEmptyKey, and those of client.List.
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
	p := newPlan(ctx, st)
	p.Keys, p.Present, p.AllOrNothing = t.keys(t.From), present, true
	sourceOf := t.sourceOf
	if t.Move {
		p.method, p.clears, sourceOf = move{t}, t.Prefix, move{t}.sourceOf
	}
	wanted := func(yield func(source, error) bool) {
		for kv, err := range sources {
			if err != nil {
				yield(source{}, err)
				return
			}
			if !yield(sourceOf(p, kv), nil) {
				return
			}
		}
	}
	all := pairUp(wanted, targets)
	if t.Move { // its source would be gone, and with it the key that the owner of the lease keeps alive
		p.leases.keepsOwners = true
		all = p.leases.verified(ctx, all)
	}
	if err := p.compare(ctx, st, all, progress); err != nil {
		return nil, err
	}
	p.Backup.Keys, p.Backup.Count = p.Keys, p.Changes()+p.Same+p.Denied
	return p, nil
}

// sourceOf returns a key of the cluster as the source of its target.
func (t Transfer) sourceOf(p *Plan, kv client.KeyValue) source {
	key := t.To + kv.Key[len(t.From):]
	s := source{key: key, value: kv.Value, state: leaserule.LeaseLives, lease: kv.Lease, origin: kv.ModRevision}
	switch {
	case kv.Lease == 0:
		s.state = leaserule.Plain
	case isLock(kv):
		s.state = leaserule.SourceLock
	case kv.TTL != 0: // its lease also ends when the key is put again
		s.ifEnded, s.expires = leaserule.HasTimeLeft, p.leases.expiryOf(kv)
	case kv.Granted:
		s.ifEnded = leaserule.Expired
	default:
		s.ifEnded = leaserule.ExpiryUnknown
	}
	return s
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
