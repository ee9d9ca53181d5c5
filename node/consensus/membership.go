package consensus

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	"kv/internal/quorum"
	"kv/internal/wait"
	"kv/node/clock"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Server is a member in the Raft configuration.
type Server struct {
	ID      string // see ServerID
	Address string // HOST:PORT where other members reach it
	Voter   bool   // false for a learner
}

// Name returns the member's name.
func (s Server) Name() string { return Name(s.ID) }

func serversOf(c raft.Configuration) []Server {
	servers := make([]Server, len(c.Servers))
	for i, s := range c.Servers {
		servers[i] = Server{ID: string(s.ID), Address: string(s.Address), Voter: s.Suffrage == raft.Voter}
	}
	return servers
}

// membership is what a leader knows of the other members, and how it changes the
// configuration.
type membership struct {
	cfg     *Config
	tasks   *tasks
	library *library
	info    *info

	learners learners
	lags     lags
}

// Follower is what the leader knows of another member.
type Follower struct {
	// Contact is when it last answered; zero for never in this term.
	Contact time.Time
	// Answers is set if that was within an election timeout.
	Answers bool
	// Match is the last index up to which it has confirmed to have the leader's log, Applied
	// the last one that it has applied.
	Match, Applied uint64
	// MaxVersion is the highest cluster version that it supported when it last answered.
	MaxVersion uint32
	// Stalled is set if it answers, but has stored none of the entries that it lacks for 2 s.
	Stalled bool
	// SlowRoundTrip is the round trip of its last heartbeats if they were slow, and otherwise 0.
	SlowRoundTrip time.Duration
	// Awaited is set if it has not answered in this term, but has had less than an election timeout to do so.
	Awaited bool
	// OffersToLead is set if its last answer had that offer; see blockedleader.go.
	OffersToLead bool
}

// Follower returns what this member, as the leader, knows of another.
func (m *membership) Follower(id string) Follower {
	term := m.info.Term()
	p := m.library.replicator.Progress(raft.ServerID(id), term)
	answers := time.Since(p.Contact) <= m.cfg.ElectionTimeout
	f := Follower{Contact: p.Contact, Answers: answers, Match: p.Match, Applied: p.Applied, MaxVersion: p.MaxVersion}
	f.Stalled, f.SlowRoundTrip = m.lags.stalled(id, term, f), p.SlowRoundTrip
	f.OffersToLead = p.OffersToLead
	f.Awaited = p.Contact.IsZero() && (p.Tried.IsZero() || time.Since(p.Tried) <= m.cfg.ElectionTimeout)
	return f
}

// SetServer sets the address of a server in the configuration. A new server is added as a learner, a
// voter keeps its vote. A server that had the address before gets its ID for an address until the next
// SetServer for it: the library allows neither an empty address nor one twice.
func (m *membership) SetServer(id, address string) error {
	for _, s := range m.info.Servers() {
		if s.Address == address && s.ID != id {
			if err := m.SetServer(s.ID, s.ID); err != nil {
				return err
			}
		}
	}
	if s := m.info.server(id); s.ID == id && s.Address == address {
		return nil
	}
	return m.library.replicator.Move(raft.ServerID(id), raft.ServerAddress(address), func() error {
		add := (*raft.Raft).AddNonvoter
		if m.info.server(id).Voter {
			add = (*raft.Raft).AddVoter
		}
		return m.change(func(r *raft.Raft) raft.Future {
			return add(r, raft.ServerID(id), raft.ServerAddress(address), 0, m.cfg.ElectionTimeout)
		})
	})
}

func (m *membership) change(request func(*raft.Raft) raft.Future) error {
	defer m.library.changed.notify()
	return m.info.translate(m.library.ask(request))
}

// awaitAnswer reports whether a member answers. It waits up to an election timeout, since a new leader has had no
// contact yet.
func (m *membership) awaitAnswer(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, m.cfg.ElectionTimeout)
	defer cancel()
	return m.info.Await(ctx, func() bool { return m.Follower(id).Answers }) == nil || m.Follower(id).Answers
}

