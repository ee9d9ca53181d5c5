package replication

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
)

var errFork = errors.New("the logs have forked")

// refusingGuard refuses all messages, and keeps the last ones.
type refusingGuard struct {
	append   *kvv1.AppendEntriesRequest
	snapshot *kvv1.SnapshotHeader
}

func (*refusingGuard) Lineage() *kvv1.Lineage {
	return &kvv1.Lineage{Terms: []*kvv1.TermRange{{Term: 2, FirstIndex: 1, LastIndex: 1}}}
}

func (g *refusingGuard) CheckAppend(in *kvv1.AppendEntriesRequest) error {
	g.append = in
	return errFork
}

func (g *refusingGuard) CheckSnapshot(h *kvv1.SnapshotHeader) error {
	g.snapshot = h
	return errFork
}

func TestGuardJudgesTheLeadersLogBeforeRaftGetsAMessage(t *testing.T) {
	withPair(t, func(p *pair) {
		guard, appendedAt := new(refusingGuard), time.Now()
		p.leader.cfg.Guard, p.follower.cfg.Guard = guard, guard
		ctx, cancel := context.WithTimeout(p.Context(), time.Minute) // a leader waits for a follower that fails
		defer cancel()
		p.leader.network.(*direct).ctx = ctx
		if err := p.log.StoreLog(&raft.Log{Index: 1, Term: 2, AppendedAt: appendedAt}); err != nil {
			p.Fatal(err)
		}

		args := &raft.InstallSnapshotRequest{SnapshotVersion: 1, Term: 2, LastLogIndex: 1, Configuration: oneVoter}
		resp := new(raft.InstallSnapshotResponse)
		err := p.leader.InstallSnapshot("n2", followerAddress, args, resp, strings.NewReader(""))
		if !errors.Is(err, errFork) || guard.snapshot.GetLineage() == nil {
			p.Errorf("the guard cannot keep out the snapshot of a forked log: it saw {%v}; %v", guard.snapshot, err)
		}
		err = <-p.send(2, 1, 1).done
		described := guard.append.GetPrevLogAppendedAt() == appendedAt.UnixNano() &&
			len(guard.append.GetCommittedTerms()) > 0
		if !errors.Is(err, errFork) || !described {
			p.Errorf("the guard cannot keep out the append of a forked log: it saw {%v}; %v", guard.append, err)
		}
	})
}
