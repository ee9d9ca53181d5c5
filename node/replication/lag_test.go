package replication

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
)

func TestLagIsMeasuredInTime(t *testing.T) {
	const limit, old = 3 * time.Second, 4 * time.Second
	for _, c := range []struct {
		name            string
		told            []uint64 // by heartbeats that are 2 s apart
		silence         time.Duration
		applied         uint64
		leads, isBehind bool
	}{
		{name: "no heartbeat yet"},
		{name: "many entries behind, but not for long", told: []uint64{100, 9000}, applied: 100},
		{name: "one entry behind for long", told: []uint64{100, 101, 101}, applied: 100, isBehind: true},
		{name: "just started", told: []uint64{100}, applied: 99, isBehind: true},
		{name: "heartbeats are lost", told: []uint64{100}, silence: old, applied: 200, isBehind: true},
		{name: "a follower has become the leader", told: []uint64{100}, silence: old, applied: 100, leads: true},
		{name: "the new leader tells no index", told: []uint64{100, 0}, silence: old},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := lag{limit: limit}
			for _, index := range c.told {
				time.Sleep(2 * time.Second)
				l.note(index)
			}
			time.Sleep(c.silence)
			if l.isBehind(c.applied, c.leads) != c.isBehind {
				t.Errorf("%s: behind is %t", c.name, !c.isBehind)
			}
		})
	}
}

func TestHeartbeatOfADeposedLeaderIsNoMark(t *testing.T) {
	r := New(Config{ID: "n3", HeartbeatTimeout: time.Second, Member: fakeMember{
		leader: func() (uint64, raft.ServerID) { return 2, "n2" },
	}})
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // no Raft takes the heartbeats
	for _, term := range []uint64{1, 2} {
		caller := &kvv1.Caller{ProtocolVersion: 3, Id: []byte("n1"), Addr: []byte("n1:1")}
		_, err := r.HandleAppend(ctx, &kvv1.AppendEntriesRequest{Caller: caller, Term: term, LeaderAppliedIndex: 100})
		if err != context.Canceled || r.Lags() != (term == 2) {
			t.Errorf("after a heartbeat of term %d, Lags returns %t; the error is %v", term, r.Lags(), err)
		}
	}
}
