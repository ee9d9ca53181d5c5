//go:build slow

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
			"The members that answered have known no leader for at least 52.0 s, but the others may have one."},
		"a candidate was cut off long before": {"n1", `
			1  n2 leader Peer=n1 Term=2
			1  n3 leader Peer=n1 Term=2
			5  n3 role Role=candidate Term=3 Peer=n1 Cause=election-timeout Duration=1s
			30 n2 role Role=candidate Term=3 Peer=n1 Cause=leader-exited
			31 n2 role Role=leader Term=3`,
			"n2 became leader in term 3 because n1, the leader of term 2, no longer accepted connections. " +
				"There was no leader for at least 1.00 s."},
		"a leader is slow to shut down": {"n1", `
			1 n2 leader Peer=n1 Term=2
			1 n3 leader Peer=n1 Term=2
			5 - action Action=stop Peer=n1
			7 n2 role Role=candidate Term=3 Peer=n1 Cause=leader-exited
			8 n2 role Role=leader Term=3`,
			"n2 became leader in term 3 because n1, the leader of term 2, was stopped. " +
				"There was no leader for at least 1.00 s."},
		"a slow follower recognizes the old leader late": {"n1", `
			1    n3 leader Peer=n1 Term=2
			30   n3 role Role=candidate Term=3 Peer=n1 Cause=election-timeout Duration=1s
			30.9 n2 leader Peer=n1 Term=2
			30.9 n2 leader Term=3
			31   n3 role Role=leader Term=3`,
			"n3 became leader in term 3 because n1, the leader of term 2, no longer reached n3. " +
				"There was no leader for at least 100 ms."},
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
			"There has been no leader for at least 58.0 s: n1, the leader of term 2, lost contact with a majority. " +
				"An election is under way."},
		"a member that does not answer may be a candidate": {"n3", `
			1 n1 role Role=leader Term=2
			2 n1 role Role=follower Term=2 Cause=disk-failed`,
			"There has been no leader for at least 58.0 s: n1, the leader of term 2, had a disk failure. " +
				"None of the members that answered is a candidate."},
	} {
		if got := strings.Join(whyElection(recordOf(t, "n1 n2 n3", c.silent, c.lines)).Summary, " "); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, c.want)
		}
	}
}

// TestTimeWithoutLeader: the time begins when the leader could no longer commit, not when a member noticed that. `why`,
// `timeline` and the page say the same.
func TestTimeWithoutLeader(t *testing.T) {
	t.Parallel()
	const (
		followed = `
		1 n2 leader Peer=n1 Term=2
		1 n3 leader Peer=n1 Term=2`
		led = `
		0.9 n1 role Role=leader Term=2` + followed
		timesOut = `
		11    n2 leader Term=2
		11    n2 role Role=candidate Term=3 Peer=n1 Cause=election-timeout Duration=1s`
		exited = `
		11    n2 leader Term=2
		11    n2 role Role=candidate Term=3 Peer=n1 Cause=leader-exited`
		wins = `
		11.01 n3 leader Term=3
		11.02 n2 role Role=leader Term=3`
		counted = ", counted from the last known contact with n1"
	)
	for name, c := range map[string]struct{ silent, lines, want string }{
		"kill -9":                      {"n1", followed + exited + " Duration=250ms" + wins, "270 ms" + counted},
		"kill -9 while a page is open": {"", led + exited + " Duration=250ms" + wins, "270 ms" + counted},
		"kill -9 of an older release":  {"n1", followed + exited + wins, "at least 20 ms"},
		"kill in a playground": {"n1", followed + `
			10.8 - action Action=kill Peer=n1` + exited + " Duration=250ms" + wins, "220 ms"},
		"the isolated leader steps down first": {"", led + `
			10.9 n1 quorum-lost Term=2 Cause=voters-answering
			11   n1 role Role=follower Term=2 Cause=quorum-timeout Duration=1s` + timesOut + wins, "1.02 s" + counted},
		"the isolated leader steps down last": {"", led + timesOut + wins + `
			11.1 n1 role Role=follower Term=2 Cause=quorum-timeout Duration=1s`, "1.02 s" + counted},
		"the disk of the leader hangs": {"", led + `
			11 n1 role Role=follower Term=2 Cause=disk-failed` + wins, "at least 20 ms"},
		"the first candidate loses": {"n1", followed + `
			10.5  n3 role Role=candidate Term=3 Peer=n1 Cause=leader-exited Duration=700ms
			10.52 n2 leader Term=3
			10.52 n2 vote-refused Term=3 Peer=n3 Cause=log-behind
			11    n2 role Role=candidate Term=4 Cause=no-leader
			11.02 n2 role Role=leader Term=4`, "at least 500 ms"},
	} {
		r := recordOf(t, "n1 n2 n3", c.silent, c.lines)
		story := &Story{record: record{members: r.members, voters: r.voters}}
		for _, e := range r.events {
			story.add(e)
		}
		var told strings.Builder
		for _, l := range story.Lines() {
			told.WriteString(l.Text)
		}
		if !strings.Contains(told.String(), "There was no leader for "+c.want+".") {
			t.Errorf("%s: the page says %q, want %q", name, &told, c.want)
		}
		if got := whyElection(r).Summary; got[len(got)-1] != "There was no leader for "+c.want+"." {
			t.Errorf("%s: why says %q, want %q", name, got, c.want)
		}
		if got := draw(t, name, timelineOf(r, time.Minute), 120); !strings.Contains(got, "no leader for "+c.want+"\n") {
			t.Errorf("%s: want %q in the timeline\n%s", name, c.want, got)
		}
	}
}

// TestSilentMajorityMayHaveLeader: neither `why write` nor `timeline` speaks for members that did not answer.
func TestSilentMajorityMayHaveLeader(t *testing.T) {
	t.Parallel()
	r := recordOf(t, "n1 n2 n3", "n1 n2", `
	1 n3 leader Peer=n1 Term=2
	9 n3 role Role=candidate Term=3 Peer=n1 Cause=election-timeout Duration=1s`)
	failed := &command.FailedWrite{Line: "put x 1", Err: kverr.ErrTimeout, Began: at(10), Ended: at(15)}
	if text := whyWrite(r, failed).Plain(); !strings.Contains(text, "but the others may have one") {
		t.Errorf("why says\n%s", text)
	}
	if drawn := timelineOf(r, time.Minute).Draw(200); !strings.Contains(drawn, "among the members that answered") {
		t.Errorf("the timeline is\n%s", drawn)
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

// TestWhyOfAnArrangedElection: the reason for a vote stays however old it is, and a killed voter gives no vote.
func TestWhyOfAnArrangedElection(t *testing.T) {
	t.Parallel()
	r := recordOf(t, "n1 n2 n3", "n3", `
	1 - action Action=kill Peer=n3
	2 n1 role Role=candidate Term=3
	2 n1 vote-requested Term=3
	3 n2 vote-refused Term=3 Peer=n1 Cause=log-behind LogTerm=1 OtherTerm=2`)
	r.arranged = true
	text := whyElection(r).Plain()
	for _, want := range []string{"Not running: n3. So it cannot win", "the log of n1 ended in term 1"} {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in\n%s", want, text)
		}
	}
}
