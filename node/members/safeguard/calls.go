package safeguard

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"kv/node/clock"
	"kv/node/consensus"
	kvv1 "kv/proto/kv/v1"
)

// Run compares this member's log with those of others until ctx ends. The members of a healthy cluster make no such
// calls to each other: the leader's appends show that their logs agree.
func (f *Forks) Run(ctx context.Context) {
	f.logGivenUp()
	var calls sync.WaitGroup
	defer calls.Wait()
	called := make(map[string]time.Time) // by address
	for {
		select {
		case <-ctx.Done():
			return
		case conflict := <-f.conflicts:
			calls.Go(func() { f.compare(ctx, conflict.Leader, conflict) })
		case <-time.After(clock.UntilBeat(f.ElectionTimeout / 2)):
			if f.clock.Paused() {
				continue
			}
			due := make(map[string]time.Time)
			for _, t := range f.targets() {
				due[t.Address] = called[t.Address]
				if time.Since(called[t.Address]) >= t.every {
					due[t.Address] = time.Now()
					calls.Go(func() { f.compare(ctx, t.Server, nil) })
				}
			}
			called = due
		}
	}
}

// target is a member or a former member to call, and the time between two calls.
type target struct {
	consensus.Server
	every time.Duration
}

// targets returns whom to call. A member without a leader calls all others, because its cluster may have gone on
// without it. So does a member that is given up, which thereby asks for the member that was recovered. A leader calls
// the members that do not answer it, and the former members.
func (f *Forks) targets() (all []target) {
	givenUp := f.mark.GivenUp() != nil
	leads := f.Consensus.IsLeader() && !givenUp
	if !leads && !givenUp && f.Consensus.Leader().ID != "" {
		return nil
	}
	taken := map[string]bool{f.Self.GetRaftAddress(): true}
	for _, s := range f.Peers() {
		s = f.reachable(s)
		taken[s.Address] = true
		if s.Address != s.ID && (!leads || !f.Consensus.Follower(s.ID).Answers) {
			all = append(all, target{s, f.usualPause()})
		}
	}
	if !leads {
		return all
	}
	// A former member may have missed its removal, or may return from an old copy of its disk. It cannot find a cluster
	// whose members have moved.
	for _, m := range slices.Backward(f.Consensus.Lineage().GetFormer()) {
		if !taken[m.GetAddress()] && m.GetAddress() != m.GetId() {
			taken[m.GetAddress()] = true
			former := consensus.Server{ID: m.GetId(), Address: m.GetAddress()}
			all = append(all, target{former, f.pauseForFormer(m)})
		}
	}
	return all
}

// usualPause returns the time between two calls to a member.
func (f *Forks) usualPause() time.Duration { return 2 * f.ElectionTimeout }

// pauseForFormer returns the time between two calls to a former member. They become rare as its removal recedes: after
// a day, there is one in 15 minutes.
func (f *Forks) pauseForFormer(m *kvv1.LineageMember) time.Duration {
	return max(f.usualPause(), time.Since(time.Unix(0, m.GetRemovedAt()))/100)
}

// reachable returns a member with the address at which this member reaches it.
func (f *Forks) reachable(s consensus.Server) consensus.Server {
	s.Address = cmp.Or(f.Consensus.Address(s.ID), s.Address)
	return s
}
