package consensus

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
)

// This file is the leader's part of blockedleader.go. The library's transfer would not do: it gives the successor one
// election timeout to catch up, which is less than a sync or two round trips may take.

// failedOffer is the last offer that this member has accepted without seeing a successor. Each attempt holds up the
// writes of the clients that do reach this leader, and may cost an election. So the attempts get further apart.
type failedOffer struct {
	by      string // the server ID
	pause   time.Duration
	retryAt time.Time
}

// next returns the failure that follows. Its pause is twice as long, unless the earlier failure is long past.
func (f failedOffer) next(by string, shortest time.Duration) failedOffer {
	pause := shortest
	if isRecent := time.Since(f.retryAt) < max(f.pause, firstPause); isRecent {
		pause = min(2*f.pause, longestPause)
	}
	return failedOffer{by, pause, time.Now().Add(pause)}
}

// acceptOffer hands leadership over if a voter offers to lead.
func (h *handover) acceptOffer(ctx context.Context, term uint64) {
	to := h.bestOffer()
	if to.ID == "" || time.Now().Before(h.failed.retryAt) || h.cfg.Clock.Paused() {
		return
	}
	// Without new entries, the successor can get the whole log. A refused write is repeated at the next leader.
	h.library.handingOver.Store(true)
	defer h.library.handingOver.Store(false)

	switch h.handOverWhenReady(ctx, term, to) {
	case succeeded:
		h.failed = failedOffer{}
		return
	case undecided:
		// A slow successor is still storing its term. A voter that got a further entry would refuse its vote.
		wait.Sleep(ctx, h.slowStep())
	}
	h.failed = h.failed.next(to.ID, 10*h.cfg.ElectionTimeout)
}

// slowStep returns the time for two of the slowest syncs and round trips that kv bears.
func (h *handover) slowStep() time.Duration { return 5 * h.cfg.ElectionTimeout }

// bestOffer returns the voter with the longest log among those that offer to lead, or the zero value for none. The
// voter whose offer has failed last comes after all others.
func (h *handover) bestOffer() (best Server) {
	var longest uint64
	for _, s := range h.info.otherVoters() {
		f, isLeaving := h.membership.Follower(s.ID), h.info.address(raft.ServerID(s.ID)) == ""
		if !f.OffersToLead || !f.Answers || isLeaving {
			continue
		}
		if best.ID == "" || best.ID == h.failed.by || (f.Match > longest && s.ID != h.failed.by) {
			best, longest = s, f.Match
		}
	}
	return best
}

// handOverWhenReady waits until a voter has the whole log, and then hands over. The log still grows by the entries that
// were proposed earlier.
//
// The firewall may also keep entries from reaching anybody. So if the voter stores nothing for a while, it is enough
// that no other follower has more entries, because then each of them can vote for it.
func (h *handover) handOverWhenReady(ctx context.Context, term uint64, to Server) handoverResult {
	var stored uint64
	for progressed := time.Now(); wait.Sleep(ctx, checkEvery); {
		f := h.membership.Follower(to.ID)
		if f.Match > stored {
			stored, progressed = f.Match, time.Now()
		}
		isAhead := func(s Server) bool { return h.membership.Follower(s.ID).Match > stored }
		isStuck := time.Since(progressed) > h.slowStep()
		last, err := h.cfg.Stores.Log.LastIndex()
		switch {
		case err != nil, !f.OffersToLead, isStuck && slices.ContainsFunc(h.info.otherVoters(), isAhead):
			return notAsked
		case stored < last && !isStuck:
			continue
		}
		result := h.handOver(term, to, last, HandedOver{Cause: kvv1.Event_CAUSE_BLOCKED_LEADER})
		if result != notAsked || isStuck {
			return result
		}
	}
	return notAsked
}
