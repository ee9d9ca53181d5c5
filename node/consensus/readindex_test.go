package consensus

import (
	"errors"
	"testing"
	"time"

	"kv/node/testsched"
	"kv/proto/kverr"
)

// A learner's term says nothing about elections. So a learner confirms no read: neither by its answer to the leader,
// nor by its own request for the read index.
func TestLearnerConfirmsNoRead(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		leader, voter, learner := newMember(t, "n1"), newMember(t, "n2"), newMember(t, "n3")
		leader.cfg.Create = true
		for _, m := range []*testMember{leader, voter, learner} {
			m.cfg.HeartbeatTimeout, m.cfg.ElectionTimeout = 10*time.Second, 10*time.Second // n1 must not step down
			m.start(t)
		}
		waitUntil(t, "the leader to be ready", func() bool { return leader.AwaitReadIndex(t.Context()) == nil })
		for _, m := range []*testMember{voter, learner} {
			if err := leader.SetServer(m.cfg.ID, m.cfg.Transport.Advertise); err != nil {
				t.Fatal(err)
			}
		}
		waitUntil(t, "the promotion", func() bool { return leader.Promote(voter.cfg.ID) == nil })
		leader.put(t, "k")
		waitUntil(t, "a read at the learner", func() bool { return learner.AwaitReadIndex(t.Context()) == nil })

		voter.Disconnect()
		for name, m := range map[string]*testMember{"leader": leader, "learner": learner} {
			if err := m.AwaitReadIndex(t.Context()); !errors.Is(err, kverr.ErrNoQuorum) {
				t.Errorf("a read at the %s, with one of two voters: %v", name, err)
			}
		}
		if !leader.IsLeader() {
			t.Error("the leader has stepped down, so the reads prove nothing")
		}
	})
}
