package fsm

import (
	"errors"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
)

const possibleBackup = `head {revision: 9 quota_bytes: 5000} users {name: "a" id: 1} leases {lease: 3 ttl_ms: 1000 ephemeral: true}
	kvs {key: "k" create_revision: 2 mod_revision: 9 version: 2 lease: 3}`

func backupOf(t testing.TB, text string) *kvv1.BackupPart {
	part := new(kvv1.BackupPart)
	if err := prototext.Unmarshal([]byte(text), part); err != nil {
		t.Fatal(err)
	}
	return part
}

func fromPart(part *kvv1.BackupPart) (*Machine, error) {
	cluster := &kvv1.SetClusterCommand{Id: "id", Name: "name", Version: kvv1.ProtocolVersion}
	return FromBackup(cluster, part.GetHead(), func(yield func(*kvv1.BackupPart, error) bool) { yield(part, nil) })
}

func TestFromBackup(t *testing.T) {
	t.Parallel()
	m, err := fromPart(backupOf(t, possibleBackup))
	if err != nil {
		t.Fatal(err)
	}
	const jumped = 9 + kvv1.RevisionGap
	want := Stats{
		Revision: jumped, Oldest: jumped, Keys: 1, Leases: 1, LastGrant: 1, LiveBytes: 1 + 2*Overhead, Quota: 5000,
	}
	want.Resumable = want.Oldest
	if m.Stats() != want || m.state.leases.last != want.Revision {
		t.Errorf("%+v, last lease %d", m.Stats(), m.state.leases.last)
	}
	for _, text := range []string{
		`head {revision: 9007199254740000}`,
		`head {revision: 9} kvs {key: "k" create_revision: 10 mod_revision: 10 version: 1}`,
		`head {revision: 9} kvs {key: "k" create_revision: 2 mod_revision: 2 version: 1 lease: 3}`,
		`head {revision: 9} leases {lease: 3 ttl_ms: 1000 ephemeral: true}`,
		`head {revision: 9} users {name: "a" id: 1} users {name: "a" id: 2}`,
	} {
		if _, err := fromPart(backupOf(t, text)); !errors.Is(err, ErrCorruptSnapshot) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestRestoredLeaseKeepsItsOwnerAndItsTime(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	results(t, m, join(must(addUser("alice", 3)), must(by(3, grantCommand(9000)))))
	whole := new(kvv1.BackupPart)
	_, parts := m.Backup("")
	for part := range parts {
		proto.Merge(whole, part)
	}
	again, err := fromPart(whole)
	if err != nil {
		t.Fatal(err)
	}
	want, _ := m.Lease(1)
	if got, _ := again.Lease(1); got != want || got.Owner != 3 {
		t.Errorf("the lease %+v is restored as %+v", want, got)
	}
}

// FuzzFromBackup: a member can load the snapshot of each state that is accepted.
func FuzzFromBackup(f *testing.F) {
	seed, _ := proto.Marshal(backupOf(f, possibleBackup))
	f.Add(seed)
	f.Fuzz(func(t *testing.T, data []byte) {
		part := new(kvv1.BackupPart)
		if proto.Unmarshal(data, part) != nil {
			return
		}
		m, err := fromPart(part)
		if err != nil {
			return
		}
		member := New(Options{})
		if err := member.Restore(reader(persisted(t, m))); err != nil || member.Hash() != m.Hash() {
			t.Errorf("%v: %v", part, err)
		}
	})
}
