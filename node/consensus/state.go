package consensus

import (
	"cmp"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"

	"kv/internal/quorum"
)

// RaftState returns what the library keeps private of the state in figure 2 of the Raft paper, for the role and the term that
// the caller has seen. It does not wait for the disk.
func (i *info) RaftState(role kvv1.Role, term uint64) *kvv1.RaftState {
	state := &kvv1.RaftState{VotedFor: i.votedFor(term), PlainElections: i.cfg.PlainElections}
	switch role {
	case kvv1.Role_ROLE_LEADER:
		state.Followers = i.followers(term)
	case kvv1.Role_ROLE_CANDIDATE:
		state.Candidacy = i.candidacy(term)
	}
	return state
}

func (i *info) followers(term uint64) (all []*kvv1.Progress) {
	for _, s := range i.Servers() {
		if s.ID != i.cfg.ID {
			next, match := i.library.replicator.Indexes(raft.ServerID(s.ID), term)
			all = append(all, &kvv1.Progress{Member: s.Name(), NextIndex: next, MatchIndex: match})
		}
	}
	slices.SortFunc(all, func(a, b *kvv1.Progress) int { return cmp.Compare(a.GetMember(), b.GetMember()) })
	return all
}

// candidacy returns the round of a candidate whose own term is term; nil if it has not asked for a vote yet.
func (i *info) candidacy(term uint64) *kvv1.Candidacy {
	round, self := i.library.replicator.LastRound(), Name(i.cfg.ID)
	if round.Pre {
		term++
	}
	if round.Term != term {
		return nil
	}
	voters := len(i.otherVoters()) + 1
	e := &kvv1.Candidacy{Term: term, PreVote: round.Pre, Needed: uint32(quorum.Majority(voters))}
	if round.Pre || i.votedFor(term) == self {
		e.Votes = append(e.Votes, self)
	}
	for _, id := range round.Granted {
		e.Votes = append(e.Votes, Name(string(id)))
	}
	slices.Sort(e.Votes)
	return e
}

// storedVote is the last vote on disk. candidate is an ID, a space and an address; it is only the address for a member's
// own candidacy, and if kv 0.3.0 has stored it.
type storedVote struct {
	term      uint64
	candidate string
}

// copyVote copies the vote from its store, which is locked during a write and so for as long as the disk hangs.
func (l *library) copyVote() {
	term, _ := l.cfg.Stores.Vote.GetUint64([]byte("LastVoteTerm")) // 0 if it has never voted
	candidate, _ := l.cfg.Stores.Vote.Get([]byte("LastVoteCand"))
	l.vote.Store(&storedVote{term, string(candidate)})
}

// votedFor returns the member that has this one's vote in a term, "" for none.
func (i *info) votedFor(term uint64) string {
	vote := i.library.vote.Load()
	if vote.term != term || vote.candidate == "" {
		return ""
	}
	if id, _, ok := strings.Cut(vote.candidate, " "); ok {
		return Name(id)
	}
	if vote.candidate == i.cfg.Transport.Advertise {
		return Name(i.cfg.ID)
	}
	for _, s := range i.Servers() {
		if s.Address == vote.candidate {
			return s.Name()
		}
	}
	return vote.candidate
}
