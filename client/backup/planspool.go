package backup

import (
	"encoding/binary"
	"iter"
	"time"

	"kv/client"
	"kv/client/internal/leaserule"
)

// This file keeps the changes of a plan in its spool. The tag of an entry is the Kind, and its number the ModRevision.

// spooled is a change in a plan.
type spooled struct {
	change
	grows bool // it makes the store larger
}

// entryOf returns the entry for a change. Its extra bytes are numbers, the key that it takes, and then the value
// in the store.
func entryOf(c change, grows bool) entry {
	var expires, growing, keeps uint64
	if !c.source.expires.IsZero() {
		expires = uint64(max(c.source.expires.UnixMilli(), 1))
	}
	if grows {
		growing = 1
	}
	if c.KeepsLease {
		keeps = 1
	}
	var extra []byte
	for _, n := range []uint64{
		uint64(c.source.state), uint64(c.source.ifEnded), uint64(c.source.lease), expires, c.source.origin,
		uint64(c.target), uint64(c.PrevLease), uint64(c.Lease), keeps, growing, uint64(len(c.source.taken)),
	} {
		extra = binary.AppendUvarint(extra, n)
	}
	extra = append(extra, c.source.taken...)
	if c.Kind != Same { // otherwise it is the value of the source
		extra = append(extra, c.Prev...)
	}
	return entry{key: c.Key, value: c.source.value, tag: byte(c.Kind), number: c.ModRevision, extra: extra}
}

// spooledOf is the inverse of entryOf.
func spooledOf(e entry) spooled {
	next := func() uint64 {
		n, size := binary.Uvarint(e.extra)
		e.extra = e.extra[size:]
		return n
	}
	s := source{key: e.key, value: e.value}
	s.state, s.ifEnded, s.lease = leaserule.Source(next()), leaserule.Source(next()), client.LeaseID(next())
	if expires := next(); expires != 0 {
		s.expires = time.UnixMilli(int64(expires))
	}
	s.origin = next()
	c := change{Kind: Kind(e.tag), Key: e.key, ModRevision: e.number, source: s}
	c.target, c.PrevLease, c.Lease = leaserule.Target(next()), client.LeaseID(next()), client.LeaseID(next())
	c.KeepsLease = next() == 1
	grows := next() == 1
	takenBytes := next()
	c.source.taken, c.Prev = string(e.extra[:takenBytes]), e.extra[takenBytes:]
	switch {
	case c.Kind == Same:
		c.Prev = e.value
	case c.Kind == Put && c.Lease == 0 && s.state == leaserule.HasTimeLeft:
		c.Value, c.Expires = e.value, s.expires
	case c.Kind == Put:
		c.Value = e.value
	}
	return spooled{c, grows}
}

// spooled yields all changes in the spool, in the order of their keys.
func (p *Plan) spooled() iter.Seq2[spooled, error] {
	return func(yield func(spooled, error) bool) {
		for e, err := range p.spool.all() {
			if err != nil {
				yield(spooled{}, err)
				return
			}
			if !yield(spooledOf(e), nil) {
				return
			}
		}
	}
}
