package fsm

import (
	"math"
	"slices"
	"strings"

	kvv1 "kv/proto/kv/v1"
)

// migratedOwner is the owner of a lease that `kv migrate` has copied. etcd does not record who holds a lease, so such
// a lease has etcd's rule: whoever may write all of its keys may use it. As an owner, the mark is part of snapshots
// and of full backups. User IDs are random, so no user has this one.
const migratedOwner = math.MaxUint64

// Shares reports whether a lease is a migrated one that a user may use.
func (m *Machine) Shares(l Lease, user uint64) bool {
	return m.granted(l, user, (*kvv1.Grants).GetWrite)
}

// Shows reports whether a lease is a migrated one of which a user may read all keys.
func (m *Machine) Shows(l Lease, user uint64) bool { return m.granted(l, user, (*kvv1.Grants).GetRead) }

func (m *Machine) granted(l Lease, user uint64, prefixes func(*kvv1.Grants) [][]byte) bool {
	return read(m, func(s *state) bool {
		current := s.leases.get(l.ID)
		return current != nil && current.grant == l.Grant && s.granted(current, user, prefixes)
	})
}

func (s *state) shares(l *lease, user uint64) bool {
	return s.granted(l, user, (*kvv1.Grants).GetWrite)
}

// granted reports whether a lease is a migrated one, and a user has prefixes that cover all of its keys.
func (s *state) granted(l *lease, user uint64, prefixes func(*kvv1.Grants) [][]byte) bool {
	if l.owner != migratedOwner || s.version < kvv1.Version4 {
		return false
	}
	i := slices.IndexFunc(s.users.users, func(u *kvv1.User) bool { return u.GetId() == user })
	if i < 0 {
		return false
	}
	grants := prefixes(s.users.users[i].GetGrants())
	// One lookup for each grant, not for each key: a put with the lease must not take longer as the lease grows.
	for from := ""; len(grants) > 0; {
		next := s.leases.keys(l.id, from, 1)
		if len(next) == 0 {
			return true
		}
		i := slices.IndexFunc(grants, func(prefix []byte) bool { return strings.HasPrefix(next[0], string(prefix)) })
		if i < 0 {
			return false
		}
		if from = kvv1.PrefixEnd(string(grants[i])); from == "" {
			return true
		}
	}
	return false
}
