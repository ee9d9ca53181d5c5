package trace

import (
	"strings"
	"testing"
	"time"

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

// TestWhySaysOnlyWhatIsKnown: each record invites a conclusion that does not follow from it.
func TestWhySaysOnlyWhatIsKnown(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ silent, lines, want string }{
		"the only member that answers has missed an election": {"n1 n2", `
			1  n3 leader Peer=n1 Term=2
			5  - action Action=kill Peer=n1
			20 n3 leader Peer=n2 Term=4`,
			"n2 became leader in term 4. The last leader that is recorded before it is n1, in term 2."},
		"a majority may run": {"n1 n2", `
			1 n3 leader Peer=n1 Term=2
			9 n3 role Role=candidate Term=3 Peer=n1 Cause=election-timeout Duration=1s`,
			"The members that answered have known no leader for 52.0 s, but the others may have one."},
		"a candidate was cut off long before": {"n1", `
			1  n2 leader Peer=n1 Term=2
			1  n3 leader Peer=n1 Term=2
			5  n3 role Role=candidate Term=3 Peer=n1 Cause=election-timeout Duration=1s
			30 n2 role Role=candidate Term=3 Peer=n1 Cause=leader-exited
			31 n2 role Role=leader Term=3`,
			"n2 became leader in term 3 because n1, the leader of term 2, no longer accepted connections. There was no leader for 1.00 s."},
		"a leader is slow to shut down": {"n1", `
			1 n2 leader Peer=n1 Term=2
			1 n3 leader Peer=n1 Term=2
			5 - action Action=stop Peer=n1
			7 n2 role Role=candidate Term=3 Peer=n1 Cause=leader-exited
			8 n2 role Role=leader Term=3`,
			"n2 became leader in term 3 because n1, the leader of term 2, was stopped. There was no leader for 1.00 s."},
		"the only voter was restarted": {"", `
			1 n1 role Role=leader Term=2
			5 n1 stopped Cause=shut-down
			8 n1 started
			9 n1 role Role=leader Term=3`,
			"n1 became leader again in term 3. As leader of term 2, it began to shut down. There was no leader for 4.00 s."},
		"a voter answers again": {"", `
			1 n1 role Role=leader Term=2
			2 n1 role Role=follower Term=2 Cause=quorum-timeout
			3 n1 role Role=candidate Term=3
			3 n1 vote-unanswered Term=3 PreVote Peer=n2
			3 n1 vote-unanswered Term=3 PreVote Peer=n3
			9 n1 vote-denied Term=3 PreVote Peer=n3`,
			"There has been no leader for 58.0 s: n1, the leader of term 2, lost contact with a majority. An election is under way."},
	} {
		if got := strings.Join(whyElection(recordOf(t, "n1 n2 n3", c.silent, c.lines)).Summary, " "); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, c.want)
		}
	}
}

// TestWhyOfAnUnheardLeader: a leader that has led until its successor won has not made way for it.
func TestWhyOfAnUnheardLeader(t *testing.T) {
	t.Parallel()
	x := whyElection(recordOf(t, "n1 n2 n3", "", elected+`
	8  n2 role Role=candidate Term=3 Cause=no-leader
	9  n2 role Role=leader Term=3
	10 n1 role Role=follower Term=3 Cause=higher-term Peer=n2`))
	if !strings.HasSuffix(x.Summary[0], "n1, the leader of term 2, did not reach n2 in time.") {
		t.Errorf("why says\n%s", x.Plain())
	}
}

// TestWhyHasLateVotes: an answer belongs to an election also if it comes after the majority.
func TestWhyHasLateVotes(t *testing.T) {
	t.Parallel()
	text := whyElection(recordOf(t, "n1 n2 n3", "", transferred+`
	5.04 n1 vote-refused Term=3 Peer=n2 Cause=log-behind Index=9 OtherIndex=10`)).Plain()
	if !strings.HasSuffix(text, "n1 rejected the vote request of n2: the log of n2 ended at index 9, its own at index 10") {
		t.Errorf("why says\n%s", text)
	}
}

// TestWhyLeavesOutOldCandidacies: a candidacy that the leader has survived does not explain its successor, and does not
// stand for a later one of the same member.
func TestWhyLeavesOutOldCandidacies(t *testing.T) {
	t.Parallel()
	const returned = elected + `
	0.4 n2 leader Peer=n1 Term=2
	3   n3 role Role=candidate Term=3 Peer=n1 Cause=election-timeout Duration=1.9s
	3   n3 vote-unanswered Term=3 PreVote Peer=n2
	5   n3 role Role=follower Term=2 Cause=leader-found
	5   n3 leader Peer=n1 Term=2
	5.1 n2 vote-refused Term=3 PreVote Peer=n3 Cause=has-leader Other=n1
	`
	for _, winner := range []string{"n2", "n3"} {
		x := whyElection(recordOf(t, "n1 n2 n3", "", returned+strings.ReplaceAll(`
		8 WINNER role Role=candidate Term=3 Peer=n1 Cause=election-timeout Duration=1s
		9 WINNER role Role=leader Term=3`, "WINNER", winner)))
		if len(x.Events) != 2 || !x.Events[0].Time.Equal(at(8)) {
			t.Errorf("why says\n%s", x.Plain())
		}
	}
}

// TestTimelineWithoutElection: a member that has started later cannot tell how long its leader has led.
func TestTimelineWithoutElection(t *testing.T) {
	t.Parallel()
	drawn := timelineOf(recordOf(t, "n1 n2 n3", "n1 n2", `
	49 n3 started
	50 n3 leader Peer=n1 Term=2`), time.Minute).Draw(100)
	if !strings.Contains(drawn, "for at least 10.0 s") {
		t.Errorf("the timeline is\n%s", drawn)
	}
}
