package consensus

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/replication"
	kvv1 "kv/proto/kv/v1"
)

// Observer receives the events of consensus, from which package diag derives their causes. Its methods are
// called from many goroutines, Raft's main loop among them: they must return at once
// and must not call Consensus.
type Observer interface {
	// Observe receives an event before anything follows from it.
	Observe(Event)
	// Tracing reports whether Step is wanted at the moment. It is called for every log
	// entry.
	Tracing() bool
	// Step receives a step in the life of log entries. The message is the observer's.
	Step(*kvv1.TraceStep)
}

// Event is one of the types below. Members are given by their names.
type Event interface{ event() }

type (
	// RoleChanged: this member became a follower, a candidate or the leader. The library
	// does not say why. But whatever makes it change its role, other than a timeout, was
	// observed before: ElectionForced, HigherTerm and VoteAnswered.
	RoleChanged struct {
		Role kvv1.Role
		// Term is the one in which the member leads or wants to lead. A follower still has the
		// term that it had before, even if it is about to adopt a higher one.
		Term uint64
		// LastContact is when a follower last heard from its leader; zero for never.
		LastContact time.Time
		// Voters is how many members vote.
		Voters int
		// DiskErr is why this member must not lead: its disk has failed or hangs. Nil if it
		// works.
		DiskErr error
	}

	// LeaderChanged: this member follows Leader; "" if it knows none.
	LeaderChanged struct {
		Leader string
		Term   uint64
	}

	// ElectionForced: this member is about to start an election without waiting for the
	// library's timer. Cause is ONLY_VOTER, LEADER_EXITED, ELECTION_TIMEOUT or TRANSFER. Peer is the
	// last leader.
	ElectionForced struct {
		Cause kvv1.Event_Cause
		Peer  string
		// LastContact is when the member had last heard from a leader; zero if that plays no part.
		LastContact time.Time
	}

	// ElectionNotStarted: the election that ElectionForced announced could not start.
	ElectionNotStarted struct{}

	// HandedOver: this member, the leader of Term, asks Peer to take over. Cause is BLOCKED_LEADER if Peer has offered
	// that, and SLOW_DISK if this member's last Syncs syncs have each taken longer than Limit.
	HandedOver struct {
		Peer  string
		Term  uint64
		Cause kvv1.Event_Cause
		Syncs int
		Limit time.Duration
	}

	// OfferedToLead: this member cannot connect to Leader, the leader of Term, and offers to take over. Supporters are
	// the other voters that have agreed.
	OfferedToLead struct {
		Leader     string
		Term       uint64
		Supporters []string
	}

	// HigherTerm: Peer is in a higher term than any seen before.
	HigherTerm struct {
		Peer string
		Term uint64
	}

	// Vote is a vote or pre-vote that Candidate asks of Voter. One of them is this member.
	Vote struct {
		Candidate, Voter string
		Pre              bool
		// Transfer is set if the leader asked the candidate to start the election.
		Transfer bool
		Term     uint64
		// LastIndex and LastTerm are of the candidate's last log entry.
		LastIndex, LastTerm uint64
	}

	// VoteRequested: this member, the candidate, asks for a vote.
	VoteRequested struct{ Vote }

	// VoteAnswered: the candidate, this member, has the answer. After one with Err, a second one follows if the
	// voter answers late.
	VoteAnswered struct {
		Vote
		Granted bool
		// VoterTerm is the voter's term.
		VoterTerm uint64
		// Asked is when the request was sent.
		Asked time.Time
		// Err is set if there was no answer.
		Err error
	}

	// VoteCast: this member answered a candidate. Fields after Granted tell what the
	// answer rests on.
	VoteCast struct {
		Vote
		Granted bool
		// VoterTerm is this member's term.
		VoterTerm uint64
		// Starting is set if this member has just started; then the fields below are zero.
		Starting bool
		// Leader is the leader that this member followed, "" for none.
		Leader string
		// CandidateIsMember and CandidateVotes are what the candidate is in the latest
		// configuration.
		CandidateIsMember, CandidateVotes bool
		// VotedFor has this member's vote in the candidate's term, "" for none.
		VotedFor string
		// OwnIndex and OwnTerm are of this member's last log entry.
		OwnIndex, OwnTerm uint64
	}

	// PeerLost: the leader has had no answer from Peer for Silence; or, if Regained, it
	// has answers again.
	PeerLost struct {
		Peer     string
		Regained bool
		Silence  time.Duration
		Term     uint64
	}

	// QuorumSeen: Answering of Voters answer the leader, itself included. Lost are known
	// not to; the rest had no time to answer yet.
	QuorumSeen struct {
		Answering, Lost, Voters int
		Term                    uint64
	}

	// SnapshotTaken: this member has a new snapshot of its own, of Bytes bytes.
	SnapshotTaken struct {
		Index, Term uint64
		Bytes       int64
	}

	// SnapshotMoved: a snapshot was sent to Peer or, unless Sent, installed from it. With
	// Err it was not.
	SnapshotMoved struct {
		Peer        string
		Sent        bool
		Index, Term uint64
		Bytes       int64
		Err         error
	}

	// EntriesOverwritten: the entries First to Last, which were not committed, are replaced
	// by those of Leader. EntryTerm is the term of the first, LastTerm that of the last.
	EntriesOverwritten struct {
		First, Last, EntryTerm uint64
		LastTerm               uint64
		Leader                 string
		Term                   uint64
	}
)

