package consensus

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/quorum"
)

const (
	// lateAnswers is how long an answer is awaited that does not matter any more. Most come within
	// microseconds, and canceling a call costs more than the call.
	lateAnswers = 5 * time.Millisecond
	// askAllEvery is the time after which a round asks all voters, to find the quickest ones again.
	askAllEvery = time.Second
)

// quickest is the voters that made the majority in an earlier round. Later rounds ask the others only if one of these
// refuses or is late, which saves half of the messages. While the clock is paused, each round asks all voters, so that
// the messages that a playground holds do not depend on real time.
//
// It decides only who is asked when. Each round counts its own answers, from a majority of the present voters, and any
// majority proves the same. So neither an outdated choice nor the clock can make a read stale.
type quickest struct {
	voters   []Server
	patience time.Duration // how long a round waits for them alone
	until    time.Time
}

// first returns the voters with the quickest ones at the front.
func (q *quickest) first(voters []Server) []Server {
	ordered := make([]Server, 0, len(voters))
	for _, quick := range []bool{true, false} {
		for _, s := range voters {
			if slices.Contains(q.voters, s) == quick {
				ordered = append(ordered, s)
			}
		}
	}
	return ordered
}

// quorumInTerm reports whether a majority of the voters are in a term.
func (r *reads) quorumInTerm(ctx context.Context, term uint64) bool {
	others, self := r.info.otherVoters(), 0
	if r.info.server(r.cfg.ID).Voter {
		self = 1
	}
	needed := quorum.Majority(len(others)+self) - self
	began, patience := time.Now(), time.Duration(0)
	if q := r.quickest.Load(); q != nil && began.Before(q.until) && !r.cfg.Clock.Paused() {
		others, patience = q.first(others), q.patience
	}
	ctx, cancel := r.cfg.Clock.WithTimeout(ctx, r.cfg.ElectionTimeout)
	acks := acknowledged(ctx, cancel, r.tasks.spawn, others, needed, patience, func(s Server) bool {
		resp, err := r.library.transport.Confirm(ctx, raft.ServerID(s.ID), raft.ServerAddress(s.Address), term)
		return err == nil && resp.GetTerm() == term
	})
	if len(acks) < needed {
		r.quickest.Store(nil)
		return false
	}
	replaced := slices.ContainsFunc(others[:needed], func(s Server) bool { return !slices.Contains(acks, s) })
	if took := time.Since(began); took >= patience || replaced {
		patience = min(2*took+time.Millisecond, r.cfg.ElectionTimeout/4)
		r.quickest.Store(&quickest{acks, patience, began.Add(askAllEvery)})
	}
	return true
}

// acknowledged asks each voter at most once, until needed of them acknowledge, and returns those that did. It asks the
// first needed voters at once, and the others after a refusal or after patience. It returns as soon as the result is
// certain, at the latest when ctx ends, and then cancels ctx. ask must return when ctx ends.
func acknowledged(
	ctx context.Context, cancel context.CancelFunc, spawn func(func(context.Context)),
	voters []Server, needed int, patience time.Duration, ask func(Server) bool,
) (acks []Server) {
	type answer struct {
		from Server
		ack  bool
	}
	answers, asked, answered := make(chan answer, len(voters)), 0, 0
	askUpTo := func(n int) {
		for ; asked < n; asked++ {
			s := voters[asked]
			spawn(func(context.Context) { answers <- answer{s, ask(s)} })
		}
	}
	var late <-chan time.Time
	if patience > 0 && needed < len(voters) {
		askUpTo(needed)
		timer := time.NewTimer(patience)
		defer timer.Stop()
		late = timer.C
	} else {
		askUpTo(len(voters))
	}
	for len(acks) < needed && needed-len(acks) <= len(voters)-answered {
		select {
		case a := <-answers:
			answered++
			if a.ack {
				acks = append(acks, a.from)
			} else {
				askUpTo(len(voters))
			}
		case <-late:
			askUpTo(len(voters))
		case <-ctx.Done(): // also if spawn starts nothing any more
			return nil
		}
	}
	if answered < asked {
		time.AfterFunc(lateAnswers, cancel)
	} else {
		cancel()
	}
	return acks
}
