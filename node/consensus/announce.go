package consensus

import (
	"context"
	"slices"

	"github.com/hashicorp/raft"
)

// announce calls each other voter once, so that the leader among them learns that this member has started; see
// restart.go in package replication. In a pause of the clock, a user decides what is sent.
func (c *Consensus) announce() {
	servers := c.info.Servers()
	// A log that does not have this member yet may name members that were removed since.
	isMember := slices.ContainsFunc(servers, func(s Server) bool { return s.ID == c.cfg.ID })
	if !isMember || c.cfg.Clock.Paused() {
		return
	}
	for _, s := range servers {
		if s.Voter && s.ID != c.cfg.ID {
			c.tasks.spawn(func(ctx context.Context) {
				c.library.transport.Announce(ctx, raft.ServerID(s.ID), raft.ServerAddress(s.Address))
			})
		}
	}
}
