package diag

import (
	"slices"
	"sync"
	"time"

	"kv/internal/quorum"
	"kv/node/consensus"
	kvv1 "kv/proto/kv/v1"
)

// Recorder turns what happens in consensus into events with their causes. It implements
// consensus.Observer for one run of a member.
//
// Raft reports that a member changes its role, never why. But a role changes only by a
// timeout, by a message, or because the disk fails, and the observer learns of messages
// before Raft does.
type Recorder struct {
	Trace
	events *Events
	self   string
	// timeout is how long a leader stays without contact with a majority.
	timeout time.Duration

	mu         sync.Mutex
	role       kvv1.Role                // guarded by mu
	term       uint64                   // guarded by mu; in which the member leads or is a candidate
	leader     string                   // guarded by mu; the last one known, maybe the member itself
	leaderTerm uint64                   // guarded by mu; the term of leader
	highest    consensus.HigherTerm     // guarded by mu
	forced     consensus.ElectionForced // guarded by mu; the election that is about to start
	forcedAt   time.Time                // guarded by mu; when the member decided on that election
	requested  map[bool]time.Time       // guarded by mu; when votes, or pre-votes (true), were requested in term
	votes      []string                 // guarded by mu; received in term
	quorumLost bool                     // guarded by mu
	leaders    uint64                   // guarded by mu; see LeaderChanges
}

var _ consensus.Observer = (*Recorder)(nil)

// NewRecorder returns a Recorder for the member self that adds to events. A leader steps down
// after timeout without a majority.
func NewRecorder(events *Events, self string, timeout time.Duration) *Recorder {
	return &Recorder{events: events, self: self, timeout: timeout, role: kvv1.Role_ROLE_FOLLOWER, requested: make(map[bool]time.Time)}
}

// LeaderChanges returns how often the member has learned of a leader: itself, another one, or the same again after
// a time without any.
func (r *Recorder) LeaderChanges() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.leaders
}

// Observe implements consensus.Observer.
func (r *Recorder) Observe(event consensus.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch e := event.(type) {
	case consensus.RoleChanged:
		r.roleChanged(e)
	case consensus.LeaderChanged:
		r.leaderChanged(e)
	case consensus.ElectionForced:
		r.forced, r.forcedAt = e, time.Now()
	case consensus.ElectionNotStarted:
		r.forced = consensus.ElectionForced{}
	case consensus.HandedOver:
		r.events.Add(&kvv1.Event{
			Kind: kvv1.Event_KIND_TRANSFER_REQUESTED, Cause: e.Cause,
			Term: e.Term, Peer: e.Peer, Count: uint64(e.Syncs), DurationNs: e.Limit.Nanoseconds(),
		})
	case consensus.OfferedToLead:
		r.events.Add(&kvv1.Event{
			Kind: kvv1.Event_KIND_OFFERED_TO_LEAD, Term: e.Term, Peer: e.Leader, Votes: e.Supporters,
		})
	case consensus.HigherTerm:
		if e.Term > r.highest.Term {
			r.highest = e
		}
	case consensus.VoteRequested:
		r.voteRequested(e)
	case consensus.VoteAnswered:
		r.voteAnswered(e)
	case consensus.VoteCast:
		r.voteCast(e)
	case consensus.PeerLost:
		ev := &kvv1.Event{Kind: kvv1.Event_KIND_PEER_LOST, Term: e.Term, Peer: e.Peer, DurationNs: e.Silence.Nanoseconds()}
		if e.Regained {
			ev.Kind = kvv1.Event_KIND_PEER_REGAINED
		}
		r.events.Add(ev)
	case consensus.QuorumSeen:
		r.quorumSeen(e)
	case consensus.SnapshotTaken:
		r.events.Add(&kvv1.Event{Kind: kvv1.Event_KIND_SNAPSHOT_TAKEN, Term: e.Term, Index: e.Index, Count: uint64(e.Bytes)})
	case consensus.SnapshotMoved:
		ev := &kvv1.Event{Kind: kvv1.Event_KIND_SNAPSHOT_INSTALLED, Term: e.Term, Peer: e.Peer, Index: e.Index, Count: uint64(e.Bytes)}
		if e.Sent {
			ev.Kind = kvv1.Event_KIND_SNAPSHOT_SENT
		}
		if e.Err != nil {
			ev.Failure = Failure(e.Err)
		}
		r.events.Add(ev)
	case consensus.EntriesOverwritten:
		ev := &kvv1.Event{Kind: kvv1.Event_KIND_OVERWRITTEN, Term: e.Term, Peer: e.Leader, Index: e.First, LogTerm: e.EntryTerm, Count: e.Last - e.First + 1}
		if e.LastTerm > e.EntryTerm {
			ev.OtherTerm = e.LastTerm
		}
		r.events.Add(ev)
	}
}

