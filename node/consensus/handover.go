package consensus

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
	"kv/node/clock"
	kvv1 "kv/proto/kv/v1"
)

// handover hands leadership over when slowleader.go says that the leader's disk is too slow, or when a voter offers to
// lead (offers.go).
//
// It does not use the library's transfer. That begins on the library's main goroutine, which waits for the slow disk,
// and may append several more entries first. For the same reason the library learns of the new leader only after
// several syncs. Until then this member acts as a follower of its successor; see library.succeeded.
type handover struct {
	cfg         *Config
	library     *library
	info        *info
	membership  *membership
	transferred *atomic.Uint64 // see Consensus

	// The handovers that this member has made lately. Only run uses these, and two runs never overlap.
	count     int
	last      time.Time
	lastTerm  uint64
	lastEpoch context.Context // ends when another member leads

	failed failedOffer // only run uses it, too
}

// succession is the leader that has taken over from this member, and its term.
type succession struct {
	leader Server
	term   uint64
}

// run watches the syncs and the offers of one term, until ctx ends. It only samples what the log and replication record
// anyway, so a write does no work for it.
func (h *handover) run(ctx context.Context) {
	term := h.info.Term()
	var races []race
	for wait.Sleep(ctx, h.untilSample()) {
		h.acceptOffer(ctx, term)
		r, slow := h.sample(term)
		if !slow {
			continue
		}
		races = withRace(races, r)
		s := h.situation(term, races)
		if s.successor() == "" {
			continue
		}
		s.silent, s.unreached = h.poll(ctx, term, s.quickVoters())
		event := HandedOver{Cause: kvv1.Event_CAUSE_SLOW_DISK, Syncs: len(races), Limit: slowSync}
		if id := s.successor(); id != "" && h.handOver(term, h.info.server(id), r.last, event) != notAsked {
			races = nil // if this member still leads, it tries again after as many slow syncs
		}
	}
}

// untilSample returns how long to sleep, so that no slow sync ends unseen.
func (h *handover) untilSample() time.Duration {
	usual := clock.UntilBeat(slowSync / 4)
	if took := h.cfg.Stores.Log.Stalled(); took > 0 && took < slowSync {
		return min(usual, slowSync-took+time.Millisecond)
	}
	return usual
}

// sample returns the sync of the log that is under way, if it is slow.
func (h *handover) sample(term uint64) (r race, slow bool) {
	log := h.cfg.Stores.Log
	last, err := log.LastIndex()
	r = race{first: log.DurableIndex(last) + 1, last: last, took: log.Stalled()}
	if err != nil || r.first > r.last || r.took <= slowSync || h.cfg.Clock.Paused() {
		return race{}, false
	}
	began := time.Now().Add(-r.took)
	r.stored = make(map[string]time.Duration)
	for _, s := range h.info.otherVoters() {
		if p := h.library.replicator.Progress(raft.ServerID(s.ID), term); p.Match >= r.last {
			r.stored[s.ID] = max(0, p.Stored.Sub(began))
		}
	}
	return r, log.DurableIndex(last) < r.first // otherwise the sync has ended meanwhile
}

// situation returns what this member knows without asking the others.
func (h *handover) situation(term uint64, races []race) situation {
	s := situation{
		races: races, silent: make(map[string]bool),
		electionTimeout: h.cfg.ElectionTimeout, predecessor: string(h.library.epoch.previousLeader()),
	}
	for _, voter := range h.info.otherVoters() {
		s.voters = append(s.voters, voter.ID)
		leaving := h.info.address(raft.ServerID(voter.ID)) == ""
		s.silent[voter.ID] = leaving || !h.membership.Follower(voter.ID).Answers
	}
	if h.count > 0 && h.lastTerm != term { // an attempt in this term has changed nothing
		s.handovers, s.sinceHandover = h.count, time.Since(h.last)
		othersHaveLed := h.lastEpoch.Err() != nil
		s.cameBack = !othersHaveLed || h.library.polled.Load()+1 == term
	}
	return s
}

// poll asks some voters whether they reach each other. The results are those of situation. A voter that is not asked
// counts as silent.
func (h *handover) poll(
	ctx context.Context, term uint64, ids []string,
) (silent map[string]bool, unreached map[string][]string) {
	ctx, cancel := context.WithTimeout(ctx, h.cfg.ElectionTimeout)
	defer cancel()
	silent, unreached = make(map[string]bool), make(map[string][]string)
	for _, s := range h.info.otherVoters() {
		silent[s.ID] = true
	}
	var (
		mu     sync.Mutex
		asking sync.WaitGroup
	)
	for _, id := range ids {
		asking.Go(func() {
			resp, err := h.confirm(ctx, h.info.server(id), &kvv1.ConfirmRequest{Term: term, Reach: ids})
			mu.Lock()
			defer mu.Unlock()
			silent[id], unreached[id] = err != nil || resp.GetTerm() != term, resp.GetUnreached()
		})
	}
	asking.Wait()
	return silent, unreached
}

