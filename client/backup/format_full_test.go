//go:build slow

package backup

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
)

// sample returns the stored full backup, which every later release must read.
func sample(t testing.TB) []byte {
	file, err := os.ReadFile("testdata/full.kv")
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// readFull returns all parts of a backup as one.
func readFull(file []byte) (Summary, *kvv1.BackupPart, error) {
	r, err := NewReader(bytes.NewReader(file))
	if err != nil {
		return Summary{}, nil, err
	}
	all := new(kvv1.BackupPart)
	for part, err := range r.Parts() {
		if err != nil {
			return Summary{}, nil, err
		}
		proto.Merge(all, part)
	}
	return r.Summary(), all, nil
}

func writeFull(s Summary, all *kvv1.BackupPart) []byte {
	var file bytes.Buffer
	w := newWriter(&file)
	w.beforeKeys(s.Head, all, nil)
	s.Count, s.Leased, s.Leases = uint64(len(all.GetKvs())), 0, uint64(len(all.GetLeases()))
	for _, kv := range all.GetKvs() {
		if kv.Lease != 0 {
			s.Leased++
		}
		w.key(Key{KeyValue: client.KeyValue{
			Key: string(kv.Key), Value: kv.Value, Lease: client.LeaseID(kv.Lease),
			CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version,
		}})
	}
	w.foot(s)
	return file.Bytes()
}

// sealed gives lines their checksum.
func sealed(lines []byte) []byte {
	return fmt.Appendf(bytes.Clone(lines), "{\"sha256\":\"%x\"}\n", sha256.Sum256(lines))
}

func unsealed(file []byte) []byte { return file[:bytes.LastIndex(file, []byte(`{"sha256"`))] }

// In virtual time it is the year 2000, so no time has passed since the backup.
func TestStoredFullBackup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testStoredFullBackup)
}

func testStoredFullBackup(t *testing.T) {
	want := new(kvv1.BackupPart)
	if err := prototext.Unmarshal([]byte(`
		head {cluster_id: "5f3a9c0d1e2b4a67" time_ms: 1796040000000
			revision: 9 quota_bytes: 1048576 history_limits {changes: 500 bytes: 65536 age_ms: 60000}}
		users {name: "admin" id: 18446744073709551615 grants {admin: true} keys: ["4be1", "77c0"]}
		users {name: "billing" id: 42 version: 3 grants {read: ["", "billing/"] write: ["\xff", "a"]}}
		leases {lease: 1 ttl_ms: 60000 owner: 42 ephemeral: true}
		leases {lease: 9007199254740993 ttl_ms: 5000}
		kvs {key: "billing/lock" create_revision: 6 mod_revision: 6 version: 1 lease: 1}
		kvs {key: "color" value: "blue" create_revision: 3 mod_revision: 9 version: 2}
		kvs {key: "\xff" value: "\xff\xd8\xff" create_revision: 5 mod_revision: 5 version: 1}`), want); err != nil {
		t.Fatal(err)
	}
	head := Head{Cluster: "prod", ClusterID: "5f3a9c0d1e2b4a67", Revision: 9, Time: time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC), Full: true}
	s, got, err := readFull(sample(t))
	if err != nil || !proto.Equal(got, want) || s != (Summary{Head: head, Count: 3, Leased: 1, Users: 2, Leases: 2}) {
		t.Fatalf("%+v\n%v\n%v", s, got, err)
	}
	if _, again, err := readFull(writeFull(s, got)); err != nil || !proto.Equal(again, want) {
		t.Errorf("in today's format it becomes\n%v\n%v", again, err)
	}
	// The file has no expiry, so its key with a TTL of a minute lasts until a minute after the backup.
	time.Sleep(time.Until(head.Time) + 45*time.Second)
	want.Leases[0].TtlMs = 15_000
	if _, got, err := readFull(sample(t)); err != nil || !proto.Equal(got, want) {
		t.Errorf("45 s after the backup:\n%v\n%v", got, err)
	}
	time.Sleep(15 * time.Second)
	want.Leases, want.Kvs = want.Leases[1:], want.Kvs[1:]
	if _, got, err := readFull(sample(t)); err != nil || !proto.Equal(got, want) {
		t.Errorf("60 s after the backup:\n%v\n%v", got, err)
	}
}

