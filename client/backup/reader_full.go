package backup

import (
	"cmp"
	"errors"
	"iter"
	"slices"
	"time"

	"kv/client"
	"kv/client/internal/leaserule"
	kvv1 "kv/proto/kv/v1"
)

// ErrNotFull is the error of Reader.Parts for a backup that has only keys.
var ErrNotFull = errors.New("the file is not a full backup: it has keys, but no users, leases or limits")

// fullState is what a Reader has read of a full backup beside its keys.
type fullState struct {
	head   *kvv1.BackupHead
	users  []*kvv1.User // by name
	leases []savedLease // by ID
}

// savedLease is a lease of a full backup.
type savedLease struct {
	id, ttl, owner uint64 // ttl in milliseconds
	expires        time.Time
	ephemeral      bool // a put with a TTL has granted it
	used           bool // it has a key
	dropped        bool // it has expired, so Parts leaves it out
}

// lease returns the lease with an ID, or nil.
func (s *fullState) lease(id client.LeaseID) *savedLease {
	byID := func(l savedLease, id uint64) int { return cmp.Compare(l.id, id) }
	i, found := slices.BinarySearchFunc(s.leases, uint64(id), byID)
	if !found {
		return nil
	}
	return &s.leases[i]
}

// fullLine has the fields of a bodyLine that only a full backup has.
type fullLine struct {
	User         *string  `json:"user"`
	ID           uint64   `json:"id,string"`
	Admin        bool     `json:"admin"`
	Read         []string `json:"read"`
	ReadBase64   [][]byte `json:"read_base64"`
	Write        []string `json:"write"`
	WriteBase64  [][]byte `json:"write_base64"`
	Fingerprints []string `json:"fingerprints"`

	TTL   *uint64 `json:"ttl_ms"`
	Owner uint64  `json:"owner,string"`

	Users  uint64 `json:"users"`
	Leases uint64 `json:"leases"`
}

func (r *Reader) readUser(l *bodyLine) error {
	users := r.full.users
	switch {
	case *l.User == "" || l.ID == 0:
		return r.damaged("has a user without a name or an ID")
	case r.summary.Leases+r.summary.Count > 0, len(users) > 0 && users[len(users)-1].GetName() >= *l.User:
		return r.damaged("has a user that is out of order")
	}
	grants := &kvv1.Grants{Admin: l.Admin, Read: eitherList(l.Read, l.ReadBase64), Write: eitherList(l.Write, l.WriteBase64)}
	r.full.users = append(users, &kvv1.User{Name: *l.User, Id: l.ID, Version: l.Version, Grants: grants, Keys: l.Fingerprints})
	r.summary.Users++
	return nil
}

func eitherList(texts []string, data [][]byte) [][]byte {
	for _, text := range texts {
		data = append(data, []byte(text))
	}
	return data
}

func (r *Reader) readLease(l *bodyLine) error {
	leases := r.full.leases
	switch {
	case l.Lease == 0 || *l.TTL == 0:
		return r.damaged("has a lease without an ID or a time to live")
	case r.summary.Count > 0, len(leases) > 0 && leases[len(leases)-1].id >= l.Lease:
		return r.damaged("has a lease that is out of order")
	}
	expires := time.UnixMilli(r.summary.Time.UnixMilli() + int64(*l.TTL)) // the latest that is possible
	if l.Expires != nil {
		expires = *l.Expires
	}
	r.full.leases = append(leases, savedLease{
		id: l.Lease, ttl: *l.TTL, owner: l.Owner, expires: r.expiry(expires), ephemeral: l.Ephemeral,
	})
	r.summary.Leases++
	return nil
}

// readFullKey checks what a new cluster needs of a key, which keeps its revisions and its lease there. It sets the
// expiry.
func (r *Reader) readFullKey(kv *Key) error {
	if kv.CreateRevision == 0 || kv.CreateRevision > kv.ModRevision || kv.ModRevision > r.summary.Revision ||
		kv.Version == 0 || kv.Version-1 > kv.ModRevision-kv.CreateRevision {
		return r.damaged("has a key with impossible revisions")
	}
	if kv.Lease == 0 {
		return nil
	}
	lease := r.full.lease(kv.Lease)
	if lease == nil {
		return r.damaged("has a key whose lease is missing")
	}
	lease.used = true
	r.setExpiry(kv, lease.expires, lease.ephemeral)
	if isLock(kv.KeyValue) {
		r.summary.Locks++
	}
	r.summary.Leased++
	return nil
}

