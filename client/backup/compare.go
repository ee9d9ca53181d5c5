package backup

import (
	"bytes"
	"cmp"
	"iter"
	"time"

	"kv/client"
	"kv/client/internal/leaserule"
	"kv/client/internal/queuekey"
	"kv/internal/pairs"
)

// Kind is what a plan does with a key.
type Kind uint8

// The kinds.
const (
	// Same: the store has the key as the source wants it.
	Same Kind = iota
	// Put: the store does not have the key, or has another value or expiry.
	Put
	// Delete: the source does not have the key, or the key has expired since.
	Delete
	// Leased: the key in the store is spared, because it belongs to a lock or an election, or because it has a lease
	// and would be deleted.
	Leased
	// Expired: the key of the source has expired, and the store does not have it.
	Expired
	// Missing: the key cannot get its value, because its lease is gone and its expiry is not known.
	Missing
	// Overwritten: somebody has written the key after the changes that the plan takes back, so the key is left alone.
	Overwritten
	// Denied: the key of an undo or a move needs the lease of another user, and the caller is no admin.
	Denied
)

// Difference is the comparison of one key.
type Difference struct {
	Kind Kind
	Key  string
	// Value is the value to put.
	Value []byte
	// ModRevision is that of the key in the store; 0 if the store does not have it.
	ModRevision uint64
	// Prev and PrevLease are the value and the lease that the key has in the store.
	Prev      []byte
	PrevLease client.LeaseID

	// Lease is the lease that the key gets, if that exists already. KeepsLease: it is PrevLease.
	Lease      client.LeaseID
	KeepsLease bool
	// Expires is when the key expires, if it gets a lease of its own.
	Expires time.Time
}

// Compare compares two sequences that are sorted by key. It holds one key of each, and ignores the leases of the first.
// An error of either comes last.
func Compare(backup, store iter.Seq2[client.KeyValue, error]) iter.Seq2[Difference, error] {
	return func(yield func(Difference, error) bool) {
		p := &Plan{prunes: true}
		for each, err := range pairUp(sourcesOf(backup), store) {
			if each.lease != 0 {
				each.state, each.lease = leaserule.Plain, 0
			}
			if !yield(p.changeOf(each).Difference, err) {
				return
			}
		}
	}
}

// source is a key as a plan wants it. It is all that differs between a restore, a revert, an import and a transfer.
type source struct {
	key   string
	value []byte
	state leaserule.Source
	// lease is the lease that the key has in the source, if that is a lease of this cluster.
	lease client.LeaseID
	// expires is the expiry for the state HasTimeLeft, by the clock of this process.
	expires time.Time
	// ifEnded takes the place of the state LeaseLives if the lease turns out to have ended.
	ifEnded leaserule.Source
	// origin is the revision that has written the key of the source, if that was in this cluster.
	origin uint64
	// taken, unless it is "", is the key that has the value now. The transaction that writes it deletes that key.
	taken string
}

// stateNow returns the state, which changes when the expiry comes.
func (s source) stateNow() leaserule.Source {
	if s.state == leaserule.HasTimeLeft {
		return leaserule.Until(s.expires)
	}
	return s.state
}

// sourcesOf yields keys that are wanted as they are, with their leases.
func sourcesOf(keys iter.Seq2[client.KeyValue, error]) iter.Seq2[source, error] {
	return func(yield func(source, error) bool) {
		for kv, err := range keys {
			s := source{key: kv.Key, value: kv.Value, state: leaserule.Plain}
			if kv.Lease != 0 {
				s.state, s.lease, s.ifEnded = leaserule.LeaseLives, kv.Lease, leaserule.Expired
			}
			if !yield(s, err) {
				return
			}
		}
	}
}

// pair is a key of the source, which may be Lacking, with that of the store, which may be nil.
type pair struct {
	source
	found *client.KeyValue
	// overwrite, unless it is nil, is a change of the key that the plan must not take back.
	overwrite *client.Change
}

// pairUp pairs the keys of two sorted sequences.
func pairUp(sources iter.Seq2[source, error], store iter.Seq2[client.KeyValue, error]) iter.Seq2[pair, error] {
	sourceKey, storeKey := func(s source) string { return s.key }, func(kv client.KeyValue) string { return kv.Key }
	return func(yield func(pair, error) bool) {
		for both, err := range pairs.ByKey(sources, store, sourceKey, storeKey) {
			next := pair{found: both.Right}
			if both.Left != nil {
				next.source = *both.Left
			} else if both.Right != nil {
				next.key = both.Right.Key
			}
			if !yield(next, err) {
				return
			}
		}
	}
}

