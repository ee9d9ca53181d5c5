package consensus

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"kv/internal/quorum"
	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
)

// A firewall may let the leader n1 open connections to n2 and n3, and block their connections to n1. Raft sees nothing
// wrong, because the answers of n2 and n3 come back on the connections of n1. But a follower must call its leader for
// each write and each linearizable read, so n2 and n3 serve no client.
//
// A leader serves a voter if that voter hears it and can connect to it. This file replaces a leader that leaves a
// majority unserved:
//
//  1. A call of n2 to n1 gets no answer. n2 tries n1 once more on its usual connections.
//  2. n2 tries to open a new connection to n1, and meanwhile asks the other voters. n3 agrees if n1 does not serve it
//     during connectPatience, and it can connect to n2.
//  3. If n2 still cannot connect, it ends its calls to n1. If it is a majority with those that agree, it also offers to
//     lead. The offer travels in its answers to n1.
//  4. n1 brings the log of n2 up to date, and asks n2 to start an election (acceptOffer in offers.go).
//
// Why that is right:
//
//   - It is safe. A follower may start an election at any time, and the leader only asks one to do so.
//   - It is enough. If n1 serves no member of a majority whose members can all connect to each other, one of those
//     members still hears n1, because n1 would step down otherwise. That member makes the offer.
//   - A healthy leader stays. A majority must be unserved during the same three seconds, while the leader's heartbeats
//     arrive. A single blocked follower does not cause that, nor does an outage of two seconds or a slow link.
//   - The successor can lead. Its supporters answer it reliably, and their disks are fast enough for an election.
//   - Leadership does not circle. n2 serves the majority that has agreed, and each other majority has a member in it.
//   - An idle cluster sends nothing for this. Only a call without an answer, or a refused pre-vote, leads to step 1.
//
// A member before kv 0.13.0 never agrees, and as the leader it ignores the offer.
type blockedLeader struct {
	cfg     *Config
	library *library
	info    *info

	offered atomic.Uint64 // the term whose leader this member offers to replace, 0 for none
}

// connectPatience returns how long a member tries to get an answer on a new connection. With TLS, that takes four round
// trips, and kv bears round trips of 600 ms with the default election timeout.
func connectPatience(cfg *Config) time.Duration { return 3 * cfg.ElectionTimeout }

// slowestAnswer returns how long an answer may take on an open connection.
func slowestAnswer(cfg *Config) time.Duration { return cfg.ElectionTimeout * 7 / 10 }

