//go:build slow

package cluster_test

import (
	"testing"
	"time"

	"kv/node/nodetest/testsched"
)

// TestVoteIsNoContactWithLeader: n3 grants a vote, but the answer is held, so there is no new leader.
func TestVoteIsNoContactWithLeader(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := startThree(t)
		// n3 gives up its leader only during the hold. As a candidate from before the hold, it would ask for votes once
		// more at a random time, and could split the vote with n2.
		outputOf(t, s, "kill n1 n2; hold; elect n3; discard n3 n2")
		const silence = 20 * time.Second
		time.Sleep(silence)
		outputOf(t, s, "start n2; elect n2")
		for check(s.Env.Client.Status(t.Context(), "n3")).Raft.VotedFor != "n2" {
			outputOf(t, s, "deliver -n 1")
		}
		got := check(s.Env.Client.Status(t.Context(), "n3")).Freshness
		if got.LastContact < silence || got.NeverContacted {
			t.Errorf("n3 reports %+v, but its leader died %v ago", got, silence)
		}
	})
}
