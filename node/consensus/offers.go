package consensus

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
)

// This file is the leader's part of blockedleader.go. The library's transfer would not do: it gives the successor one
// election timeout to catch up, which is less than a sync or two round trips may take.

// attemptPause spaces the attempts to accept an offer while they fail. Each attempt holds up the writes of the clients
// that do reach this leader, and may cost an election.
type attemptPause struct {
	length time.Duration // of the last pause, 0 after a success
	until  time.Time
}

// begin begins a pause. It is twice as long as the last one, unless that one ended long ago.
func (p *attemptPause) begin(shortest time.Duration) {
	if time.Since(p.until) > p.length+time.Minute {
		p.length = 0
	}
	p.length = min(max(2*p.length, shortest), longestPause)
	p.until = time.Now().Add(p.length)
}

// acceptOffer hands leadership over if a voter offers to lead.
func (h *handover) acceptOffer(ctx context.Context, term uint64) {
	to := h.bestOffer()
	if to.ID == "" || time.Now().Before(h.afterFailure.until) || h.cfg.Clock.Paused() {
		return
	}
	if !h.isReady(ctx, term, to) || !h.membership.Follower(to.ID).OffersToLead {
		return
	}

	// Without new entries, the successor can get the whole log. A refused write is repeated at the next leader.
	h.library.handingOver.Store(true)
	defer h.library.handingOver.Store(false)
	event := HandedOver{Cause: kvv1.Event_CAUSE_BLOCKED_LEADER}
	last, isCaughtUp := h.awaitLog(ctx, to)
	if isCaughtUp && !h.handOver(term, to, last, event) {
		return // an entry was already on its way into the log, so the next sample tries again
	}
	if h.library.succeeded() != nil || h.info.Leader().ID == to.ID {
		h.afterFailure = attemptPause{}
		return
	}
	// With slow disks, the successor is still storing its term. A voter that got a further entry would refuse its vote.
	if h.library.replicator.AskedToCampaign(term) == raft.ServerID(to.ID) {
		wait.Sleep(ctx, h.slowStep())
	}
	h.afterFailure.begin(10 * h.cfg.ElectionTimeout)
}

// slowStep returns the time for two of the slowest syncs and round trips that kv bears.
func (h *handover) slowStep() time.Duration { return 5 * h.cfg.ElectionTimeout }

// bestOffer returns the voter with the longest log among those that offer to lead, or the zero value for none.
func (h *handover) bestOffer() (best Server) {
	var longest uint64
	for _, s := range h.info.otherVoters() {
		f, isLeaving := h.membership.Follower(s.ID), h.info.address(raft.ServerID(s.ID)) == ""
		if f.OffersToLead && f.Answers && !isLeaving && f.Match > longest {
			best, longest = s, f.Match
		}
	}
	return best
}

// isReady reports whether a voter keeps up with the log, before any write is refused for its sake. It also opens the
// connection for the request to campaign, which would otherwise time out on a slow link.
func (h *handover) isReady(ctx context.Context, term uint64, to Server) bool {
	call, cancel := h.cfg.Clock.WithTimeout(ctx, connectPatience(h.cfg))
	defer cancel()
	if _, err := h.confirm(call, to, &kvv1.ConfirmRequest{Term: term}); err != nil {
		return false
	}
	_, isCaughtUp := h.awaitLog(ctx, to)
	return isCaughtUp
}

// awaitLog returns the last index of the log, and whether a voter has stored that entry in time.
func (h *handover) awaitLog(ctx context.Context, s Server) (last uint64, isStored bool) {
	ctx, cancel := context.WithTimeout(ctx, h.slowStep())
	defer cancel()
	last, err := h.cfg.Stores.Log.LastIndex()
	if err != nil {
		return 0, false
	}
	for h.membership.Follower(s.ID).Match < last {
		if !wait.Sleep(ctx, h.cfg.ElectionTimeout/500) {
			return last, false
		}
	}
	return last, true
}
