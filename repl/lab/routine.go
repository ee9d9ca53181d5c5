package lab

import (
	"context"
	"slices"

	"kv/node/playground"
	"kv/node/playground/faultnet"
	kvv1 "kv/proto/kv/v1"
)

// passRoutine delivers the routine messages that are held. They would take most of the turns, and a leader sends a
// follower no entry while an empty append has no answer.
func (m *Motion) passRoutine(ctx context.Context, cluster *playground.Cluster) {
	unsettled, cancel := context.WithCancel(ctx) // so that Deliver does not wait for what follows
	cancel()
	for _, message := range cluster.Network().InFlight() {
		if message.State != faultnet.Held || !isRoutine(cluster, message) {
			continue
		}
		m.mark(message.ID, message.ID) // before the delivery, which others watch
		if _, err := cluster.Network().Deliver(unsettled, message.ID); err != nil {
			m.mark(message.ID, 0) // its link is cut, and it may be news after the repair
		}
	}
}

// isRoutine reports whether a message would change nothing at its receiver.
func isRoutine(cluster *playground.Cluster, message faultnet.Message) bool {
	receiver := cluster.Node(message.To)
	switch {
	case receiver == nil: // it is down or paused
		return true
	case message.Kind != faultnet.Heartbeat && message.Kind != faultnet.Append || message.Entries > 0:
		return false
	case message.Kind == faultnet.Heartbeat && message.Response: // the network has answered in its place
		return true
	}
	status := receiver.Stats().Status
	term, leader := status.GetHeader().GetTerm(), status.GetHeader().GetLeader().GetName()
	switch {
	case message.Response:
		return message.Term == term && message.Reason == "" && isConfirmed(message, status.GetRaft())
	case message.Term < term: // only the answer to an append reaches the old leader
		return message.Kind == faultnet.Heartbeat
	default:
		knowsCommit := message.Index <= status.GetFreshness().GetCommitIndex()
		return message.Term == term && message.From == leader && knowsCommit
	}
}

// isConfirmed reports whether the response to an append accepts it, and the leader already knows that the follower has
// the log up to there. That depends on no earlier message, which may have passed before the hold began.
func isConfirmed(response faultnet.Message, leader *kvv1.RaftState) bool {
	accepts := func(f faultnet.Field) bool { return f.Name == "success" && f.Value == true }
	isBehind := func(p *kvv1.Progress) bool {
		return p.GetMember() == response.From && p.GetMatchIndex() < response.Index
	}
	return slices.ContainsFunc(response.Fields(), accepts) && !slices.ContainsFunc(leader.GetFollowers(), isBehind)
}

func (m *Motion) mark(id, value uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.routine[id%remembered] = value
}

// WasRoutine reports whether a recent message was delivered at once, because it changes nothing.
func (m *Motion) WasRoutine(id uint64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return id != 0 && m.routine[id%remembered] == id
}
