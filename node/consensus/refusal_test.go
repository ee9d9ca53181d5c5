package consensus

import (
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// The reasons for requests that only a member with an outdated configuration or term sends. Package playground tests the
// others.
func TestReasonsForOutdatedRequests(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		m.start(t)
		r := m.library.replicator
		caller := func(id string) *kvv1.Caller {
			return &kvv1.Caller{ProtocolVersion: uint32(raft.ProtocolVersionMax), Id: []byte(id), Addr: []byte(id)}
		}
		members := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{
			{ID: "n9@1", Address: "n9@1"}, {ID: "n4@1", Address: "n4@1", Suffrage: raft.Nonvoter},
		}})
		entry := &kvv1.Entry{Index: 1, Term: 2, Type: uint32(raft.LogConfiguration), Data: members}
		stored, err := r.HandleAppend(t.Context(), &kvv1.AppendEntriesRequest{Caller: caller("n9@1"), Term: 2, Entries: []*kvv1.Entry{entry}})
		if !stored.GetSuccess() || stored.GetReason() != "" {
			t.Fatalf("append: %v, %v", stored, err)
		}

		for id, want := range map[string]string{"n4@1": "you are a learner in my configuration", "n5@1": "you are not a member in my configuration"} {
			got, err := r.HandleVote(t.Context(), &kvv1.RequestVoteRequest{Caller: caller(id), Term: 2, LeadershipTransfer: true})
			if got.GetGranted() || got.GetReason() != want {
				t.Errorf("vote for %s: %v, %v; want %q", id, got, err, want)
			}
		}
		for term, want := range map[uint64]string{1: "my term 2 is higher", 2: "I already have the log up to index 1"} {
			got, err := r.HandleSnapshot(t.Context(), &kvv1.SnapshotHeader{
				Caller: caller("n9@1"), SnapshotVersion: uint32(raft.SnapshotVersionMax), Term: term, LastLogIndex: 1, LastLogTerm: term, Configuration: members,
			}, strings.NewReader(""))
			if got.GetSuccess() != (term == 2) || got.GetReason() != want {
				t.Errorf("snapshot of term %d: %v, %v; want %q", term, got, err, want)
			}
		}
	})
}
