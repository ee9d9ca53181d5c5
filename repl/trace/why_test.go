package trace

import (
	"strings"
	"testing"

	"kv/proto/kverr"
	"kv/repl/command"
)

const elected = `
	0    n1 started
	0    n3 started
	0.1  n1 role Role=leader Term=2 Cause=only-voter
	0.3  n3 leader Peer=n1 Term=2
`

// TestWhyLeavesOutOldKills: a person sees only the kills that were in effect. n2 is down, so its starts are unknown.
func TestWhyLeavesOutOldKills(t *testing.T) {
	t.Parallel()
	x := whyElection(recordOf(t, "n1 n2 n3", "n2", elected+`
	5   - action Action=kill Peer=n2
	40  - action Action=kill Peer=n3
	41  n3 started
	42  - action Action=kill Peer=n2
	44  - action Action=kill Peer=n2
	45  - action Action=kill Peer=n1`))
	drawn := x.Draw(0)
	if strings.Count(drawn, "n2 was killed") != 1 || strings.Count(drawn, "n1 was killed") != 1 || strings.Contains(drawn, "n3 was killed") {
		t.Errorf("a person sees\n%s", drawn)
	}
	if plain := x.Plain(); strings.Count(plain, "n2 was killed") != 3 || len(x.Events) != 5 {
		t.Errorf("a script sees %d events and\n%s", len(x.Events), plain)
	}
}

// TestWhyOneMemberLacksLeader: while the cluster has a leader, `why` does not say that it has none.
func TestWhyOneMemberLacksLeader(t *testing.T) {
	t.Parallel()
	failed := &command.FailedWrite{Line: "put x 1 -at n3", Err: kverr.ErrNoLeader.Withf("n3 cannot reach a leader"), Began: at(10), Ended: at(15)}
	text := whyWrite(recordOf(t, "n1 n2 n3", "", elected), failed).Plain()
	if !strings.Contains(text, "n3 cannot reach a leader") || strings.Contains(text, "no leader") {
		t.Errorf("why says\n%s", text)
	}
}