// watchPeers reports which members answer this one and which are stalled, for as long as it leads. It must not
// wait for anything else, or members would seem to be lost.
func (m *membership) watchPeers(ctx context.Context) {
	defer m.lags.forget()
	usual, lagging := m.cfg.HeartbeatTimeout/4, laggards{}
	for h, every := newPeerHealth(), usual; wait.Sleep(ctx, clock.UntilBeat(every)); {
		every = usual
		if !m.info.IsLeader() { // ctx ends only when the library has stored the next term, which a slow disk delays
			continue
		}
		// A playground that holds entries pauses the clock, but lets heartbeats pass. So followers can stall then, too.
		before := lagging
		lagging = m.sampleLags()
		if lagging != before {
			m.library.changed.notify()
		}
		if m.cfg.Clock.Paused() { // no messages arrive
			clear(h.since)
			continue
		}
		if seen := m.checkPeers(h); seen.Voters-seen.Lost < quorum.Majority(seen.Voters) {
			every = usual / 10 // writes resume with the next answer, and until this check the cluster is said to have no leader
		}
	}
}

func (m *membership) checkPeers(h *peerHealth) QuorumSeen {
	seen := QuorumSeen{Term: m.info.Term()}
	changed := false
	for _, s := range m.info.Servers() {
		answers := s.ID == m.cfg.ID || m.Follower(s.ID).Answers
		wasLost, answered := h.lost[s.ID], h.answered[s.ID]
		lost := h.isLost(s.ID, answers, time.Now(), m.cfg.ElectionTimeout)
		if lost != wasLost {
			m.cfg.Observer.Observe(PeerLost{Peer: s.Name(), Regained: !lost, Silence: m.cfg.ElectionTimeout, Term: seen.Term})
		}
		changed = changed || lost != wasLost || answers != answered
		h.lost[s.ID], h.answered[s.ID] = lost, answers
		if s.Voter {
			seen.Voters++
			if answers {
				seen.Answering++
			}
			if lost {
				seen.Lost++
			}
		}
	}
	m.cfg.Observer.Observe(seen)
	if changed {
		m.library.changed.notify()
	}
	return seen
}

// peerHealth is which members answer the leader, by server ID.
type peerHealth struct {
	// since is when the leader began to expect answers: a new member had no time to answer.
	since          map[string]time.Time
	answered, lost map[string]bool
}

func newPeerHealth() *peerHealth {
	return &peerHealth{since: make(map[string]time.Time), answered: make(map[string]bool), lost: make(map[string]bool)}
}

// isLost reports whether a member has had a timeout's time to answer and did not. A lost one
// stays lost until it answers.
func (h *peerHealth) isLost(id string, answers bool, now time.Time, timeout time.Duration) bool {
	if h.since[id].IsZero() {
		h.since[id] = now
	}
	return !answers && (h.lost[id] || now.Sub(h.since[id]) > timeout)
}

// AskToRegister sends a member this one's row in the member table; see Config.Join.
func (m *membership) AskToRegister(ctx context.Context, s Server, req *kvv1.JoinRequest) error {
	_, err := m.library.transport.Join(ctx, raft.ServerID(s.ID), raft.ServerAddress(s.Address), req)
	return err
}

// NotifyRemoved notifies a member that the cluster has removed it, which the library does not do. It
// does not wait for the answer.
func (m *membership) NotifyRemoved(s Server) {
	name, incarnation, _ := strings.Cut(s.ID, "@")
	m.tasks.spawn(func(ctx context.Context) {
		ctx, cancel := m.cfg.Clock.WithTimeout(ctx, 3*m.cfg.ElectionTimeout) // the call opens a connection first
		defer cancel()
		req := &kvv1.RemovedRequest{Name: name, Incarnation: incarnation}
		if _, err := m.library.transport.Removed(ctx, raft.ServerID(s.ID), raft.ServerAddress(s.Address), req); err != nil {
			m.cfg.Logger.Info("cannot notify a removed member", "member", name, "error", err)
		}
	})
}