func TestLargeFullBackupComesInParts(t *testing.T) {
	t.Parallel()
	const n = partElements + 1
	all := &kvv1.BackupPart{Head: new(kvv1.BackupHead)}
	for i := range uint64(n) {
		key := fmt.Appendf(nil, "k%05d", i)
		all.Leases = append(all.Leases, &kvv1.BackupLease{Lease: i + 1, TtlMs: 1000})
		all.Kvs = append(all.Kvs, &kvv1.KeyValue{Key: key, CreateRevision: 2, ModRevision: 2, Version: 1})
	}
	_, got, err := readFull(writeFull(Summary{Head: Head{Revision: 2, Full: true}, Count: n, Leases: n}, all))
	if err != nil || len(got.GetLeases()) != n || len(got.GetKvs()) != n {
		t.Errorf("the parts have %d leases and %d keys, want %d: %v", len(got.GetLeases()), len(got.GetKvs()), n, err)
	}
}

func TestDamagedFullBackup(t *testing.T) {
	t.Parallel()
	file := sample(t)
	for i := range len(file) - 1 { // the last newline may be missing
		changed := bytes.Clone(file)
		changed[i] ^= 1
		for _, damaged := range [][]byte{file[:i], changed} {
			if _, err := Verify(bytes.NewReader(damaged)); err == nil {
				t.Fatalf("taken:\n%s", damaged)
			}
		}
	}
	for _, c := range [][3]string{ // with the right checksum
		{`"revision":9`, `"revision":8`, "impossible revisions"},
		{`"mod_revision":9,"version":2`, `"mod_revision":9,"version":8`, "impossible revisions"},
		{`"revision":9`, `"revision":9,"from":"a"`, "not a valid header"},
		{`"user":"admin"`, `"user":"billing"`, "user that is out of order"},
		{`"id":"42"`, `"id":"0"`, "without a name or an ID"},
		{`"9007199254740993"`, `"1"`, "lease that is out of order"},
		{`"ttl_ms":5000`, `"ttl_ms":0`, "time to live"},
		{`"ttl_ms":5000`, `"ttl_ms":5000,"ephemeral":true`, "that of lease 9007199254740993 is missing"},
		{`1,"lease":"1"`, `1,"lease":"2"`, "whose lease is missing"},
		{`"users":2`, `"users":3`, "wrong number"},
		{`"kv_backup":2`, `"kv_backup":1`, "has no key"},
	} {
		_, err := Verify(bytes.NewReader(sealed(bytes.Replace(unsealed(file), []byte(c[0]), []byte(c[1]), 1))))
		if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("with %s: %v", c[1], err)
		}
	}
}

// FuzzFullBackup: what is read of any lines with a right checksum is written and read again without a change.
func FuzzFullBackup(f *testing.F) {
	f.Add(unsealed(sample(f)))
	f.Add([]byte(`{"kv_backup":2,"revision":1}` + "\n" + `{"keys":0}` + "\n"))
	f.Add([]byte(`{"kv_backup":3,"revision":2,"full":true}
{"lease":"1","ttl_ms":9000,"ephemeral":true,"expires":"2000-01-01T00:00:05Z"}
{"key":"a","value":"","create_revision":2,"mod_revision":2,"version":1,"lease":"1"}
{"keys":1,"leased":1,"leases":1}
`))
	f.Fuzz(func(t *testing.T, lines []byte) {
		synctest.Test(t, func(t *testing.T) { // no time passes
			s, all, err := readFull(sealed(lines))
			_, verified := Verify(bytes.NewReader(sealed(lines)))
			if !errors.Is(err, ErrNotFull) && (err == nil) != (verified == nil) {
				t.Fatalf("Parts: %v, but Verify: %v", err, verified)
			}
			if err != nil {
				return
			}
			s.Time = time.Now()
			all.Head.TimeMs = s.Time.UnixMilli()
			if _, again, err := readFull(writeFull(s, all)); err != nil || !proto.Equal(again, all) {
				t.Errorf("%v\nbecomes\n%v\n%v", all, again, err)
			}
		})
	})
}