func (RoleChanged) event()        {}
func (LeaderChanged) event()      {}
func (ElectionForced) event()     {}
func (ElectionNotStarted) event() {}
func (HandedOver) event()         {}
func (OfferedToLead) event()      {}
func (HigherTerm) event()         {}
func (VoteRequested) event()      {}
func (VoteAnswered) event()       {}
func (VoteCast) event()           {}
func (PeerLost) event()           {}
func (QuorumSeen) event()         {}
func (SnapshotTaken) event()      {}
func (SnapshotMoved) event()      {}
func (EntriesOverwritten) event() {}

// observe reports changes of the role and the leader to Config.Observer. The library calls the
// filter on its main goroutine: later the term may be another one.
func (l *library) observe(r *raft.Raft) {
	var mu sync.Mutex
	var reported raft.ServerID // guarded by mu
	reportLeader := func() {
		mu.Lock()
		defer mu.Unlock()
		if _, leader := r.LeaderWithID(); leader != reported {
			reported = leader
			l.contact.leaderChanged(r, string(leader), l.cfg.ID)
			l.cfg.Observer.Observe(LeaderChanged{Leader: Name(string(leader)), Term: r.CurrentTerm()})
			l.epoch.next(leader)
		}
	}
	r.RegisterObserver(raft.NewObserver(nil, false, func(ob *raft.Observation) bool {
		switch data := ob.Data.(type) {
		case raft.LeaderObservation:
			reportLeader()
		case raft.RaftState:
			l.roleChanged(data, r)
		}
		l.changed.notify()
		return false
	}))
	reportLeader() // the library serves requests before it can have an observer
}

func (l *library) roleChanged(state raft.RaftState, r *raft.Raft) {
	e := RoleChanged{Term: r.CurrentTerm(), LastContact: latest(r.LastContact(), l.replicator.LastHeartbeat()), DiskErr: l.diskError()}
	switch state {
	case raft.Follower:
		e.Role = kvv1.Role_ROLE_FOLLOWER
	case raft.Candidate:
		e.Role = kvv1.Role_ROLE_CANDIDATE
		e.Term++ // the library raises it next
	case raft.Leader:
		e.Role = kvv1.Role_ROLE_LEADER
		for _, s := range serversOf(r.GetConfiguration().Configuration()) {
			if s.Voter {
				e.Voters++
			}
		}
	default:
		return // it shuts down
	}
	l.cfg.Observer.Observe(e)
}

// replicationObserver reports what the replicator does to Config.Observer. It implements
// replication.Observer.
type replicationObserver struct {
	cfg     *Config
	library *library
	info    *info
}

// HigherTerm implements replication.Observer.
func (o replicationObserver) HigherTerm(peer raft.ServerID, term uint64) {
	o.cfg.Observer.Observe(HigherTerm{Peer: Name(string(peer)), Term: term})
}

