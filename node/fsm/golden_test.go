package fsm

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	kvv1 "kv/proto/kv/v1"
)

// The golden files hold what is on disks now. A change that rewrites them is a change of
// the format, and needs another SnapshotFormat and another format of the data directory.
func golden(t testing.TB, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	b, err := hex.DecodeString(strings.Join(strings.Fields(string(text)), ""))
	if err != nil {
		t.Fatalf("read %s: %v", name, err)
	}
	return b
}

// sameAsGolden is a golden file that the code of today would write.
func sameAsGolden(t *testing.T, name string, now []byte) []byte {
	t.Helper()
	if *rewrite {
		if err := os.WriteFile(filepath.Join("testdata", name), []byte(dump(now)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	then := golden(t, name)
	if !bytes.Equal(then, now) {
		t.Errorf("%s is encoded in another way than on the disks", name)
	}
	return then
}

// dump is hex in lines of 32 bytes.
func dump(b []byte) (out string) {
	for ; len(b) > 32; b = b[32:] {
		out += hex.EncodeToString(b[:32]) + "\n"
	}
	return out + hex.EncodeToString(b) + "\n"
}

// goldenEntry1 names the cluster and has simple commands.
func goldenEntry1(t testing.TB) []byte {
	t.Helper()
	return join(
		must(termMarker()),
		encoded(t, setCluster("0123456789abcdef", "golden")),
		encoded(t, setMember("node-9090", "00112233aabbccdd", "127.0.0.1:9090", "127.0.0.1:8080")),
		encoded(t, setMember("node-9091", "00112233aabbccde", "127.0.0.1:9091", "127.0.0.1:8081")),
		encoded(t, removeMember("node-9091", "00112233aabbccde")),
		put("greeting", "hello"), put("greeting", "hello, world"), put("empty", ""),
		put("gone", "soon"), del("gone"), put("binary\x00\xff", "\x00\x01\xfe\xff"),
	)
}

// goldenCommands use all fields of all other commands.
func goldenCommands() []*kvv1.Command {
	key := func(s string) []byte { return []byte(s) }
	compare := func(f kvv1.Compare_Field, r kvv1.Compare_Relation, n uint64) *kvv1.Compare {
		return &kvv1.Compare{Key: key("greeting"), Field: f, Relation: r, Number: n}
	}
	list := &kvv1.ListRequest{Range: &kvv1.Range{From: key("a"), To: key("l")}, Limit: 2, KeysOnly: true, Reverse: true}
	txn := &kvv1.TxnRequest{
		Compare: []*kvv1.Compare{
			{Key: key("greeting"), Field: kvv1.Compare_FIELD_VALUE, Relation: kvv1.Compare_RELATION_GREATER_OR_EQUAL, Value: key("hello")},
			compare(kvv1.Compare_FIELD_VERSION, kvv1.Compare_RELATION_EQUAL, 2),
			compare(kvv1.Compare_FIELD_CREATE_REVISION, kvv1.Compare_RELATION_LESS, 9),
			compare(kvv1.Compare_FIELD_MOD_REVISION, kvv1.Compare_RELATION_LESS_OR_EQUAL, 9),
			compare(kvv1.Compare_FIELD_LEASE, kvv1.Compare_RELATION_NOT_EQUAL, 9),
		},
		Success: []*kvv1.RequestOp{
			{Request: &kvv1.RequestOp_Put{Put: &kvv1.PutRequest{Key: key("greeting"), Value: key("bye"), Prev: true, TtlMs: 5000}}},
			{Request: &kvv1.RequestOp_Put{Put: &kvv1.PutRequest{Key: key("leased/2"), Lease: 1}}},
			{Request: &kvv1.RequestOp_Delete{Delete: &kvv1.DeleteRequest{Range: &kvv1.Range{From: key("empty"), To: key("f")}}}},
			{Request: &kvv1.RequestOp_Delete{Delete: &kvv1.DeleteRequest{Key: key("binary\x00\xff"), Prev: true}}},
			getOp("greeting"), {Request: &kvv1.RequestOp_List{List: list}}, {Request: &kvv1.RequestOp_List{List: &kvv1.ListRequest{CountOnly: true}}},
		},
		Failure: []*kvv1.RequestOp{putOp("not", "done")},
	}
	return []*kvv1.Command{
		setQuota(5000),
		grantCommand(60_000),
		{Op: &kvv1.Command_Put{Put: &kvv1.PutRequest{Key: key("leased"), Value: key("x"), Lease: 1, Prev: true}}},
		{Op: &kvv1.Command_Put{Put: &kvv1.PutRequest{Key: key("ephemeral"), Value: key("y"), TtlMs: 100}}},
		inSession(txnCommand(txn), 1),
		inSession(txnCommand(&kvv1.TxnRequest{Compare: txn.GetCompare(), Success: txn.GetSuccess(), Failure: txn.GetFailure()[:0]}), 2),
		inSession(&kvv1.Command{Op: &kvv1.Command_Put{Put: &kvv1.PutRequest{Key: key("greeting"), Value: make([]byte, 5000)}}}, 3),
		inSession(&kvv1.Command{Op: &kvv1.Command_Delete{Delete: &kvv1.DeleteRequest{Key: key("leased/2"), Prev: true}}}, 4),
		inSession(revertCommand("leased/2", 11), 5),
		inSession(revertCommand("leased", 100), 6),
		deleteRange("ephemeral", "ephemeral0"),
		compactCommand(10),
		grantCommand(1000),
		{Op: &kvv1.Command_Put{Put: &kvv1.PutRequest{Key: key("brief"), Lease: 4}}},
		revokeCommand(4),
		putCommand("last", "one"),
		addUser("alice", 7), addUser("bob", 8), makeAdmin("bob"), removeUser("bob"), addToken("t", "alice", 1), redeem("t", "key", 2),
		by(7, grantCommand(1000)),
		{Op: &kvv1.Command_GrantLease{GrantLease: &kvv1.GrantLeaseRequest{TtlMs: 1000, Lease: 1 << 63}}},
		{Op: revokeCommand(5).Op, ExpiredGrant: 5},
		by(7, grantCommand(1000)),
		inSession(txnCommand(&kvv1.TxnRequest{Success: []*kvv1.RequestOp{txnOp(goldenNested())}}), 7),
	}
}

func goldenNested() *kvv1.TxnRequest {
	r := &kvv1.Range{From: []byte("last"), To: []byte("lb")}
	return &kvv1.TxnRequest{
		Compare: []*kvv1.Compare{{Range: r, Field: kvv1.Compare_FIELD_VERSION, Relation: kvv1.Compare_RELATION_GREATER}},
		Success: []*kvv1.RequestOp{
			{Request: &kvv1.RequestOp_Put{Put: &kvv1.PutRequest{Key: []byte("leased"), KeepValue: true, KeepLease: true}}},
			{Request: &kvv1.RequestOp_Delete{Delete: &kvv1.DeleteRequest{Range: r, Prev: true}}},
			{Request: &kvv1.RequestOp_List{List: &kvv1.ListRequest{SortBy: kvv1.SortBy_SORT_BY_VALUE, Revision: 11, Count: true,
				MinModRevision: 2, MaxModRevision: 10, MinCreateRevision: 3, MaxCreateRevision: 9}}},
		},
	}
}

func inSession(c *kvv1.Command, sequence uint64) *kvv1.Command {
	return identified(c, &kvv1.RequestID{Session: 0x0123456789abcdef, Sequence: sequence, Acknowledged: sequence / 5, Opened: 1})
}

func goldenEntry2(t testing.TB) (data []byte) {
	t.Helper()
	for _, c := range goldenCommands() {
		data = join(data, encoded(t, c))
	}
	return data
}

// checkGolden compares the hash of a machine that has applied a number of golden entries.
func checkGolden(t *testing.T, m *Machine, entries uint64) {
	t.Helper()
	hash := m.Hash()
	sameAsGolden(t, fmt.Sprintf("hash-%d.hex", entries), hash[:])
	if m.index != entries || m.term != 1 {
		t.Errorf("applied entry %d of term %d, want %d of term 1", m.index, m.term, entries)
	}
}

func TestGoldenEntries(t *testing.T) {
	first := sameAsGolden(t, "entry-1.hex", goldenEntry1(t))
	second := sameAsGolden(t, "entry-2.hex", goldenEntry2(t))
	m := New(Options{})
	for i, r := range results(t, m, first) {
		if r.Err != nil {
			t.Errorf("command %d: %v", i, r.Err)
		}
	}
	checkGolden(t, m, 1)
	refused := map[int]error{6: ErrQuota, 9: ErrFutureRevision}
	for i, r := range results(t, m, second) {
		if !errors.Is(r.Err, refused[i]) {
			t.Errorf("command %d of the second entry: %v, want %v", i, r.Err, refused[i])
		}
	}
	checkGolden(t, m, 2)
}

func TestGoldenSnapshot(t *testing.T) {
	checkGolden(t, restored(t, sameAsGolden(t, "snapshot.hex", persisted(t, rich(t)))), 2)
}
