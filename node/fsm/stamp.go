package fsm

import (
	"cmp"
	"time"
	"unique"

	kvv1 "kv/proto/kv/v1"
)

// stamp says when a version was written, by whom, and what kind of lease it has. It is empty below cluster version 5.
// It takes 16 bytes, because all versions with equal facts share them. So a version keeps its author's name after the
// user was removed, and the facts about leases cost nothing for a key without a lease.
type stamp struct {
	time   int64                // of the log entry, as Unix time in nanoseconds
	shared unique.Handle[facts] // the zero value for the zero facts
}

// facts are the part of a stamp that many versions have in common.
type facts struct {
	author string
	leaseFacts
}

// leaseFacts outlive the lease, which a revert needs. They are those of kvv1.KeyValue, and are recorded from cluster
// version 6.
type leaseFacts struct {
	ttl        uint64 // a put has made the lease, which had so many milliseconds left at the time of the stamp
	granted    bool   // a client has granted the lease
	leaseEnded bool   // the version is a deletion by the end of the key's lease
}

// The authors that are no users. No user has a name with parentheses.
const (
	byMember = "(member)"
	byLease  = "(lease)"
)

func newStamp(time int64, f facts) stamp {
	if f == (facts{}) {
		return stamp{time: time}
	}
	return stamp{time, unique.Make(f)}
}

func (s stamp) facts() facts {
	if s.shared == (unique.Handle[facts]{}) {
		return facts{}
	}
	return s.shared.Value()
}

// with returns the stamp with other facts about the lease.
func (s stamp) with(l leaseFacts) stamp { return newStamp(s.time, facts{s.facts().author, l}) }

// timeLeft returns how many milliseconds a version that was put with a TTL has left at a time, unless its lease was
// renewed. It is 0 if the version has expired by then, or has no TTL. A clock that was set back adds no time.
func (s stamp) timeLeft(now int64) uint64 {
	ttl, age := s.facts().ttl, uint64(0)
	if now > s.time {
		age = uint64(now-s.time) / uint64(time.Millisecond)
	}
	return ttl - min(age, ttl)
}

// messageSize returns how many bytes the stamp adds to a message, at most.
func (s stamp) messageSize() int {
	const tagsAndTime, leaseFields = 12, 11
	switch f := s.facts(); {
	case s == stamp{}:
		return 0
	case f.leaseFacts == leaseFacts{}:
		return tagsAndTime + len(f.author)
	default:
		return tagsAndTime + len(f.author) + leaseFields
	}
}

// upTo returns the part of a stamp that a cluster version records.
func (s stamp) upTo(version uint32) stamp {
	switch {
	case version < kvv1.Version5:
		return stamp{}
	case version < kvv1.Version6 && s.facts().leaseFacts != leaseFacts{}:
		return s.with(leaseFacts{})
	}
	return s
}

// stampOf returns the stamp of the versions that the current command writes, apart from the kind of their leases.
func (s *state) stampOf(c *kvv1.Command) stamp {
	switch {
	case s.version < kvv1.Version5:
		return stamp{}
	case c.GetExpiredGrant() != 0:
		return newStamp(s.time, facts{author: byLease})
	case c.GetByMember():
		return newStamp(s.time, facts{author: byMember})
	}
	known, ok := s.authors[c.GetUser()]
	if !ok {
		known = newStamp(0, facts{author: s.users.nameOf(c.GetUser())}).shared
		s.authors[c.GetUser()] = known
	}
	return stamp{s.time, known}
}

// kindOfLease returns the facts about the lease of a version that the transaction writes.
func (t *txn) kindOfLease(id uint64) leaseFacts {
	if n := len(t.grants); n > 0 && t.grants[n-1].id == id { // this put has made the lease
		return leaseFacts{ttl: t.grants[n-1].ttl}
	}
	l := t.state.leases.get(id)
	if !l.ephemeral {
		return leaseFacts{granted: true}
	}
	// An ephemeral lease always has a key. If that key should have expired by now, somebody has renewed the lease, and
	// the most that it can have left is its whole time.
	attached := t.state.get([]byte(t.state.leases.keys(id, "", 1)[0]))
	known := attached.stamp
	if known.time != 0 && known.facts().ttl == 0 { // it is from cluster version 5, and had at most the whole time
		known = known.with(leaseFacts{ttl: l.ttl})
	}
	return leaseFacts{ttl: cmp.Or(known.timeLeft(t.stamp.time), l.ttl)}
}
