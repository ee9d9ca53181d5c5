package slowmotion

import (
	"context"

	"kv/node/playground"
	"kv/node/playground/faultnet"
)

// passRoutine delivers the routine messages that are held. They would take most of the turns, and a leader sends a
// follower no entry while an empty append has no answer.
func (m *Motion) passRoutine(ctx context.Context, cluster *playground.Cluster) {
	unsettled, cancel := context.WithCancel(ctx) // so that Deliver does not wait for what follows
	cancel()
	for _, message := range cluster.Network().InFlight() {
		if message.State != faultnet.Held || !m.isRoutine(cluster, message) {
			continue
		}
		m.mark(message.ID, message.ID) // before the delivery, which others watch
		if _, err := cluster.Network().Deliver(unsettled, message.ID); err != nil {
			m.mark(message.ID, 0) // its link is cut, and it may be news after the repair
		}
	}
}

// isRoutine reports whether a message would change nothing at its receiver.
func (m *Motion) isRoutine(cluster *playground.Cluster, message faultnet.Message) bool {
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
		return message.Term == term && message.Reason == "" && m.WasRoutine(message.Call)
	case message.Term < term: // only the answer to an append reaches the old leader
		return message.Kind == faultnet.Heartbeat
	default:
		return message.Term == term && message.From == leader && message.Index <= status.GetCommitIndex()
	}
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