func (r *Reader) checkFullFoot(l *bodyLine) error {
	if s := r.summary; l.Users != s.Users || l.Leases != s.Leases || l.Leased != s.Leased {
		return r.damaged("has the wrong number of users, leases or keys with a lease")
	}
	for _, lease := range r.full.leases {
		if lease.ephemeral && !lease.used {
			return r.damaged("ends the keys, but that of lease %d is missing", lease.id)
		}
	}
	return nil
}

// Bounds of a part. A single key may be larger.
const (
	partElements = 1000
	partBytes    = 256 << 10
)

// Parts yields a full backup as a new cluster takes it. A key that was put with a TTL gets the time that is left, and
// is left out if it has expired. So are the keys of locks and elections. A granted lease has its whole time to live,
// because its owner could not renew it meanwhile.
//
// Parts can be used once, in place of Keys. If the backup is damaged or not full, an error that wraps ErrDamaged or
// ErrNotFull comes last.
func (r *Reader) Parts() iter.Seq2[*kvv1.BackupPart, error] {
	return func(yield func(*kvv1.BackupPart, error) bool) {
		if r.full == nil {
			yield(nil, ErrNotFull)
			return
		}
		k, err := r.next() // the users and leases come before it
		if err == nil && !r.full.yieldParts(yield) {
			return
		}
		part, size := new(kvv1.BackupPart), 0
		for ; err == nil && !r.ended; k, err = r.next() {
			if !r.full.keeps(k.KeyValue) {
				continue
			}
			if len(part.Kvs) == partElements || size >= partBytes {
				if !yield(part, nil) {
					return
				}
				part, size = new(kvv1.BackupPart), 0
			}
			size += len(k.Key) + len(k.Value) + len(k.ModifiedBy)
			part.Kvs = append(part.Kvs, messageOf(k))
		}
		if err != nil {
			part = nil
		}
		yield(part, err)
	}
}

func messageOf(k Key) *kvv1.KeyValue {
	kv := &kvv1.KeyValue{
		Key: []byte(k.Key), Value: k.Value, Lease: uint64(k.Lease), ModifiedBy: k.ModifiedBy,
		CreateRevision: k.CreateRevision, ModRevision: k.ModRevision, Version: k.Version, Granted: k.Granted,
	}
	if !k.ModifiedAt.IsZero() { // the TTL counts from that time
		kv.ModifiedAt, kv.TtlMs = k.ModifiedAt.UnixNano(), uint64(k.TTL.Milliseconds())
	}
	return kv
}

// yieldParts yields the head, the users and the leases, and decides which leases have expired.
func (s *fullState) yieldParts(yield func(*kvv1.BackupPart, error) bool) (more bool) {
	more = yield(&kvv1.BackupPart{Head: s.head}, nil)
	for users := range slices.Chunk(s.users, 1) {
		more = more && yield(&kvv1.BackupPart{Users: users}, nil)
	}
	for leases := range slices.Chunk(s.leases, partElements) {
		part := new(kvv1.BackupPart)
		for i, l := range leases {
			if l.ephemeral && leaserule.Until(l.expires) == leaserule.Expired {
				leases[i].dropped = true
				continue
			}
			if l.ephemeral {
				l.ttl = uint64(leaserule.TimeLeft(l.expires).Milliseconds())
			}
			lease := &kvv1.BackupLease{Lease: l.id, TtlMs: l.ttl, Owner: l.owner, Ephemeral: l.ephemeral}
			part.Leases = append(part.Leases, lease)
		}
		more = more && yield(part, nil)
	}
	return more
}

// keeps reports whether a new cluster gets a key.
func (s *fullState) keeps(kv client.KeyValue) bool {
	return kv.Lease == 0 || (!s.lease(kv.Lease).dropped && !isLock(kv))
}