func (r *Recorder) roleChanged(e consensus.RoleChanged) {
	ev := &kvv1.Event{Kind: kvv1.Event_KIND_ROLE, Role: e.Role, Term: e.Term}
	switch e.Role {
	case kvv1.Role_ROLE_CANDIDATE:
		r.explainCandidate(ev, e.LastContact)
		r.startCandidacy(e.Term)
	case kvv1.Role_ROLE_LEADER:
		ev.Cause = kvv1.Event_CAUSE_ONLY_VOTER
		if e.Voters > 1 {
			ev.Cause, ev.Voters, ev.Votes = kvv1.Event_CAUSE_ELECTED, uint32(e.Voters), append(r.votes, r.self)
			slices.Sort(ev.Votes)
		}
		r.term, r.votes = e.Term, nil
	default:
		r.explainFollower(ev, e.DiskErr)
	}
	r.role, r.forced = e.Role, consensus.ElectionForced{} // one that is forced on a candidate changes no role
	r.events.Add(ev)
}

func (r *Recorder) startCandidacy(term uint64) {
	r.term, r.votes = term, nil
	clear(r.requested)
}

// explainCandidate sets why the member starts an election.
func (r *Recorder) explainCandidate(ev *kvv1.Event, lastContact time.Time) {
	switch {
	case r.forced.Cause == kvv1.Event_CAUSE_LEADER_EXITED && time.Since(r.forcedAt) > r.timeout:
		// The election has waited for the member's disk, and the leader may have started again since.
		ev.Cause, ev.Peer = kvv1.Event_CAUSE_ELECTION_TIMEOUT, r.forced.Peer
	case r.forced.Cause != 0:
		ev.Cause, ev.Peer = r.forced.Cause, r.forced.Peer
		exited := ev.Cause == kvv1.Event_CAUSE_LEADER_EXITED && !lastContact.IsZero()
		// If the member's disk hangs, the election waits behind an append, whose end counts as a contact.
		heardSince := !r.forced.LastContact.IsZero() && lastContact.After(r.forced.LastContact)
		if (exited || ev.Cause == kvv1.Event_CAUSE_ELECTION_TIMEOUT) && !heardSince {
			ev.DurationNs = time.Since(lastContact).Nanoseconds()
		}
	case r.leader == r.self:
		ev.Cause = kvv1.Event_CAUSE_NO_NEW_LEADER
	case r.leader == "" || lastContact.IsZero() || ev.Term > r.leaderTerm+1: // it has left the leader's term for a candidate's
		ev.Cause = kvv1.Event_CAUSE_NO_LEADER
	default:
		ev.Cause, ev.Peer, ev.DurationNs = kvv1.Event_CAUSE_ELECTION_TIMEOUT, r.leader, time.Since(lastContact).Nanoseconds()
	}
}

// explainFollower sets why a leader or candidate became a follower.
func (r *Recorder) explainFollower(ev *kvv1.Event, disk error) {
	switch {
	case r.highest.Term > ev.Term:
		ev.Cause, ev.Peer, ev.OtherTerm = kvv1.Event_CAUSE_HIGHER_TERM, r.highest.Peer, r.highest.Term
	case r.role != kvv1.Role_ROLE_LEADER && r.term > ev.Term: // a pre-vote does not raise the term
		ev.Cause = kvv1.Event_CAUSE_LEADER_FOUND
	case r.role != kvv1.Role_ROLE_LEADER:
		ev.Cause = kvv1.Event_CAUSE_ELECTION_LOST
	case disk != nil:
		ev.Cause, ev.Failure = kvv1.Event_CAUSE_DISK_FAILED, Failure(disk)
	default:
		ev.Cause, ev.DurationNs = kvv1.Event_CAUSE_QUORUM_TIMEOUT, r.timeout.Nanoseconds()
		r.loseQuorum(&kvv1.Event{Cause: ev.Cause, DurationNs: ev.DurationNs})
	}
}

func (r *Recorder) leaderChanged(e consensus.LeaderChanged) {
	if e.Leader != "" {
		r.leaders++
	}
	if e.Leader == r.self || e.Leader == "" && r.leader == r.self {
		r.leader = r.self // the event of the new role says more
		return
	}
	r.events.Add(&kvv1.Event{Kind: kvv1.Event_KIND_LEADER, Term: e.Term, Peer: e.Leader, Count: 1})
	if e.Leader != "" {
		r.leader, r.leaderTerm = e.Leader, e.Term
		r.regainQuorum(&kvv1.Event{Cause: kvv1.Event_CAUSE_NEW_LEADER, Peer: e.Leader})
	}
}

