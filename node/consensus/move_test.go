package consensus

import (
	"context"
	"sync"
	"testing"
	"time"

	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
)

// A follower moves back and forth while the leader sends it entries. Each move must commit, also if the majority needs
// that follower. With -race, the test also checks the rules of replication/move.go against the library.
func TestFollowerMovesUnderLoad(t *testing.T) {
	t.Parallel()
	for name, followers := range map[string][]string{"two voters": {"n2"}, "three voters": {"n2", "n3"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				leader := newLeader(t)
				var mover Server
				for _, name := range followers {
					mover = addVoter(t, leader, name)
				}
				ctx, cancel := context.WithCancel(t.Context())
				var writers sync.WaitGroup
				defer writers.Wait()
				defer cancel()
				for range 3 {
					command := putCommand(t, "k")
					writers.Go(func() {
						for ctx.Err() == nil {
							leader.Propose(ctx, command)
							time.Sleep(time.Millisecond)
						}
					})
				}
				for range 50 {
					for _, address := range []string{mover.ID, mover.Address} {
						must.NoError(t, leader.SetServer(mover.ID, address))
						if got := leader.info.server(mover.ID); got.Address != address || !got.Voter {
							t.Fatalf("after a move to %s, the configuration has %+v", address, got)
						}
					}
				}
			})
		})
	}
}

// addVoter starts a member, and makes it a voter. The leader keeps its connection when the member's address changes.
func addVoter(t *testing.T, leader *testMember, name string) Server {
	t.Helper()
	m := newMember(t, name)
	m.start(t)
	s := Server{ID: m.cfg.ID, Address: m.cfg.Transport.Advertise}
	must.NoError(t, leader.SetServer(s.ID, s.Address))
	must.Eventually(t, "the promotion", func() bool { return leader.Promote(s.ID) == nil })
	must.NoError(t, leader.Connect(s))
	return s
}
