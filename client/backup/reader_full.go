package backup

import (
	"cmp"
	"errors"
	"iter"
	"slices"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
)

// ErrNotFull is the error of Reader.Parts for a backup that has only keys.
var ErrNotFull = errors.New("the file is not a full backup: it has keys, but no users, leases or limits")

// fullState is what a Reader has read of a full backup beside its keys.
type fullState struct {
	head   *kvv1.BackupHead
	users  []*kvv1.User        // by name
	leases []*kvv1.BackupLease // by ID
	used   map[uint64]bool     // the IDs of the leases that have a key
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

	Lease     uint64  `json:"lease,string"` // also of a key
	TTL       *uint64 `json:"ttl_ms"`
	Owner     uint64  `json:"owner,string"`
	Ephemeral bool    `json:"ephemeral"`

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
	case r.summary.Count > 0, len(leases) > 0 && leases[len(leases)-1].GetLease() >= l.Lease:
		return r.damaged("has a lease that is out of order")
	}
	r.full.leases = append(leases, &kvv1.BackupLease{Lease: l.Lease, TtlMs: *l.TTL, Owner: l.Owner, Ephemeral: l.Ephemeral})
	r.summary.Leases++
	return nil
}

// checkFullKey checks what a new cluster needs of a key, which keeps its revisions and its lease there.
func (r *Reader) checkFullKey(kv client.KeyValue) error {
	if kv.CreateRevision == 0 || kv.CreateRevision > kv.ModRevision || kv.ModRevision > r.summary.Revision ||
		kv.Version == 0 || kv.Version-1 > kv.ModRevision-kv.CreateRevision {
		return r.damaged("has a key with impossible revisions")
	}
	if kv.Lease == 0 {
		return nil
	}
	byID := func(l *kvv1.BackupLease, id uint64) int { return cmp.Compare(l.GetLease(), id) }
	if _, ok := slices.BinarySearchFunc(r.full.leases, uint64(kv.Lease), byID); !ok {
		return r.damaged("has a key whose lease is missing")
	}
	r.full.used[uint64(kv.Lease)] = true
	r.summary.Leased++
	return nil
}

func (r *Reader) checkFullFoot(l *bodyLine) error {
	if s := r.summary; l.Users != s.Users || l.Leases != s.Leases || l.Leased != s.Leased {
		return r.damaged("has the wrong number of users, leases or keys with a lease")
	}
	for _, lease := range r.full.leases {
		if lease.GetEphemeral() && !r.full.used[lease.GetLease()] {
			return r.damaged("ends the keys, but that of lease %d is missing", lease.GetLease())
		}
	}
	return nil
}

// Bounds of a part. A single key may be larger.
const (
	partElements = 1000
	partBytes    = 256 << 10
)

// Parts yields all of a full backup, as a new cluster takes it. It can be used once, in place of All. If the backup is
// damaged or not full, an error that wraps ErrDamaged or ErrNotFull comes last.
func (r *Reader) Parts() iter.Seq2[*kvv1.BackupPart, error] {
	return func(yield func(*kvv1.BackupPart, error) bool) {
		if r.full == nil {
			yield(nil, ErrNotFull)
			return
		}
		part, err := r.nextKeys() // the users and leases come before them
		for before := range r.full.parts() {
			if err == nil && !yield(before, nil) {
				return
			}
		}
		for yield(part, err) && err == nil && !r.ended {
			part, err = r.nextKeys()
		}
	}
}

// parts yields the head, the users and the leases.
func (s *fullState) parts() iter.Seq[*kvv1.BackupPart] {
	return func(yield func(*kvv1.BackupPart) bool) {
		more := yield(&kvv1.BackupPart{Head: s.head})
		for users := range slices.Chunk(s.users, 1) {
			more = more && yield(&kvv1.BackupPart{Users: users})
		}
		for leases := range slices.Chunk(s.leases, partElements) {
			more = more && yield(&kvv1.BackupPart{Leases: leases})
		}
	}
}

// nextKeys reads as many keys as make a part.
func (r *Reader) nextKeys() (*kvv1.BackupPart, error) {
	part := new(kvv1.BackupPart)
	for size := 0; len(part.Kvs) < partElements && size < partBytes; {
		kv, err := r.next()
		if err != nil {
			return nil, err
		}
		if r.ended {
			break
		}
		size += len(kv.Key) + len(kv.Value)
		part.Kvs = append(part.Kvs, &kvv1.KeyValue{
			Key: []byte(kv.Key), Value: kv.Value, Lease: uint64(kv.Lease),
			CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version,
		})
	}
	return part, nil
}