func (r *Recorder) quorumSeen(e consensus.QuorumSeen) {
	ev := &kvv1.Event{Cause: kvv1.Event_CAUSE_VOTERS_ANSWERING, Count: uint64(e.Answering), Voters: uint32(e.Voters)}
	switch majority := quorum.Majority(e.Voters); {
	case r.role != kvv1.Role_ROLE_LEADER: // the member stepped down during the check
	case e.Voters-e.Lost < majority:
		r.loseQuorum(ev)
	case e.Answering >= majority:
		r.regainQuorum(ev)
	}
}

// loseQuorum records once that the leader has lost the quorum. ev has the cause.
func (r *Recorder) loseQuorum(ev *kvv1.Event) {
	if !r.quorumLost {
		r.quorumLost = true
		ev.Kind, ev.Term = kvv1.Event_KIND_QUORUM_LOST, r.term
		r.events.Add(ev)
	}
}

func (r *Recorder) regainQuorum(ev *kvv1.Event) {
	if r.quorumLost {
		r.quorumLost = false
		ev.Kind, ev.Term = kvv1.Event_KIND_QUORUM_REGAINED, max(r.term, r.highest.Term)
		r.events.Add(ev)
	}
}

// voteRequested records one request for all voters of a round. Only pre-votes have several rounds in a term.
func (r *Recorder) voteRequested(e consensus.VoteRequested) {
	if e.Term > r.term {
		r.startCandidacy(e.Term)
	}
	if !e.Pre && e.Term < r.term { // the disk has held it up until the next round, which it must not stand for
		return
	}
	if now, last := time.Now(), r.requested[e.Pre]; last.IsZero() || e.Pre && now.Sub(last) >= r.timeout/2 {
		r.requested[e.Pre] = now
		r.events.record(now, &kvv1.Event{Kind: kvv1.Event_KIND_VOTE_REQUESTED, Term: e.Term, Index: e.LastIndex, LogTerm: e.LastTerm, PreVote: e.Pre})
	}
}

func (r *Recorder) voteAnswered(e consensus.VoteAnswered) {
	ev := &kvv1.Event{Kind: kvv1.Event_KIND_VOTE_DENIED, Term: e.Term, Peer: e.Voter, PreVote: e.Pre}
	at := time.Now()
	switch {
	case e.Err != nil:
		ev.Kind, at = kvv1.Event_KIND_VOTE_UNANSWERED, r.askedAt(e)
	case e.Granted:
		ev.Kind = kvv1.Event_KIND_VOTE_RECEIVED
		if !e.Pre && e.Term == r.term && !slices.Contains(r.votes, e.Voter) {
			r.votes = append(r.votes, e.Voter)
		}
	case e.VoterTerm > e.Term:
		ev.Cause, ev.OtherTerm = kvv1.Event_CAUSE_HIGHER_TERM, e.VoterTerm
	}
	r.events.record(at, ev)
}

// askedAt returns the time of a request: that of the event which stands for the requests to all voters, unless it left
// much later. A candidate stores its own vote between two of them.
func (r *Recorder) askedAt(e consensus.VoteAnswered) time.Time {
	if all := r.requested[e.Pre]; e.Term == r.term && all.Before(e.Asked) && e.Asked.Sub(all) < r.timeout/2 {
		return all
	}
	return e.Asked
}

func (r *Recorder) voteCast(e consensus.VoteCast) {
	ev := &kvv1.Event{Kind: kvv1.Event_KIND_VOTE_GRANTED, Term: e.Term, Peer: e.Candidate, Index: e.LastIndex, LogTerm: e.LastTerm, PreVote: e.Pre}
	if !e.Granted {
		ev.Kind = kvv1.Event_KIND_VOTE_REFUSED
		explainRefusal(ev, e)
	}
	r.events.Add(ev)
}

// explainRefusal sets why Raft has refused a vote.
func explainRefusal(ev *kvv1.Event, e consensus.VoteCast) {
	ev.Cause = e.Cause()
	switch ev.Cause {
	case kvv1.Event_CAUSE_HAS_LEADER:
		ev.Other = e.Leader
	case kvv1.Event_CAUSE_HIGHER_TERM:
		ev.OtherTerm = e.VoterTerm
	case kvv1.Event_CAUSE_ALREADY_VOTED:
		ev.Other = e.VotedFor
	case kvv1.Event_CAUSE_LOG_BEHIND:
		ev.OtherTerm, ev.OtherIndex = e.OwnTerm, e.OwnIndex
	}
}