// target returns the state of the key in the store.
func (p pair) target() leaserule.Target {
	switch {
	case p.found == nil:
		return leaserule.Absent
	case isLock(*p.found):
		return leaserule.TargetLock
	}
	return leaserule.TargetOf(uint64(p.found.Lease), uint64(p.lease), p.found.TTL != 0)
}

// isLock reports whether a key holds or waits for a lock or an election. A copy of such a key would block the next
// holder, and a change of it would take the lock from the present holder.
func isLock(kv client.KeyValue) bool {
	return queuekey.Key{Name: kv.Key, Value: kv.Value, Lease: uint64(kv.Lease), HasTTL: kv.TTL != 0}.IsLock()
}

// change is a Difference with what it follows from, so that it can be decided again when a lease or an expiry ends.
type change struct {
	Difference
	source source
	target leaserule.Target
}

// needsWrite reports whether a change has an operation in a transaction.
func (c change) needsWrite() bool {
	return c.Kind == Put || c.Kind == Delete || (c.Kind == Same && c.source.taken != "")
}

// keys returns the keys that a change depends on, and may write.
func (c change) keys() []string {
	if c.source.taken == "" {
		return []string{c.Key}
	}
	return []string{c.Key, c.source.taken}
}

// holder returns the key that has, or has had, the lease of the source.
func (c change) holder() string { return cmp.Or(c.source.taken, c.Key) }

// changeOf decides what the plan does with a key.
func (p *Plan) changeOf(each pair) change {
	c := change{Key: each.key, source: each.source, target: each.target()}
	if p.isUndo {
		c.target = c.target.ForUndo()
	}
	if each.found != nil {
		c.ModRevision, c.Prev, c.PrevLease = each.found.ModRevision, each.found.Value, each.found.Lease
	}
	if p.decide(&c); c.Kind == Put && p.isDone(c.Difference, each.found) {
		c.Kind, c.Value = Same, nil
	}
	return c
}

// decide sets the Kind of a change, and what it writes.
func (p *Plan) decide(c *change) {
	c.Kind, c.Value, c.Lease, c.KeepsLease, c.Expires = Put, nil, 0, false, time.Time{}
	switch leaserule.Decide(c.source.stateNow(), c.target) {
	case leaserule.Nothing:
		c.Kind = Expired
	case leaserule.Delete:
		if c.Kind = Delete; !p.prunes {
			c.Kind = Expired
		}
	case leaserule.Spare:
		c.Kind = Leased
	case leaserule.Report:
		c.Kind = Missing
		if c.source.state == leaserule.OthersLease {
			c.Kind = Denied
		}
	case leaserule.PutPlain:
		c.Value = c.source.value
	case leaserule.KeepLease:
		c.Value, c.Lease, c.KeepsLease = c.source.value, c.PrevLease, true
	case leaserule.Rejoin:
		c.Value, c.Lease = c.source.value, c.source.lease
	case leaserule.PutForTimeLeft:
		c.Value, c.Expires = c.source.value, c.source.expires
	}
}

// sameExpiry is how far two expiries may be apart, and still count as the same. A key that a plan has put for the time
// that was left expires a little later than its source, because the transaction took time to arrive.
const sameExpiry = 2 * time.Second

// isDone reports whether a key, which may be nil, is what a Put would write.
func (p *Plan) isDone(d Difference, found *client.KeyValue) bool {
	switch {
	case found == nil || !bytes.Equal(found.Value, d.Value):
		return false
	case d.Expires.IsZero():
		return found.Lease == d.Lease
	}
	return found.TTL != 0 && p.leases.expiryOf(*found).Sub(d.Expires).Abs() <= sameExpiry
}

// overhead is what a key counts towards the quota beside its bytes, and what a key with a lease counts once more; see
// client.Status.LiveBytes.
const overhead = 200

func quotaBytes(key string, value []byte, hasLease bool) int64 {
	size := int64(len(key) + len(value) + overhead)
	if hasLease {
		size += overhead
	}
	return size
}

// hasLease reports whether a Put gives its key a lease.
func (d Difference) hasLease() bool { return d.Lease != 0 || !d.Expires.IsZero() }
