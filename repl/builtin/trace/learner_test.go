//go:build slow

package trace

import (
	"strings"
	"testing"
)

// TestWhyAtLearner: a learner that has lost the leader becomes no candidate, but the term is over.
func TestWhyAtLearner(t *testing.T) {
	t.Parallel()
	r := recordOf(t, "n1 n2 n3 n4", "n1 n2 n3", `
	1 n4 leader Peer=n1 Term=2
	9 n4 leader Term=2`)
	r.voters, r.learners = 3, []string{"n4"}
	if text := whyElection(r).Plain(); !strings.Contains(text, "have known no leader for") {
		t.Errorf("why says\n%s", text)
	}
	r.refusing = r.silent
	if text := whyElection(r).Plain(); !strings.Contains(text, "a learner never starts an election") {
		t.Errorf("if the voters refuse connections, why says\n%s", text)
	}
}