// run takes the steps 1 to 3 after each doubt that has lasted, until ctx ends.
func (b *blockedLeader) run(ctx context.Context) {
	for {
		select {
		case <-b.library.doubts.lasting:
			b.check(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// check tries the last leader that this member has known. It offers to lead for as long as that leader leaves a
// majority unserved.
func (b *blockedLeader) check(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(b.library.epoch.present(), cancel)() // before looking at the leader
	term, leader := b.info.Term(), b.info.server(string(b.library.epoch.lastLeader()))
	if leader.ID == "" || leader.ID == b.cfg.ID || b.cfg.Clock.Paused() {
		return
	}
	forwards, reads := b.ping(ctx, leader)
	if forwards && reads {
		return // most doubts end here, because the leader has only been busy
	}
	defer b.offered.Store(0)
	for {
		supporters := b.poll(ctx, leader, term)
		if b.canConnect(ctx, leader.ID) || ctx.Err() != nil {
			return
		}
		if !forwards { // another member may serve the clients that are waiting here
			b.library.epoch.breakCalls()
		}
		names := <-supporters
		if names == nil || !b.mayOffer(leader, term) {
			return
		}
		if b.offered.Swap(term) != term {
			b.cfg.Observer.Observe(OfferedToLead{Leader: leader.Name(), Term: term, Supporters: names})
		}
	}
}

// mayOffer reports whether this member could take over. failover.go replaces a leader that is silent.
func (b *blockedLeader) mayOffer(leader Server, term uint64) bool {
	return b.hears(leader, term) && b.canVote() && !b.cfg.Clock.Paused()
}

// hears reports whether this member follows the leader of a term, and has heard it within a heartbeat timeout.
func (b *blockedLeader) hears(leader Server, term uint64) bool {
	follows := b.info.Leader().ID == leader.ID && b.info.Term() == term
	return follows && time.Since(b.info.lastHeard()) < b.cfg.HeartbeatTimeout
}

// canVote reports whether this member is a voter whose disk is fast enough for an election.
func (b *blockedLeader) canVote() bool {
	isTooSlow := max(b.cfg.Stores.SlowSync(), b.cfg.Stores.Stalled()) > 2*b.cfg.ElectionTimeout
	return b.info.server(b.cfg.ID).Voter && b.library.diskError() == nil && !isTooSlow
}

// ping reports whether the leader answers on the connection for forwarded calls, and on that for reads. A firewall may
// block a new connection, while an older one goes on.
func (b *blockedLeader) ping(ctx context.Context, leader Server) (forwards, reads bool) {
	ctx, cancel := b.cfg.Clock.WithTimeout(ctx, slowestAnswer(b.cfg))
	defer cancel()
	var pings sync.WaitGroup
	t, id, address := b.library.transport, raft.ServerID(leader.ID), raft.ServerAddress(leader.Address)
	pings.Go(func() { forwards = t.PingConn(ctx, id, address) == nil })
	pings.Go(func() { reads = t.Ping(ctx, id, address) == nil })
	pings.Wait()
	return forwards, reads
}

// poll begins to ask the other voters whether this member should replace the leader. The channel gets the names of
// those that agree as soon as they are a majority together with this member, and otherwise nil.
func (b *blockedLeader) poll(ctx context.Context, leader Server, term uint64) <-chan []string {
	result := make(chan []string, 1)
	if !b.mayOffer(leader, term) {
		result <- nil
		return result
	}
	others := b.info.otherVoters()
	needed := quorum.Majority(len(others)+1) - 1
	others = slices.DeleteFunc(others, func(s Server) bool { return s.ID == leader.ID })
	ctx, cancel := context.WithCancel(ctx)
	go func() { // it ends with ctx at the latest
		supports := func(s Server) bool { return b.askToAgree(ctx, s, leader, term) && b.answersReliably(ctx, s) }
		var names []string
		for _, s := range acknowledged(ctx, cancel, b.library.tasks.spawn, others, needed, 0, supports) {
			names = append(names, s.Name())
		}
		if len(names) < needed {
			names = nil
		}
		slices.Sort(names)
		result <- names
	}()
	return result
}

// askToAgree reports whether another voter agrees that this member replaces the leader.
func (b *blockedLeader) askToAgree(ctx context.Context, voter, leader Server, term uint64) bool {
	req := &kvv1.ConfirmRequest{Term: term, Replace: leader.ID}
	timeout := 2 * connectPatience(b.cfg) // for this member's connection to the voter, and for the voter's attempts
	resp, err := b.library.transport.Poll(ctx, raft.ServerID(voter.ID), raft.ServerAddress(voter.Address), req, timeout)
	return err == nil && resp.GetAgrees() && resp.GetTerm() <= term
}

// answersReliably reports whether a voter answers each of several calls in time. A single call would soon pass on a
// link that loses half of its messages, and this member could not stay the leader over such a link.
func (b *blockedLeader) answersReliably(ctx context.Context, voter Server) bool {
	const count = 10
	ctx, cancel := b.cfg.Clock.WithTimeout(ctx, slowestAnswer(b.cfg))
	defer cancel()
	var calls errgroup.Group
	for range count {
		calls.Go(func() error {
			return b.library.transport.Ping(ctx, raft.ServerID(voter.ID), raft.ServerAddress(voter.Address))
		})
	}
	return calls.Wait() == nil
}

// agrees answers askToAgree: it reports whether a candidate would serve this member, while the leader does not.
func (b *blockedLeader) agrees(ctx context.Context, candidate string, req *kvv1.ConfirmRequest) bool {
	leader := b.info.server(req.GetReplace())
	if leader.ID == "" || !b.info.server(candidate).Voter {
		return false
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reachesCandidate := make(chan bool, 1)
	asking.Go(func() { reachesCandidate <- b.canConnect(ctx, candidate) })
	return !b.isServed(ctx, leader, req.GetTerm()) && <-reachesCandidate && b.canVote()
}

// isServed reports whether this member connects to the leader and gets a new message from it, within connectPatience.
func (b *blockedLeader) isServed(ctx context.Context, leader Server, term uint64) bool {
	ctx, cancel := b.cfg.Clock.WithTimeout(ctx, connectPatience(b.cfg))
	defer cancel()
	began := time.Now()
	if !b.canConnect(ctx, leader.ID) {
		return false
	}
	for !b.hears(leader, term) || b.info.lastHeard().Before(began) {
		if !wait.Sleep(ctx, checkEvery) {
			return false
		}
	}
	return true
}

// canConnect reports whether a member answers on a new connection within connectPatience. A refused connection is tried
// again, so that a short outage does not count.
func (b *blockedLeader) canConnect(ctx context.Context, id string) bool {
	ctx, cancel := b.cfg.Clock.WithTimeout(ctx, connectPatience(b.cfg))
	defer cancel()
	for {
		if _, err := b.library.transport.RoundTrip(ctx, raft.ServerID(id)); err == nil {
			return true
		}
		if !wait.Sleep(ctx, b.cfg.ElectionTimeout/10) {
			return false
		}
	}
}
