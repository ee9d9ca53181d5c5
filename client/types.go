package client

import (
	"math"
	"slices"
	"time"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Header is part of every result. It says which member answered, and from which state.
type Header struct {
	// ClusterID is the random ID of the cluster, 16 hex digits.
	ClusterID string
	// Member is the name of the member that answered.
	Member string
	// Term is the Raft term of that member.
	Term uint64
	// Revision is the revision of the store that was read or, for a write, that the write made. An
	// empty store has revision 1, as in etcd.
	Revision uint64
	// AppliedIndex is the index of the last log entry that the member had applied.
	AppliedIndex uint64
	// Leader is the leader as the member knew it; its Name is empty if the member knew none.
	Leader Leader
}

// Leader is the leader of a term, with its client address HOST:PORT.
type Leader = kverr.Leader

func headerOf(h *kvv1.Header) Header {
	return Header{ClusterID: h.GetClusterId(), Member: h.GetMember(), Term: h.GetTerm(), Revision: h.GetRevision(),
		AppliedIndex: h.GetAppliedIndex(), Leader: leaderOf(h.GetLeader())}
}

func leaderOf(l *kvv1.Leader) Leader {
	return Leader{Name: l.GetName(), Address: l.GetAddress(), Term: l.GetTerm()}
}

// KeyValue is a key at one revision. The caller owns Value.
type KeyValue struct {
	Key   string
	Value []byte
	// CreateRevision is the revision at which the key was created, the last time that it did not
	// exist before.
	CreateRevision uint64
	// ModRevision is the revision of the last change.
	ModRevision uint64
	// Version is the number of changes since the key was created; 1 right after it.
	Version uint64
	// Lease is the lease that the key is attached to; 0 for none.
	Lease LeaseID
	// ModifiedAt is the time of the last change, by the leader's clock. It is zero if the time was not recorded: before
	// cluster version 5, and on etcd.
	ModifiedAt time.Time
	// ModifiedBy is the user who made the last change. It is "(member)" for a member's certificate or the cluster's
	// secret, and "(lease)" for a deletion by the expiry of a lease. Otherwise it is empty in an open cluster.
	ModifiedBy string
	// TTL is not 0 if WithTTL has made the lease. It is the time that the lease had left at ModifiedAt.
	TTL time.Duration
	// Granted: the lease is from Grant. On etcd, each lease is. A version from before cluster version 6 has neither TTL
	// nor Granted.
	Granted bool
}

// keyValueOf clips the value, because the values of a message share memory.
func keyValueOf(key string, kv *kvv1.KeyValue) KeyValue {
	out := KeyValue{
		Key: key, Value: slices.Clip(kv.GetValue()), Version: kv.GetVersion(), Lease: LeaseID(kv.GetLease()),
		CreateRevision: kv.GetCreateRevision(), ModRevision: kv.GetModRevision(), ModifiedBy: kv.GetModifiedBy(),
		TTL: millis(kv.GetTtlMs()), Granted: kv.GetGranted(),
	}
	if at := kv.GetModifiedAt(); at != 0 {
		out.ModifiedAt = time.Unix(0, at).UTC()
	}
	return out
}

// maybeKeyValue returns nil for nil.
func maybeKeyValue(kv *kvv1.KeyValue) *KeyValue {
	if kv == nil {
		return nil
	}
	out := keyValueOf(string(kv.GetKey()), kv)
	return &out
}

func keyValuesOf(kvs []*kvv1.KeyValue) (out []KeyValue) {
	for _, kv := range kvs {
		out = append(out, keyValueOf(string(kv.GetKey()), kv))
	}
	return out
}

// Range is the keys k with From <= k and, unless To is empty, k < To, compared as bytes. The zero
// Range is all keys.
type Range struct{ From, To string }

// Prefix returns the range of the keys that begin with p; "" is all keys.
func Prefix(p string) Range { return Range{From: p, To: kvv1.PrefixEnd(p)} }

// Contains reports whether key is in the range.
func (r Range) Contains(key string) bool { return key >= r.From && (r.To == "" || key < r.To) }

func (r *Range) proto() *kvv1.Range {
	if r == nil {
		return nil
	}
	return &kvv1.Range{From: []byte(r.From), To: []byte(r.To)}
}

// toDelete is proto for a deletion, which must name all keys by the first one: a member refuses an empty range.
func (r *Range) toDelete() *kvv1.Range {
	if r != nil && *r == (Range{}) {
		return &kvv1.Range{From: []byte{0}}
	}
	return r.proto()
}

// Freshness says how old the state of a stale read may be.
type Freshness struct {
	// LastContact is the time since the member last heard from a leader; 0 on the leader itself.
	LastContact time.Duration
	// NeverContacted: the member has not heard from a leader since it started.
	NeverContacted bool
	// CommitIndex is the highest commit index that the member knows.
	CommitIndex uint64
}

func freshnessOf(f *kvv1.Freshness) *Freshness {
	if f == nil {
		return nil
	}
	return &Freshness{LastContact: millis(f.GetLastContactMs()), NeverContacted: f.GetNeverContacted(), CommitIndex: f.GetCommitIndex()}
}

// millis does not overflow, whatever number a member sends.
func millis(ms uint64) time.Duration {
	return time.Duration(min(ms, math.MaxInt64/uint64(time.Millisecond))) * time.Millisecond
}

// ttlMillis rounds up, because 0 means no time to live.
func ttlMillis(d time.Duration) (uint64, error) {
	if d < 0 {
		return 0, ErrInvalid.Withf("the time to live is %v, but must be between 100ms and 285 years", d)
	}
	return uint64((d + time.Millisecond - 1) / time.Millisecond), nil
}
