package node

import (
	"context"
	"sync"

	"kv/internal/wait"
	"kv/node/clock"
)

// lead runs while this member leads, after it has applied all entries of earlier terms. ctx ends with its
// leadership.
func (m *member) lead(ctx context.Context) {
	for m.establish(ctx) != nil {
		if !wait.Sleep(ctx, m.cfg.HeartbeatTimeout/4) {
			return
		}
	}
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() {
		for m.opening.Check() != nil { // the owners of restored leases cannot renew them yet
			if !wait.Sleep(ctx, m.cfg.HeartbeatTimeout/20) {
				return
			}
		}
		m.lessor.Run(ctx)
	})
	loops.Go(func() { m.compactor.Run(ctx) })
	loops.Go(func() { m.peers.Invite(ctx, m.replica) })
	for {
		m.manager.Align(ctx)
		if err := m.updateCluster(ctx); err != nil {
			m.cfg.Logger.Debug("cannot update the version or the limits of the cluster", "error", err)
		}
		if !wait.Sleep(ctx, clock.UntilBeat(m.cfg.HeartbeatTimeout/4)) {
			return
		}
	}
}

// establish writes what the cluster must know from its leader: the cluster's ID, name, version and limits, and the
// leader's addresses.
func (m *member) establish(ctx context.Context) error {
	if err := m.updateCluster(ctx); err != nil {
		return err
	}
	return m.manager.RegisterSelf(ctx)
}

func (m *member) updateCluster(ctx context.Context) error {
	if err := m.manager.RaiseVersion(ctx); err != nil {
		return err
	}
	return m.storeLimits(ctx, m.write)
}
