//go:build slow

package page

import (
	"testing"
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
)

// If real members die, no event says so. The term of a dead leader ends when it was last heard: by the page or, if the
// page was opened later, by a follower.
func TestTermOfDeadLeaderEnds(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		sawLeader bool
		ago       time.Duration
	}{{true, 5 * time.Second}, {false, 20 * time.Second}} {
		dead := &seen{silent: true, silentSince: now.Add(-5 * time.Second)}
		if c.sawLeader {
			dead.log = new(kvv1.LogEntriesResponse)
		}
		survivor := &seen{log: new(kvv1.LogEntriesResponse)}
		survivor.status.Member, survivor.status.Freshness.LastContact = "n3", 20*time.Second
		page := collector{
			env: new(command.Env), ended: make(map[uint64]time.Time),
			members: map[string]*seen{"n1": dead, "n2": {silent: true}, "n3": survivor},
		}
		for _, name := range []string{"n1", "n2", "n3"} {
			m := client.MemberStatus{Name: name, Voter: true}
			page.cluster.Members = append(page.cluster.Members, m)
			own := command.Answer[client.Status]{Member: name, Value: page.members[name].status}
			if page.members[name].silent {
				own.Err = client.ErrUnreachable
			}
			page.cluster.Own = append(page.cluster.Own, own)
		}
		terms := []leader{{Member: "n1", Term: 2, From: millisOf(now.Add(-time.Hour))}}
		page.endTerms(terms, page.assess())
		earliest, latest := millisOf(now.Add(-c.ago)), millisOf(time.Now().Add(-c.ago))
		if terms[0].To < earliest || terms[0].To > latest {
			t.Errorf("%+v: the term ends at %d, want %d", c, terms[0].To, earliest)
		}
	}
}
