package transport

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/nodetest/testsched"
	"kv/proto/kverr"
)

// While Raft is busy with a slow fsync or a restore, the heartbeats of its leader are answered, and no others.
func TestHeartbeatsAreAnsweredForABusyRaft(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		type belief struct {
			term   uint64
			leader raft.ServerID
		}
		var peek atomic.Value
		b := mustOpen(t, "n2", func(c *setup) {
			c.leader = func() (uint64, raft.ServerID) { now := peek.Load().(belief); return now.term, now.leader }
		})
		for _, tc := range []struct {
			name     string
			now      belief
			req      *raft.AppendEntriesRequest
			answered bool
		}{
			{"its leader", belief{7, "n1"}, heartbeat(7, "n1"), true},
			{"an older leader", belief{8, "n1"}, heartbeat(7, "n1"), false},
			{"a newer leader", belief{6, "n1"}, heartbeat(7, "n1"), false},
			{"another leader", belief{7, "n3"}, heartbeat(7, "n1"), false},
			{"no leader", belief{7, ""}, heartbeat(7, "n1"), false},
		} {
			peek.Store(tc.now)
			a := mustOpen(t, "n1", func(c *setup) {
				if !tc.answered {
					c.HeartbeatTimeout = 400 * time.Millisecond
				}
			})
			resp := raft.AppendEntriesResponse{NoRetryBackoff: true}
			err := a.AppendEntries("n2", b.LocalAddr(), tc.req, &resp)
			if !tc.answered {
				if err == nil {
					t.Fatalf("%s: answered %+v", tc.name, resp)
				}
				mustErrorIs(t, err, kverr.ErrTimeout)
				continue
			}
			if err != nil {
				t.Fatalf("%s: %v", tc.name, err)
			}
			if !resp.Success || resp.Term != 7 || resp.NoRetryBackoff || string(resp.ID) != "n2" || resp.ProtocolVersion != 3 {
				t.Fatalf("%s: answered %+v", tc.name, resp)
			}
			// It was withdrawn before it was answered: Raft finds nothing of it later.
			select {
			case rpc := <-b.Consumer():
				t.Fatalf("%s: %T was answered and delivered all the same", tc.name, rpc.Command)
			default:
			}
		}
	})
}

// An append says something about the log, which only Raft can confirm.
func TestAppendsAreNotAnsweredForRaft(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		a := mustOpen(t, "n1", nil)
		b := mustOpen(t, "n2", func(c *setup) {
			c.leader = func() (uint64, raft.ServerID) { return 10, "n1" }
		})
		a.Timeouts.Append = 200 * time.Millisecond
		commit := heartbeat(10, "n1")
		commit.PrevLogEntry, commit.PrevLogTerm, commit.LeaderCommitIndex = 9, 9, 9
		for _, req := range []*raft.AppendEntriesRequest{appendRequest(), commit} {
			mustErrorIs(t, a.AppendEntries("n2", b.LocalAddr(), req, &raft.AppendEntriesResponse{}), kverr.ErrTimeout)
			synctest.Wait() // until gRPC has seen that the timeout has reset the connection
		}
	})
}

// A late answer of Raft is dropped, and does not block Raft.
func TestRaftMayAnswerLate(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		a := mustOpen(t, "n1", nil)
		b := mustOpen(t, "n2", func(c *setup) {
			c.leader = func() (uint64, raft.ServerID) { return 10, "n1" }
		})
		errCh := make(chan error, 1)
		go func() {
			errCh <- a.AppendEntries("n2", b.LocalAddr(), heartbeat(10, "n1"), &raft.AppendEntriesResponse{})
		}()
		rpc := receive(t, b.Consumer(), "heartbeat")
		if err := receive(t, errCh, "answer"); err != nil {
			t.Fatal(err)
		}
		rpc.Respond(&raft.AppendEntriesResponse{}, nil)
	})
}

// If Raft answers in time, its answer counts.
func TestRaftAnswersFirst(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		a := mustOpen(t, "n1", nil)
		b := mustOpen(t, "n2", func(c *setup) {
			c.leader = func() (uint64, raft.ServerID) { return 10, "n1" }
		})
		b.Timeouts.Busy = limit
		answer(t, b, func(raft.RPC) (any, error) { return &raft.AppendEntriesResponse{Term: 11}, nil })
		var resp raft.AppendEntriesResponse
		if err := a.AppendEntries("n2", b.LocalAddr(), heartbeat(10, "n1"), &resp); err != nil || resp.Term != 11 || resp.Success {
			t.Fatalf("got %+v, %v", resp, err)
		}
	})
}