// CompareLogs exchanges summaries of the logs with whichever node runs at the address of a member or a former member.
// Errors: those of transport.CompareLogs.
func (m *membership) CompareLogs(
	ctx context.Context, s Server, own *kvv1.LogSummary,
) (*kvv1.CompareLogsResponse, error) {
	return m.library.transport.CompareLogs(ctx, raft.ServerID(s.ID), s.Address, own)
}

// Conn returns the connection to a member for the services of Config.Transport.Register. The
// caller must not keep it.
func (m *membership) Conn(s Server) grpc.ClientConnInterface {
	return m.library.transport.Conn(raft.ServerID(s.ID), raft.ServerAddress(s.Address))
}

// Transfer transfers leadership to the voter called name, or to the successor
// if name is "", and returns once another member leads. Errors: ErrNotLeader, ErrNoLeader,
// ErrInvalid if there is no other voter or the election would need this member's slow disk,
// ErrMemberNotFound, ErrNotVoter, ErrNodeUnreachable, ErrTransferring if it failed, and those of ctx.
//
// The outcome of ErrNodeUnreachable is unknown if that voter may have got the request, in this call or an earlier one.
// ErrTransferring is always "not done", because clients repeat only such a transfer.
func (c *Consensus) Transfer(ctx context.Context, name string) error {
	term := c.info.Term()
	err := c.transfer(ctx, name)
	asked := Name(string(c.library.replicator.AskedToCampaign(term)))
	if errors.Is(err, kverr.ErrNodeUnreachable) && asked != "" && (name == asked || name == "") {
		late := kverr.ErrNodeUnreachable.Withf("member %q has not taken over in time, but may still do so", asked)
		return late.WithOutcome(kverr.Unknown)
	}
	return err
}

func (c *Consensus) transfer(ctx context.Context, name string) error {
	self := Name(c.cfg.ID)
	var target Server
	for _, s := range c.info.Servers() {
		if s.Name() == name {
			target = s
		}
	}
	switch {
	case !c.info.IsLeader():
		return c.info.NotLeader()
	case name == self:
		return nil
	case len(c.info.otherVoters()) == 0:
		return kverr.ErrInvalid.Withf("cannot transfer leadership: %q is the only voter", self)
	case name != "" && target.ID == "":
		return kverr.ErrMemberNotFound.Withf("member %q does not exist", name)
	case name != "" && !target.Voter:
		return kverr.ErrNotVoter.Withf("member %q is a learner and cannot lead", name)
	}
	if name == "" {
		target = c.successor(ctx)
	} else if !c.membership.awaitAnswer(ctx, target.ID) { // a transfer would stop all writes in vain
		return kverr.ErrNodeUnreachable.Withf("member %q cannot be reached", name)
	}
	if err := c.checkOwnVote(ctx); err != nil {
		return err
	}
	if err := c.checkRepeatedTransfer(ctx, target); err != nil {
		return err
	}
	overtaken, failure := c.askForTransfer(target)
	if overtaken != nil && name != "" && overtaken.leader.ID != target.ID { // the new leader has to make this transfer
		return c.info.NotLeader()
	}
	// The library gives up after an election timeout. If this member has stepped down by then, the election has begun
	// all the same: a member with a slow disk takes longer to store the new term.
	if failure != nil && c.info.IsLeader() {
		c.cfg.Logger.Debug("leadership transfer failed", "to", target.Name(), "error", failure)
		c.tasks.spawn(func(ctx context.Context) { _ = c.commitMarker(ctx) }) // the library may reject entries for good
		if name != "" && !c.membership.Follower(target.ID).Answers {
			return kverr.ErrNodeUnreachable.Withf("member %q cannot be reached", name)
		}
		return kverr.ErrTransferring.Withf("the transfer failed, and %q is still the leader", self)
	}
	var leader Server
	err := c.info.Await(ctx, func() bool { leader = c.info.Leader(); return leader.ID != "" })
	if err == nil && leader.ID == c.cfg.ID { // the other lost its election, and this member won the next
		return kverr.ErrTransferring.Withf("the transfer failed, and %q was elected again", self)
	}
	if err == nil && failure != nil && name != "" && leader.ID != target.ID {
		return kverr.ErrTransferring.Withf("the transfer failed, and %q was elected", leader.Name())
	}
	return err
}
