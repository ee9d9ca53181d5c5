package node

import (
	"fmt"
	"log/slog"
	"slices"

	"kv/internal/wait"
	"kv/node/consensus"
	"kv/node/portcheck"
	"kv/proto/kverr"
)

// This file tells the person who has started a new member, or has moved one, which of its ports do not work.

// watchFirstLinks warns if the leader does not call a new member. Once the member votes at its present addresses, it
// tries its links to the other voters, and returns.
func (n *Node) watchFirstLinks(m *member) {
	if !n.cfg.Logger.Enabled(m.ctx, slog.LevelWarn) {
		return
	}
	// In election timeouts. A member that still does not vote after tryAfter may be held up by one of its links.
	const warnAfter, tryAfter = 3, 10
	for waited := 1; wait.Sleep(m.ctx, n.cfg.ElectionTimeout); waited++ {
		if m.votes() && m.registration.Recorded() {
			m.manager.WarnOfLinks(m.ctx)
			return
		}
		if waited == tryAfter && !m.wasNeverCalled() {
			m.manager.WarnOfLinks(m.ctx)
		}
		if waited == warnAfter && m.wasNeverCalled() && !n.cfg.Clock.Paused() {
			e := n.notCalled(kverr.ErrTimeout)
			n.cfg.Logger.Warn("waiting for the leader's first call", "error", e, "advice", e.Advice)
		}
	}
}

// wasNeverCalled reports whether no message of a leader has ever arrived. Each message would have brought a term.
func (m *member) wasNeverCalled() bool { return m.consensus.Term() == 0 }

// notCalled returns an error of some kind for a member that wasNeverCalled.
func (n *Node) notCalled(kind *kverr.Error) *kverr.Error {
	listens := n.plainRaft.Addr().String()
	advice := "Open that port in the firewall for all members. If they reach this node at another address or port, " +
		"start it with -advertise-raft HOST:PORT."
	switch {
	case !exposed(n.plainRaft):
		advice = fmt.Sprintf("This node listens only on %s. If the leader is on another machine, "+
			"start this node with -host and the IP address of this machine.", listens)
	case portcheck.OnLoopback(n.RaftAddress()):
		advice = "If the leader is on another machine, start this node with -advertise and the address of this machine."
	}
	return kind.Withf("joined cluster %q, but the leader has not reached the Raft port of this node at %s",
		n.identity().ClusterName, n.RaftAddress()).WithAdvice(advice)
}

// votes reports whether the member is a voter in its latest Raft configuration. While it catches up, that may still
// have its predecessor of the same name.
func (m *member) votes() bool {
	isOwnVote := func(s consensus.Server) bool { return s.ID == m.replica.ID && s.Voter }
	return slices.ContainsFunc(m.consensus.Servers(), isOwnVote)
}