// TimeoutNow implements replication.Observer.
func (o replicationObserver) TimeoutNow(leader raft.ServerID) {
	o.cfg.Observer.Observe(ElectionForced{Cause: kvv1.Event_CAUSE_TRANSFER, Peer: Name(string(leader))})
}

// SnapshotMoved implements replication.Observer.
func (o replicationObserver) SnapshotMoved(s replication.SnapshotMove) {
	o.cfg.Observer.Observe(SnapshotMoved{Peer: Name(string(s.Peer)), Sent: s.Sent, Index: s.Index, Term: s.Term, Bytes: s.Bytes, Err: s.Err})
}

// VoteRequested implements replication.Observer.
func (o replicationObserver) VoteRequested(
	r replication.VoteRequest,
) func(replication.VoteAnswer) replication.Refusal {
	self, peer := Name(o.cfg.ID), Name(string(r.Peer))
	vote := Vote{Candidate: self, Voter: peer, Pre: r.Pre, Transfer: r.Transfer, Term: r.Term, LastIndex: r.LastIndex, LastTerm: r.LastTerm}
	if !r.Incoming {
		o.cfg.Observer.Observe(VoteRequested{vote})
		asked := time.Now()
		return func(a replication.VoteAnswer) replication.Refusal {
			o.cfg.Observer.Observe(VoteAnswered{Vote: vote, Granted: a.Granted, VoterTerm: a.Term, Asked: asked, Err: a.Err})
			return replication.Refusal{}
		}
	}
	vote.Candidate, vote.Voter = peer, self
	_, leader := o.library.termAndLeader() // before the vote
	return func(a replication.VoteAnswer) replication.Refusal {
		if a.Err != nil {
			return replication.Refusal{} // there was no decision
		}
		e := VoteCast{Vote: vote, Granted: a.Granted, VoterTerm: a.Term, Leader: Name(string(leader))}
		if a.Granted && r.Pre {
			o.library.slowVotes.grantedPreVote(r.Peer, r.Term)
		}
		if !a.Granted {
			o.explain(&e, string(r.Peer))
		}
		if !a.Granted && r.Pre && leader != "" {
			// The leader does not serve the candidate, and may not serve this member either.
			o.library.doubts.forwards.raise()
		}
		o.cfg.Observer.Observe(e)
		return e.refusal()
	}
}

// explain adds what a refused vote rests on. If the log has grown since, its end is a little
// newer here.
func (o replicationObserver) explain(e *VoteCast, candidate string) {
	if o.library.raft() == nil { // the library answers a moment before start has its node
		e.Starting = true
		return
	}
	s := o.info.server(o.info.candidate(candidate, e.LastIndex, e.LastTerm))
	e.CandidateIsMember, e.CandidateVotes = s.ID != "", s.Voter
	e.VotedFor = o.info.votedFor(e.Term)
	e.OwnIndex, e.OwnTerm = o.info.LastEntry()
}

// EntriesSent implements replication.Observer.
func (o replicationObserver) EntriesSent(peer raft.ServerID, first, last uint64) func(error) {
	if !o.cfg.Observer.Tracing() {
		return nil
	}
	step(o.cfg.Observer, kvv1.TraceStep_KIND_SENT, first, last, peer)
	return func(err error) {
		if err == nil {
			step(o.cfg.Observer, kvv1.TraceStep_KIND_CONFIRMED, first, last, peer)
		}
	}
}

// EntriesReceived implements replication.Observer.
func (o replicationObserver) EntriesReceived(peer raft.ServerID, first, last uint64) {
	if o.cfg.Observer.Tracing() {
		step(o.cfg.Observer, kvv1.TraceStep_KIND_RECEIVED, first, last, peer)
	}
}

// step reports what happens to log entries now.
func step(o Observer, kind kvv1.TraceStep_Kind, first, last uint64, peer raft.ServerID) {
	o.Step(&kvv1.TraceStep{Kind: kind, WallNs: time.Now().UnixNano(), FirstIndex: first, LastIndex: last, Peer: Name(string(peer))})
}
