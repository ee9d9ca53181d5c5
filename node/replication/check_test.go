package replication

import (
	"errors"
	"math"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

var caller = &kvv1.Caller{ProtocolVersion: 3, Id: []byte("n1@1"), Addr: []byte("127.0.0.1:1")}

func entry(index, term uint64, kind raft.LogType, data []byte) *kvv1.Entry {
	return &kvv1.Entry{Index: index, Term: term, Type: uint32(kind), Data: data}
}

// oneVoter is a configuration that passes the checks.
var oneVoter = raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "a:1"}}})

// checker returns a replicator that has seen term 5 and does nothing but check.
func checker() *Replicator {
	return New(Config{Member: fakeMember{leader: func() (uint64, raft.ServerID) { return 5, "" }}})
}

func TestCheckAppend(t *testing.T) {
	t.Parallel()
	noVoter := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "a:1", Suffrage: raft.Nonvoter}}})
	for name, tc := range map[string]struct {
		prev, prevTerm, term uint64
		entries              []*kvv1.Entry
		ok                   bool
	}{
		"heartbeat":               {0, 0, 5, nil, true},
		"first entry":             {0, 0, 5, []*kvv1.Entry{entry(1, 1, raft.LogConfiguration, oneVoter)}, true},
		"next entries":            {7, 3, 5, []*kvv1.Entry{entry(8, 3, raft.LogCommand, nil), entry(9, 5, raft.LogNoop, nil)}, true},
		"gap":                     {7, 3, 5, []*kvv1.Entry{entry(8, 3, raft.LogCommand, nil), entry(10, 5, raft.LogCommand, nil)}, false},
		"gap before the first":    {7, 3, 5, []*kvv1.Entry{entry(9, 3, raft.LogCommand, nil)}, false},
		"repeated entry":          {7, 3, 5, []*kvv1.Entry{entry(7, 3, raft.LogCommand, nil)}, false},
		"index 0":                 {math.MaxUint64, 3, 5, []*kvv1.Entry{entry(0, 3, raft.LogCommand, nil)}, false},
		"falling term":            {7, 3, 5, []*kvv1.Entry{entry(8, 2, raft.LogCommand, nil)}, false},
		"term above the message":  {7, 3, 5, []*kvv1.Entry{entry(8, 6, raft.LogCommand, nil)}, false},
		"unknown type":            {7, 3, 5, []*kvv1.Entry{entry(8, 3, 200, nil)}, false},
		"type above 8 bits":       {7, 3, 5, []*kvv1.Entry{{Index: 8, Term: 3, Type: 256}}, false},
		"deprecated type":         {7, 3, 5, []*kvv1.Entry{entry(8, 3, raft.LogAddPeerDeprecated, nil)}, false},
		"damaged configuration":   {7, 3, 5, []*kvv1.Entry{entry(8, 3, raft.LogConfiguration, oneVoter[:len(oneVoter)-2])}, false},
		"configuration, no voter": {7, 3, 5, []*kvv1.Entry{entry(8, 3, raft.LogConfiguration, noVoter)}, false},
		"later term":              {0, 0, 5 + maxTermJump, nil, true},
		"invalid term":            {0, 0, 6 + maxTermJump, nil, false},
		"last term":               {0, 0, math.MaxUint64, nil, false},
	} {
		err := checker().checkAppend(&kvv1.AppendEntriesRequest{Caller: caller, Term: tc.term, PrevLogIndex: tc.prev, PrevLogTerm: tc.prevTerm, Entries: tc.entries})
		if tc.ok && err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if !tc.ok && !errors.Is(err, kverr.ErrInvalid) {
			t.Errorf("%s: error %v", name, err)
		}
	}
}

// FuzzChecks checks that Raft can decode every message that passes the checks.
func FuzzChecks(f *testing.F) {
	seed := func(kind raft.LogType, data []byte) {
		for _, m := range []proto.Message{
			&kvv1.AppendEntriesRequest{Caller: caller, Term: 1, Entries: []*kvv1.Entry{entry(1, 1, kind, data)}},
			&kvv1.SnapshotHeader{Caller: caller, Term: 1, SnapshotVersion: 1, Configuration: data, Size: 3},
		} {
			b, err := proto.Marshal(m)
			if err != nil {
				f.Fatal(err)
			}
			f.Add(b)
		}
	}
	seed(raft.LogConfiguration, oneVoter)
	seed(raft.LogConfiguration, oneVoter[:len(oneVoter)-2])
	seed(raft.LogConfiguration, nil)
	seed(raft.LogCommand, []byte("x"))
	seed(200, nil)
	f.Fuzz(func(t *testing.T, b []byte) {
		var request kvv1.AppendEntriesRequest
		if proto.Unmarshal(b, &request) == nil && checker().checkAppend(&request) == nil {
			for _, l := range appendRequestFromProto(&request).Entries {
				if l.Type > raft.LogConfiguration {
					t.Fatalf("entry type %d passed", l.Type)
				}
				if l.Type == raft.LogConfiguration {
					raft.DecodeConfiguration(l.Data)
				}
			}
		}
		var header kvv1.SnapshotHeader
		if proto.Unmarshal(b, &header) == nil && checker().checkSnapshot(&header) == nil {
			h := snapshotHeaderFromProto(&header)
			if h.Size < 0 || h.SnapshotVersion != raft.SnapshotVersionMax {
				t.Fatalf("header %+v passed", h)
			}
			raft.DecodeConfiguration(h.Configuration)
		}
	})
}
