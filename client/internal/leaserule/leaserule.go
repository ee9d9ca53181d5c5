// Package leaserule decides what becomes of a key that is made equal to a source, such as a backup, a file, another key
// or its own past. No value may live longer than it would have, and no living owner may lose its key.
package leaserule

import "time"

// Source is the state of a key in the source.
type Source uint8

// The states in the source.
const (
	// Lacking: the source does not have the key.
	Lacking Source = iota
	// Expired: the lease of the key has run out or was revoked, so the key is rightly absent.
	Expired
	// Plain: the key has no lease.
	Plain
	// LeaseLives: the lease of the key exists in the store, and the caller may attach keys to it.
	LeaseLives
	// HasTimeLeft: the key cannot return to its lease, but its expiry is known and has not come.
	HasTimeLeft
	// ExpiryUnknown: the lease of the key is gone, and nobody knows whether the key would have expired by now.
	ExpiryUnknown
	// OthersLease: the lease of the key is another user's, and the key must not get any other.
	OthersLease
	// SourceLock: the key belongs to a lock or an election.
	SourceLock
)

// Target is the state of the key in the store.
type Target uint8

// The states in the store.
const (
	// Absent: the key does not exist.
	Absent Target = iota
	// Permanent: the key has no lease.
	Permanent
	// SameLease: the key has the lease that it has in the source.
	SameLease
	// OtherTTL: the key has another lease, which a put with a TTL has made.
	OtherTTL
	// OtherGranted: the key has another lease, which a client has granted or may have granted. Its owner may renew it.
	OtherGranted
	// TargetLock: the key belongs to a lock or an election.
	TargetLock
)

// Action is what becomes of the key in the store.
type Action uint8

// The actions.
const (
	// Nothing: the key is absent, as it should be.
	Nothing Action = iota
	// Delete: the key is deleted, by a command that deletes what its source lacks.
	Delete
	// Spare: the key is left alone, which is no failure.
	Spare
	// Report: the key is left alone, and the command fails.
	Report
	// PutPlain: the key gets the value of the source, and no lease.
	PutPlain
	// KeepLease: the key gets the value of the source, and keeps the lease that it has in the store.
	KeepLease
	// Rejoin: the key gets the value and the lease of the source.
	Rejoin
	// PutForTimeLeft: the key gets the value of the source, and a lease of its own that ends with the source's expiry.
	PutForTimeLeft
)

// actions has a row for each Source, and a column for each Target.
//
// The two aims conflict only if the source expires and the key has a granted lease by now, as after a service has
// restarted. The living owner wins then. A source without a lease takes the key from any lease, because its value must
// not vanish.
var actions = [...][TargetLock + 1]Action{
	//              Absent, Permanent, SameLease, OtherTTL, OtherGranted, TargetLock
	Lacking:       {Nothing, Delete, Spare, Spare, Spare, Spare},
	Expired:       {Nothing, Delete, KeepLease, Spare, Spare, Spare},
	Plain:         {PutPlain, PutPlain, PutPlain, PutPlain, PutPlain, Spare},
	LeaseLives:    {Rejoin, Rejoin, KeepLease, Rejoin, KeepLease, Spare},
	HasTimeLeft:   {PutForTimeLeft, PutForTimeLeft, KeepLease, PutForTimeLeft, KeepLease, Spare},
	ExpiryUnknown: {Report, Report, KeepLease, Report, Spare, Spare},
	OthersLease:   {Report, Report, KeepLease, Report, Report, Spare},
	SourceLock:    {Spare, Spare, Spare, Spare, Spare, Spare},
}

// Decide returns what becomes of a key.
func Decide(s Source, t Target) Action { return actions[s][t] }

// ForUndo returns the state that counts for an undo. Another lease is then the work of the change that is undone, so it
// gives the key no protection.
func (t Target) ForUndo() Target {
	if t == OtherTTL || t == OtherGranted {
		return Permanent
	}
	return t
}

// TargetOf returns the state of a key that exists and is no lock. lease is its lease, and sourceLease the one that it
// has in the source; each may be 0.
func TargetOf(lease, sourceLease uint64, hasTTL bool) Target {
	switch {
	case lease == 0:
		return Permanent
	case lease == sourceLease:
		return SameLease
	case hasTTL:
		return OtherTTL
	}
	return OtherGranted
}

// shortestTTL is the least time to live that a cluster accepts.
const shortestTTL = 100 * time.Millisecond

// Until returns the state of a source key that cannot return to its lease, and whose expiry is known.
func Until(expires time.Time) Source {
	if time.Until(expires) < shortestTTL {
		return Expired
	}
	return HasTimeLeft
}

// TimeLeft returns the time to live for a key that has not expired. It rounds up, because an expiry is rounded down.
func TimeLeft(expires time.Time) time.Duration {
	return max((time.Until(expires) + time.Millisecond - 1).Truncate(time.Millisecond), shortestTTL)
}
