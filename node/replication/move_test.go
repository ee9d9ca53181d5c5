package replication

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
)

// duringMove runs do in the place of Raft's change of an address.
func (p *pair) duringMove(id raft.ServerID, to raft.ServerAddress, do func()) {
	p.leader.Move(id, to, func() error {
		do()
		return nil
	})
}

// appendFirstEntry sends entry 1 to followerAddress, and checks up to which index Raft hears of a success.
func (p *pair) appendFirstEntry(confirmed uint64) {
	p.Helper()
	result := p.send(1, 1, 0)
	p.take().Respond(accepted, nil)
	result.expect(true, confirmed)
}

func TestNoEntryIsConfirmedWhileTheAddressChanges(t *testing.T) {
	withPair(t, func(p *pair) {
		p.duringMove("n2", "moved:1", func() { p.appendFirstEntry(0) })
		p.appendFirstEntry(1)
		// A cluster of two voters needs this answer to commit the change.
		p.duringMove("n2", followerAddress, func() { p.appendFirstEntry(1) })
		p.duringMove("n3", "moved:1", func() { p.appendFirstEntry(1) })
	})
}

func TestNoLaterTermIsReturnedWhileTheAddressChanges(t *testing.T) {
	withPair(t, func(p *pair) {
		laterTerm := &raft.AppendEntriesResponse{Term: 3}
		p.duringMove("n2", "moved:1", func() {
			result := p.send(1, 1, 0)
			p.take().Respond(laterTerm, nil)
			if err := <-result.done; !errors.Is(err, errMoving) {
				p.Errorf("an append during the move returned %v", err)
			}

			go func() {
				p.take().Respond(laterTerm, nil) // the log lacks the snapshot's last entry
				p.take().Respond(&raft.InstallSnapshotResponse{Term: 3}, nil)
			}()
			args := &raft.InstallSnapshotRequest{
				SnapshotVersion: 1, Term: 2, LastLogIndex: 11, LastLogTerm: 2, Configuration: oneVoter,
			}
			var resp raft.InstallSnapshotResponse
			err := p.leader.InstallSnapshot("n2", followerAddress, args, &resp, strings.NewReader(""))
			if !errors.Is(err, errMoving) {
				p.Errorf("a snapshot during the move returned %v", err)
			}
		})
		result := p.send(1, 1, 0)
		p.take().Respond(laterTerm, nil)
		if err := <-result.done; err != nil || result.resp.Term != 3 {
			p.Errorf("after the move, an append returned the term %d and %v", result.resp.Term, err)
		}
	})
}

// The answer was returned before the move was asked for, but Raft may not have recorded it yet.
func TestMoveWaitsForTheNextCall(t *testing.T) {
	withPair(t, func(p *pair) {
		p.appendFirstEntry(1)
		changed := make(chan struct{})
		go p.duringMove("n2", "moved:1", func() { close(changed) })
		time.Sleep(p.leader.cfg.HeartbeatTimeout / 2)
		if wait.IsClosed(changed) {
			p.Fatal("the address has changed before Raft's next call")
		}
		result := p.send(2, 1, 1)
		time.Sleep(p.leader.cfg.HeartbeatTimeout / 100)
		if !wait.IsClosed(changed) {
			p.Error("the move still waits during Raft's next call")
		}
		p.take().Respond(accepted, nil)
		result.expect(true, 0)
	})
}

// The call for the follower's first address is still under way when the follower moves back to that address.
func TestMoveBackWaitsForACallForTheOtherAddress(t *testing.T) {
	withPair(t, func(p *pair) {
		first := p.send(1, 1, 0)
		request := p.take()
		p.duringMove("n2", "moved:1", func() {})
		changed := make(chan struct{})
		go p.duringMove("n2", followerAddress, func() { close(changed) })
		time.Sleep(p.leader.cfg.HeartbeatTimeout / 2)
		if wait.IsClosed(changed) {
			p.Error("the address has changed back during a call for it")
		}
		request.Respond(accepted, nil)
		first.expect(true, 1)
		<-changed
	})
}
