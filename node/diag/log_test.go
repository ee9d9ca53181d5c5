package diag

import (
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"kv/node/fsm"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

func encode(t *testing.T, commands ...*kvv1.Command) []byte {
	t.Helper()
	data, err := proto.Marshal(&kvv1.Batch{Commands: commands})
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestDescribeCommands(t *testing.T) {
	t.Parallel()
	put := func(key string) *kvv1.Command {
		return &kvv1.Command{Op: &kvv1.Command_Put{Put: &kvv1.PutRequest{Key: []byte(key)}}}
	}
	gone := &kvv1.Command{Op: &kvv1.Command_Delete{Delete: &kvv1.DeleteRequest{Key: []byte("a b")}}}
	within := &kvv1.Command{Op: &kvv1.Command_Delete{Delete: &kvv1.DeleteRequest{Range: &kvv1.Range{From: []byte("a"), To: []byte("b")}}}}
	compact := &kvv1.Command{Op: &kvv1.Command_Compact{Compact: &kvv1.CompactRequest{Revision: 4}}}
	lease := &kvv1.Command{Op: &kvv1.Command_GrantLease{GrantLease: &kvv1.GrantLeaseRequest{TtlMs: 90_000}}}
	for _, tt := range []struct {
		data     []byte
		commands uint32
		summary  string
	}{
		{encode(t, put("color")), 1, "put color"},
		{encode(t, put("\x00\xff")), 1, `put "\x00\xff"`},
		{encode(t, put(strings.Repeat("ä", 40))), 1, "put " + strings.Repeat("ä", 16) + "…"},
		{encode(t, put(strings.Repeat("\xff", 40))), 1, `put "` + strings.Repeat(`\xff`, 32) + `"…`},
		{encode(t, put("👩\u200d👧")), 1, "put 👩\u200d👧"},
		{encode(t, put("\"👩\u200d👧\\")), 1, `put "\"` + "👩\u200d👧" + `\\"`},
		{encode(t, put("a\u200db")), 1, `put "a\u200db"`},
		{encode(t, gone), 1, `delete "a b"`},
		{encode(t, within), 1, "delete keys from a to b"},
		{encode(t, compact), 1, "compact the history before revision 4"},
		{encode(t, lease), 1, "grant a lease of 1m30s"},
		{encode(t, gone, put("b"), put("c")), 3, "2 puts, 1 delete"},
		{encode(t, &kvv1.Command{}), 1, "unknown command"},
		{nil, 0, "check which members store entries"},
		{[]byte("\xff"), 0, "unknown command"},
		{make([]byte, maxDescribedBytes+1), 0, "more commands than can be shown"},
	} {
		if commands, summary := describeCommands(tt.data); uint32(len(commands)) != tt.commands || summary != tt.summary {
			t.Errorf("got %d, %s; want %d, %s", len(commands), summary, tt.commands, tt.summary)
		}
	}
}

func emptyLog(t *testing.T) *storage.Log {
	dir, err := storage.OpenDir(t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dir.Close() })
	if err := dir.CreateStores(storage.Options{}); err != nil {
		t.Fatal(err)
	}
	stores, err := dir.OpenStores(storage.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stores.Close() })
	return stores.Log
}

func TestLogEntries(t *testing.T) {
	t.Parallel()
	log := emptyLog(t)
	entries := func(req *kvv1.LogEntriesRequest) *kvv1.LogEntriesResponse {
		t.Helper()
		resp, err := LogEntries(log, req, fsm.New(fsm.Options{}))
		if err != nil {
			t.Fatal(err)
		}
		return resp
	}
	if resp := entries(&kvv1.LogEntriesRequest{}); resp.GetLastIndex() != 0 || len(resp.GetEntries()) != 0 {
		t.Errorf("an empty log has %v", resp)
	}
	members := raft.Configuration{Servers: []raft.Server{{ID: "n1@1", Address: "a"}, {ID: "n2@1", Address: "b", Suffrage: raft.Nonvoter}}}
	for i, l := range []raft.Log{{Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(members)}, {Type: raft.LogNoop}, {Type: raft.LogBarrier}, {Data: []byte{0xff}}, {Data: []byte{0xff}}} {
		l.Index, l.Term = uint64(i+1), 2
		if err := log.StoreLog(&l); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		from, to uint64
		limit    uint32
		want     string
	}{
		{0, 3, 0, "members n1, n2 (learner); start of term 2; barrier"},
		{2, 3, 0, "start of term 2; barrier"},
		{1, 3, 1, "barrier"},
		{3, 3, 5, "barrier"},
		{7, 9, 0, ""},
		{4, 0, 0, "unknown command; unknown command"},
	} {
		var got []string
		for _, e := range entries(&kvv1.LogEntriesRequest{From: tt.from, To: tt.to, Limit: tt.limit}).GetEntries() {
			got = append(got, e.GetSummary())
		}
		if strings.Join(got, "; ") != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
	if _, err := LogEntries(log, &kvv1.LogEntriesRequest{From: 3, To: 2}, fsm.New(fsm.Options{})); err == nil {
		t.Error("a range ends before its start")
	}
}

// The log has its newest entries in memory. Of the older ones, large entries are not read.
func TestLargeEntriesLookTheSameOnDiskAndInMemory(t *testing.T) {
	t.Parallel()
	const entries, size = 20, 1 << 20
	log := emptyLog(t)
	for i := range uint64(entries) {
		if err := log.StoreLog(&raft.Log{Index: i + 1, Term: 2, Data: make([]byte, size)}); err != nil {
			t.Fatal(err)
		}
	}
	if omitted, err := log.GetBrief(1, maxDescribedBytes, new(raft.Log)); omitted == 0 {
		t.Fatalf("the first entry is still in memory: %v", err)
	}
	resp, err := LogEntries(log, &kvv1.LogEntriesRequest{Details: true}, fsm.New(fsm.Options{}))
	if err != nil || len(resp.GetEntries()) != entries {
		t.Fatalf("%d entries, %v", len(resp.GetEntries()), err)
	}
	for i, got := range resp.GetEntries() {
		want := describeEntry(&raft.Log{Index: uint64(i + 1), Term: 2, Data: make([]byte, size)}, true)
		if !proto.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

// A member without a leader has the erasure in its log, but has not applied it.
func TestLogShowsNoValueBeforeAnErasure(t *testing.T) {
	t.Parallel()
	put := func(value string) *kvv1.Command {
		return &kvv1.Command{Op: &kvv1.Command_Put{Put: &kvv1.PutRequest{Key: []byte("k"), Value: []byte(value)}}}
	}
	erase := &kvv1.Command{Op: &kvv1.Command_Erase{Erase: &kvv1.EraseRequest{Key: []byte("k")}}}
	for name, erasure := range map[string][]byte{
		"alone":            encode(t, erase),
		"in a large entry": encode(t, erase, put(strings.Repeat("x", maxDescribedBytes))),
	} {
		log := emptyLog(t)
		for i, data := range [][]byte{encode(t, put("secret")), erasure, encode(t, put("later"))} {
			if err := log.StoreLog(&raft.Log{Index: uint64(i + 1), Term: 1, Data: data}); err != nil {
				t.Fatal(err)
			}
		}
		for _, to := range []uint64{1, 3} {
			resp, err := LogEntries(log, &kvv1.LogEntriesRequest{To: to, Details: true}, fsm.New(fsm.Options{}))
			shown := resp.String()
			if err != nil || strings.Contains(shown, "secret") || strings.Contains(shown, "later") != (to == 3) {
				t.Errorf("with an erasure %s, the log up to %d is %s, %v", name, to, shown, err)
			}
		}
	}
}
