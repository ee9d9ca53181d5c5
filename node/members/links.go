package members

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"kv/node/consensus"
	"kv/node/portcheck"
	kvv1 "kv/proto/kv/v1"
)

// CheckLinks tries both ports of the members with some names, all at the same time. The addresses come from this
// member's own configuration, so a client cannot make it call any other address. It tries nothing if too many other
// calls stay under way; see portcheck.MaxRequests. It returns shortly before the deadline of ctx at the latest, and
// reports the ports that have not answered by then.
func (m *Manager) CheckLinks(ctx context.Context, names []string) []*kvv1.LinkCheck {
	if len(names) == 0 {
		return nil
	}
	select {
	case m.linkChecks <- struct{}{}:
		defer func() { <-m.linkChecks }()
	case <-time.After(min(portcheck.TurnWait, portcheck.TimeLeft(ctx)/2)): // the checks need time, too
		return nil
	case <-ctx.Done():
		return nil
	}
	wait := portcheck.TimeLeft(ctx)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer time.AfterFunc(wait, func() { cancel(portcheck.CutShort(wait)) }).Stop()

	peers := m.roster.Peers()
	raftPorts, clientPorts := make([]*kvv1.LinkCheck, len(peers)), make([]*kvv1.LinkCheck, len(peers))
	var checks sync.WaitGroup
	for i, s := range peers {
		if slices.Contains(names, s.Name()) {
			checks.Go(func() { raftPorts[i] = m.checkRaftPort(ctx, s) })
			checks.Go(func() { clientPorts[i] = m.checkClientPort(ctx, s) })
		}
	}
	checks.Wait()
	return slices.DeleteFunc(slices.Concat(raftPorts, clientPorts), func(c *kvv1.LinkCheck) bool { return c == nil })
}

// checkRaftPort returns nil if the port cannot be tried.
func (m *Manager) checkRaftPort(ctx context.Context, s consensus.Server) *kvv1.LinkCheck {
	// A member that has called this one from another address may have moved back, and told only the leader.
	if m.Consensus.Address(s.ID) != s.Address && s.Address != s.ID {
		_ = m.Consensus.Connect(s) // if it has not, the other address is tried
	}
	check := &kvv1.LinkCheck{Member: s.Name(), Address: m.Consensus.Address(s.ID)}
	if check.Address == "" || check.Address == s.ID { // the member has moved to an unknown address
		return nil
	}
	explain := m.explainer(ctx, check.Address)
	took, err := m.Consensus.RoundTrip(ctx, s.ID)
	switch {
	case errors.Is(err, portcheck.ErrNotTried):
		return nil
	case err != nil:
		check.Failure = explain(err)
	default:
		check.RoundTripMs = uint64(took.Milliseconds())
	}
	return check
}

// checkClientPort returns nil if this member does not know the address. Until a member has applied its log, its table
// may have an old address.
//
// It also returns nil for an address on loopback of a member whose Raft address is elsewhere. Such an address is meant
// for the clients on that member's machine, as when a container publishes its port there.
func (m *Manager) checkClientPort(ctx context.Context, s consensus.Server) *kvv1.LinkCheck {
	row, found := m.Machine.Member(s.Name())
	if !found || ServerID(row) != s.ID || !m.AppliedInTerm() {
		return nil
	}
	if portcheck.OnLoopback(row.GetKvAddress()) && !portcheck.OnLoopback(s.Address) {
		return nil
	}
	conn, err := m.dialer.dial(row.GetKvAddress())
	if err != nil {
		return nil
	}
	defer conn.Close()
	check := &kvv1.LinkCheck{Member: s.Name(), ClientPort: true, Address: row.GetKvAddress()}
	explain := m.explainer(ctx, check.Address)
	if err := conn.Reach(ctx, row); err != nil {
		check.Failure = explain(err)
	}
	return check
}

// explainer returns a function that says why an address has failed, and what its name means to this member. The lookup
// of the name begins at once, because no time is left for it after a check that ctx has ended.
func (m *Manager) explainer(ctx context.Context, address string) func(failure error) string {
	lookup := make(chan string, 1)
	go func() { lookup <- portcheck.Meaning(m.dialer.TCP, address) }()
	return func(failure error) string {
		if ctx.Err() != nil {
			failure = context.Cause(ctx)
		}
		meaning := <-lookup
		if meaning == "" {
			return failure.Error()
		}
		return failure.Error() + " (on the calling machine, " + meaning + ")"
	}
}
