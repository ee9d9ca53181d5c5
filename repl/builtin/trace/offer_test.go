//go:build slow

package trace

import (
	"strings"
	"testing"
)

// The firewall may hide the events of the old leader, too.
func TestWhyAfterAnOffer(t *testing.T) {
	t.Parallel()
	const offer = `
	5    n3 offered-to-lead Peer=n1 Term=2`
	const election = `
	5.2  n3 role Role=candidate Term=3 Cause=transfer Peer=n1
	5.3  n3 role Role=leader Term=3 Cause=elected`
	const request = `
	5.1  n1 transfer-requested Peer=n3 Term=2`
	const blocked = "asked n3 to take over, since n3 could not connect to its Raft port"
	for name, c := range map[string]struct{ silent, events, want string }{
		"only the offer":    {"n1", offer, blocked},
		"the leader's word": {"", request + " Cause=blocked-leader", blocked},
		"an operator":       {"", offer + request, "transferred leadership"},
	} {
		x := whyElection(recordOf(t, "n1 n2 n3", c.silent, elected+c.events+election))
		if !strings.Contains(x.Summary[0], c.want) {
			t.Errorf("%s: got %q, want %q", name, x.Summary[0], c.want)
		}
	}
}
