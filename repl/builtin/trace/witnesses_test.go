//go:build slow

package trace

import (
	"strings"
	"testing"
)

// TestOutagesAreNeitherInventedNorShrunk: n1 leads term 2, and each record shows only a part of what follows.
func TestOutagesAreNeitherInventedNorShrunk(t *testing.T) {
	t.Parallel()
	const (
		followed = `
		1 n2 leader Peer=n1 Term=2
		1 n3 leader Peer=n1 Term=2`
		n3IsCutOff = `
		1 n3 leader Peer=n1 Term=2
		5 n3 role Role=candidate Term=3 Peer=n1 Cause=election-timeout Duration=1s`
		n3Wins = `
		31 n3 role Role=leader Term=3`
	)
	for name, c := range map[string]struct{ silent, lines, want string }{
		"the followers die long before the leader": {"n1", followed + `
			10 - action Action=kill Peer=n2
			10 - action Action=kill Peer=n3
			28 - action Action=kill Peer=n1
			29 n2 started
			29 n3 started` + n3Wins, "at least 21.0 s"},
		"the winner was frozen while n1 led": {"n1", followed + `
			30.5 n3 role Role=candidate Term=3 Peer=n1 Cause=leader-exited Duration=20s
			30.6 n2 leader Term=3` + n3Wins, "at least 400 ms"},
		"a thawed follower reads old heartbeats": {"n1", followed + `
			10   n2 role Role=candidate Term=3 Peer=n1 Cause=leader-exited Duration=250ms
			30.5 n3 role Role=candidate Term=3 Peer=n1 Cause=leader-exited Duration=250ms` + n3Wins, "at least 750 ms"},
		"only one follower dates the last contact": {"n1", followed + `
			30 n3 role Role=candidate Term=3 Peer=n1 Cause=election-timeout Duration=1s` + n3Wins, "at least 2.00 s"},
		"a slow successor takes over": {"n1", followed + `
			20 n3 role Role=candidate Term=3 Peer=n1 Cause=transfer` + n3Wins, "at least 11.0 s"},
		"a thawed leader steps down": {"n2", "0 n1 role Role=leader Term=2" + n3IsCutOff + `
			30 n1 role Role=follower Term=2 Cause=quorum-timeout Duration=1s` + n3Wins, "at least 2.00 s"},
		"the majority has lost its events": {"", n3IsCutOff + `
			29 n1 started
			30 n2 started` + n3Wins, "at least 2.00 s"},
		"the majority does not answer": {"n1 n2", n3IsCutOff + n3Wins, ""},
		"a voter learns late who has won": {"n1 n2", `
			1  n3 leader Peer=n1 Term=2
			5  - action Action=kill Peer=n1
			6  n3 vote-granted Term=3 Peer=n2
			40 n3 leader Peer=n2 Term=3`, ""},
	} {
		r := recordOf(t, "n1 n2 n3", c.silent, c.lines)
		x, inTimeline := whyElection(r), ""
		for _, gap := range historyOf(r).gaps() {
			inTimeline += gap.length(r.now)
		}
		if x.gap != c.want || inTimeline != c.want {
			t.Errorf("%s: want %q, but the timeline has %q, and why says %q", name, c.want, inTimeline, x.Summary)
		}
	}
}

// TestDeadMembersMayHaveHadLeader: n1 was cut off, and n2 and n3 may have had a leader until they died.
func TestDeadMembersMayHaveHadLeader(t *testing.T) {
	t.Parallel()
	const cutOff = `
	0 n1 role Role=leader Term=2
	6 n1 role Role=follower Term=2 Cause=quorum-timeout Duration=1s
	`
	for end, want := range map[string]string{
		"":                                "The members that answered have known no leader for 55.0 s: n1,",
		"50 - action Action=kill Peer=n2": "There has been no leader for at least 10.0 s: n1,",
	} {
		r := recordOf(t, "n1 n2 n3", "n2 n3", cutOff+end)
		r.refusing = r.silent
		got := whyElection(r).Summary[0]
		if !strings.HasPrefix(got, want) {
			t.Errorf("why says %q, want %q", got, want)
		}
	}
}

// n1 has restarted at once, and has led until it was killed. Its own events, which would show that, are missing.
func TestNoOutageIsDatedAcrossAnUndatedLeader(t *testing.T) {
	t.Parallel()
	r := recordOf(t, "n1 n2", "n1", `
		1   n2 role Role=leader Term=3
		5   - action Action=kill Peer=n1
		5   - action Action=kill Peer=n2
		5.1 n2 started
		5.2 n2 leader Peer=n1 Term=4
		40  - action Action=kill Peer=n1
		42  n2 role Role=candidate Term=5 Peer=n1 Cause=election-timeout Duration=2s`)
	if x := whyElection(r); x.Summary[0] != "No leader is known." || !x.LeaderlessSince.IsZero() {
		t.Errorf("why says %q, and dates the outage at %v", x.Summary, x.LeaderlessSince)
	}
	for _, gap := range historyOf(r).gaps() {
		t.Errorf("the timeline has no leader for %s", gap.length(r.now))
	}
}
