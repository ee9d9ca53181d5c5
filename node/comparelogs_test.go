package node_test

import (
	"log/slog"
	"testing"
	"time"

	"kv/node/auth"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	"kv/node/transport"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// compareLogs sends a summary to a member. keyring is nil in an open cluster.
func (s *site) compareLogs(to string, keyring *auth.Keyring, own *kvv1.LogSummary) (*kvv1.CompareLogsResponse, error) {
	return transport.CompareLogs(s.ctx, testsched.TCP(s.T), keyring, s.nodes[to].RaftAddress(), own)
}

func (s *site) serverID(name string) string {
	status, err := api(s.T, s.nodes[name]).Status(s.ctx, new(kvv1.StatusRequest))
	s.must(err)
	return name + "@" + status.GetSelf().GetIncarnation()
}

// recoveredFrom returns the summary of a cluster that says that it was recovered from a running member.
func (s *site) recoveredFrom(name string) *kvv1.LogSummary {
	id := s.serverID(name)
	clusterID, _ := s.nodes[name].Cluster()
	replaced := []*kvv1.Predecessor{{ClusterId: clusterID, Survivor: id}}
	return &kvv1.LogSummary{Member: id, Lineage: &kvv1.Lineage{ClusterId: "recovered", Predecessors: replaced}}
}

// keyringOf opens the keys of a member that is down.
func (s *site) keyringOf(name string) *auth.Keyring {
	dir, err := storage.OpenDir(s.dir(name), nil)
	s.must(err)
	s.Cleanup(func() { dir.Close() })
	keyring, err := auth.OpenKeyring(auth.KeyringConfig{
		Dir: dir, Name: name, Lifetime: time.Hour, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
	})
	s.must(err)
	return keyring
}

// n2 is down, so n1 cannot ask it. Only the signature of n2 tells a real recovery from an invented one.
func TestOnlyASignedRecoveryGivesUpASecuredMember(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{secured: true}, func(s *site) {
		s.join("n1", "n2")
		summary := s.recoveredFrom("n2")
		s.kill("n2")
		keyring := s.keyringOf("n2")
		if _, err := s.compareLogs("n1", keyring, summary); s.isMarked("n1") {
			s.Fatalf("n1 believes in a recovery that nobody has signed; the call returns %v", err)
		}
		s.must(keyring.SignPredecessor(summary.GetLineage().GetPredecessors()[0], "recovered"))
		if _, err := s.compareLogs("n1", keyring, summary); !s.isMarked("n1") {
			s.Errorf("n1 ignores a recovery that n2 has signed; the call returns %v", err)
		}
	})
}

func TestMemberIsNotGivenUpEvenBrieflyWhileTheRecoveredOneAnswers(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.join("n1", "n2")
		_, err := s.compareLogs("n1", nil, s.recoveredFrom("n2"))
		fails(s.T, "the call of the copy", err, kverr.ErrClusterMismatch)
		if err := s.nodes["n1"].Ready(s.ctx); err != nil {
			s.Errorf("only a copy of n2 was recovered, but n1 stops serving: %v", err)
		}
	})
}

// At a fork, a member stops if the other one leads. So a leader that has just lost its majority must not say so.
func TestOnlyALeaderWithAMajorityWinsAComparisonOfLogs(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.join("n1", "n2")
		clusterID, _ := s.nodes["n1"].Cluster()
		summary := &kvv1.LogSummary{Member: s.serverID("n2"), Lineage: &kvv1.Lineage{ClusterId: clusterID}}
		if !must(s.compareLogs("n1", nil, summary)).GetLeads() {
			s.Fatal("n1 does not say that it leads")
		}
		s.kill("n2")
		if must(s.compareLogs("n1", nil, summary)).GetLeads() {
			s.Error("n1 says that it leads, although no majority confirms that")
		}
	})
}
