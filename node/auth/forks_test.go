package auth_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kv/internal/pki"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A removed member keeps the CA, its key and its admission. With them it claims that the log of each member has forked,
// and that their cluster was replaced.
func TestRemovedMemberStopsNobody(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, nil)
		clusterID, _ := c.leader().Cluster()
		n1, n4 := c.members[0], c.join("n4")
		admission := must(os.ReadFile(filepath.Join(n4.Config.DataDir, "admission.json")))
		c.remove(n4)
		stranger := forge(n4.ca(), n4.credentials())
		attackers := map[string]*pki.Credentials{
			n4.id(): n4.credentials(),
			"n4@" + pki.Fingerprint(stranger.Key.Public()): stranger,
		}
		attack := func() {
			for id, credentials := range attackers {
				for _, m := range c.members {
					forked := &kvv1.Lineage{
						ClusterId: clusterID,
						Terms:     []*kvv1.TermRange{{Term: 1000, FirstIndex: 1, LastIndex: 1000}},
						Members:   []*kvv1.LineageMember{{Id: id, Voter: true}},
						Former:    []*kvv1.LineageMember{{Id: m.id()}},
					}
					call := func(member string, l *kvv1.Lineage, want error) *kvv1.CompareLogsResponse {
						summary := &kvv1.LogSummary{Member: member, Lineage: l, Admissions: admission}
						resp := m.raft(t, credentials, id).expect(&kvv1.CompareLogsRequest{Summary: summary}, want)
						answer, _ := resp.(*kvv1.CompareLogsResponse)
						return answer
					}
					answer := call(id, forked, nil)
					told := answer.GetSummary().GetLineage()
					tellsStranger := id != n4.id() && len(told.GetTerms()) > 0
					if !answer.GetRefusesCaller() || tellsStranger || strings.Contains(told.String(), "127.0.0.1") {
						t.Errorf("%s answers %v", m.Name(), answer)
					}
					call(n1.id(), forked, kverr.ErrUntrusted)
					for _, survivor := range []string{id, n1.id(), c.members[1].id()} {
						replaced := &kvv1.Predecessor{ClusterId: clusterID, Survivor: survivor}
						successor := &kvv1.Lineage{
							ClusterId: "new", Members: forked.Members, Predecessors: []*kvv1.Predecessor{replaced},
						}
						call(id, successor, kverr.ErrClusterMismatch)
					}
					if others := m.Stats().Status.GetOtherClusters(); len(others) > 0 {
						t.Errorf("%s reports %v", m.Name(), others)
					}
				}
			}
			time.Sleep(5 * time.Second)
		}
		c.unchanged(t, attack)
		c.snapshot() // the members no longer have the entries of n4's admission and removal
		c.unchanged(t, attack)
	})
}