// confirm sends a request on a stream of its own, which ends with ctx.
func (h *handover) confirm(ctx context.Context, to Server, req *kvv1.ConfirmRequest) (*kvv1.ConfirmResponse, error) {
	stream, err := kvv1.NewRaftClient(h.membership.Conn(to)).Confirm(ctx)
	if err != nil {
		return nil, err
	}
	if err := stream.Send(req); err != nil {
		return nil, err
	}
	return stream.Recv()
}

// unreached answers poll: it returns those of some members whose vote would not reach this member in time.
func (i *info) unreached(ctx context.Context, ids []string) (unreached []string) {
	if len(ids) == 0 {
		return nil
	}
	i.library.polled.Store(i.Term())
	var (
		mu     sync.Mutex
		asking sync.WaitGroup
	)
	for _, s := range i.otherVoters() {
		if !slices.Contains(ids, s.ID) {
			continue
		}
		asking.Go(func() {
			if !i.answersInTime(ctx, s) {
				mu.Lock()
				defer mu.Unlock()
				unreached = append(unreached, s.ID)
			}
		})
	}
	asking.Wait()
	return unreached
}

// answersInTime reports whether a member answers several calls in a row, each in time for a vote. A single call would
// not do: the leader polls again and again, so one would soon pass on a link that loses half of its messages. A member
// that is far away gets fewer calls, because the leader needs the result before its sync ends.
func (i *info) answersInTime(ctx context.Context, s Server) bool {
	const calls = 10
	began, limit := time.Now(), voteInTime(i.cfg.ElectionTimeout)
	for n := 0; n < calls && time.Since(began) < limit/3; n++ {
		call, cancel := context.WithTimeout(ctx, limit)
		_, err := i.library.transport.Confirm(call, raft.ServerID(s.ID), raft.ServerAddress(s.Address), i.Term())
		cancel()
		if err != nil {
			return false
		}
	}
	return true
}

// handoverResult says how far a handover has come.
type handoverResult int

const (
	// notAsked: the log has grown, or this member no longer leads.
	notAsked handoverResult = iota
	// undecided: the voter may have got the request, but has not won an election so far.
	undecided
	succeeded
)

// handOver asks a voter to start an election, unless the log has grown beyond an index, and waits for the result. event
// has the cause.
func (h *handover) handOver(term uint64, to Server, end uint64, event HandedOver) handoverResult {
	// The successor has the whole log. A voter that got a further entry would refuse its vote.
	defer h.library.replicator.Withhold(term)()
	last, err := h.cfg.Stores.Log.LastIndex()
	if err != nil || last != end || h.info.Term() != term || !h.info.IsLeader() {
		return notAsked
	}
	h.note(term)
	event.Peer, event.Term = to.Name(), term
	h.cfg.Observer.Observe(event)
	if err := h.library.replicator.AskToCampaign(raft.ServerID(to.ID), raft.ServerAddress(to.Address)); err != nil {
		h.cfg.Logger.Warn("cannot hand over leadership", "to", to.Name(), "error", err)
		return undecided
	}
	if !h.awaitElection(term, to) {
		return undecided
	}
	h.library.follow(&succession{to, term + 1})
	return succeeded
}

// note records a handover.
func (h *handover) note(term uint64) {
	h.transferred.Store(term)
	if time.Since(h.last) > 2*longestPause {
		h.count = 0
	}
	if h.count == 0 || h.lastTerm != term {
		h.count++
	}
	h.last, h.lastTerm, h.lastEpoch = time.Now(), term, h.library.epoch.present()
}

// awaitElection reports whether a member has won the election of the next term. It waits as long as that can last.
func (h *handover) awaitElection(term uint64, s Server) bool {
	// The wait outlasts the leadership: a library that has stepped down still has to store the term and its vote.
	ctx, cancel := context.WithTimeout(h.library.tasks.ctx, 2*h.cfg.ElectionTimeout)
	defer cancel()
	for wait.Sleep(ctx, checkEvery) {
		resp, err := h.library.transport.Confirm(ctx, raft.ServerID(s.ID), raft.ServerAddress(s.Address), term)
		if err == nil && resp.GetTerm() > term && resp.GetHasLeader() {
			return resp.GetTerm() == term+1 && resp.GetSilenceNs() == 0 // a follower reports some silence
		}
	}
	return false
}

// follow has this member act as a follower of its successor, unless the library knows better already.
func (l *library) follow(s *succession) {
	l.successor.Store(s)
	l.changed.notify()
}

// succeeded returns the leader to which this member has handed over, for as long as the library has not caught up with
// that; otherwise nil. Meanwhile this member passes writes and reads on to that leader, and proposes nothing. No rule
// of Raft depends on it: like any follower, the member may name a leader that has been replaced since.
func (l *library) succeeded() *succession {
	s := l.successor.Load()
	if s == nil {
		return nil
	}
	r := l.raft()
	_, leader := r.LeaderWithID()
	term := r.CurrentTerm()
	if term > s.term || (term == s.term && leader != "") || r.State() == raft.Candidate {
		l.successor.CompareAndSwap(s, nil)
		return nil
	}
	return s
}

// refusedEntry is the answer to an entry that is proposed during or after a handover.
type refusedEntry struct{ err error }

func (r refusedEntry) Error() error { return r.err }
func (refusedEntry) Index() uint64  { return 0 }
func (refusedEntry) Response() any  { return nil }
