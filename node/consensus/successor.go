package consensus

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"kv/proto/kverr"
)

// Resign transfers leadership if this member leads and is not the only voter. It tries once in a term, and logs a
// failure: the others may be stopping, too.
func (c *Consensus) Resign(ctx context.Context) {
	term := c.info.Term()
	if !c.info.IsLeader() || len(c.info.otherVoters()) == 0 || c.resigned.Swap(term) == term {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*c.cfg.ElectionTimeout)
	defer cancel()
	if err := c.Transfer(ctx, ""); err != nil {
		c.cfg.Logger.Info("cannot transfer leadership before stopping", "why", err)
	}
}

// successor returns the voter with the longest log among those that answer now, or among all if none does. The library
// looks only at the logs, and in an idle cluster a dead member's is as long as any.
func (c *Consensus) successor(ctx context.Context) Server {
	voters, match := c.info.otherVoters(), make(map[string]uint64)
	if len(voters) == 0 {
		return Server{}
	}
	for _, s := range voters {
		match[s.ID] = c.membership.Follower(s.ID).Match
	}
	slices.SortStableFunc(voters, func(a, b Server) int { return cmp.Compare(match[b.ID], match[a.ID]) })
	if len(voters) == 1 || c.cfg.Clock.Paused() { // no choice, or no answers
		return voters[0]
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.ElectionTimeout/2)
	defer cancel()
	answers := make([]chan error, len(voters))
	for i, s := range voters {
		answers[i] = make(chan error, 1)
		go func() {
			_, err := c.library.transport.Confirm(ctx, raft.ServerID(s.ID), raft.ServerAddress(s.Address), c.info.Term())
			answers[i] <- err
		}()
	}
	for i, s := range voters {
		if <-answers[i] == nil {
			return s
		}
	}
	return voters[0]
}

// askForTransfer asks the library for a transfer, and returns its error. The library waits for the disk before it
// begins. If this member hands over meanwhile (handover.go), askForTransfer returns the successor at once.
func (c *Consensus) askForTransfer(target Server) (overtaken *succession, err error) {
	answer, i := make(chan error, 1), c.library.instance.Load()
	go func() { // it ends with the library at the latest
		answer <- c.library.ask(func(r *raft.Raft) raft.Future {
			return r.LeadershipTransferToServer(raft.ServerID(target.ID), raft.ServerAddress(target.Address))
		})
	}()
	for {
		_, changed := c.info.Changes()
		if s := c.library.succeeded(); s != nil {
			return s, nil
		}
		select {
		case err := <-answer:
			return nil, err
		case <-i.failed: // the library would answer only when it is closed, and a node that stops waits here first
			return nil, *i.failure.Load()
		case <-changed:
		}
	}
}

// checkOwnVote returns an error if a successor would need this member's vote, and this member's disk is too slow to
// give it in time. The cluster would then be without a leader for long; see slowleader.go.
func (c *Consensus) checkOwnVote(ctx context.Context) error {
	others, limit := c.info.otherVoters(), c.cfg.ElectionTimeout/2 // a vote takes two syncs
	needed := c.membership.answering(others) <= (len(others)+1)/2
	if !needed || c.cfg.Stores.SlowSync() < limit || c.cfg.Clock.Paused() {
		return nil
	}
	began := time.Now() // the disk may have recovered since its last sync
	_, err := c.membership.storing(ctx, []Server{c.info.server(c.cfg.ID)}, 1)
	if err == nil && time.Since(began) >= limit {
		return kverr.ErrInvalid.Withf("cannot transfer leadership: the election would need the vote of %q, "+
			"whose disk is too slow to vote in time", Name(c.cfg.ID))
	}
	return err
}

// checkRepeatedTransfer returns an error if a transfer has failed in this term, and the target stores no new entry.
//
// A transfer leaves a request in a channel of the goroutine that replicates to the target. While that goroutine waits
// for the target, the request stays there, and a second transfer blocks on the full channel. If the term ends then,
// nobody empties the channel: two goroutines of the library wait forever, and it rejects all entries.
func (c *Consensus) checkRepeatedTransfer(ctx context.Context, target Server) error {
	term := c.info.Term()
	if c.transferred.Swap(term) != term {
		return nil
	}
	storing, err := c.membership.storing(ctx, []Server{target}, 1)
	if err == nil && storing == 0 {
		return kverr.ErrNodeUnreachable.Withf("member %q stores no log entries", target.Name())
	}
	return err
}
