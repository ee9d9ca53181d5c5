package consensus

import (
	"fmt"

	"kv/node/replication"
	kvv1 "kv/proto/kv/v1"
)

// Cause returns why Raft has refused the vote, 0 if it has granted it or no reason is seen. The order is that of its
// own checks.
func (e VoteCast) Cause() kvv1.Event_Cause {
	switch {
	case e.Granted:
		return kvv1.Event_CAUSE_UNSPECIFIED
	case e.Starting:
		return kvv1.Event_CAUSE_STARTING
	case !e.CandidateIsMember:
		return kvv1.Event_CAUSE_NOT_A_MEMBER
	case e.Leader != "" && e.Leader != e.Candidate && !e.Transfer:
		return kvv1.Event_CAUSE_HAS_LEADER
	case e.Term < e.VoterTerm:
		return kvv1.Event_CAUSE_HIGHER_TERM
	case !e.CandidateVotes:
		return kvv1.Event_CAUSE_LEARNER
	case e.VotedFor != "" && !e.Pre:
		return kvv1.Event_CAUSE_ALREADY_VOTED
	case e.OwnTerm > e.LastTerm, e.OwnTerm == e.LastTerm && e.OwnIndex > e.LastIndex:
		return kvv1.Event_CAUSE_LOG_BEHIND
	default:
		return kvv1.Event_CAUSE_UNSPECIFIED // the member has changed since
	}
}

// refusal returns what the answer to the candidate says about the cause.
func (e VoteCast) refusal() replication.Refusal {
	return replication.Refusal{Reason: e.reason(), LogBehind: e.Cause() == kvv1.Event_CAUSE_LOG_BEHIND}
}

// reason returns the cause as the voter tells it to the candidate; "" if it has granted the vote, or has seen no cause.
func (e VoteCast) reason() string {
	switch e.Cause() {
	case kvv1.Event_CAUSE_NOT_A_MEMBER:
		return "you are not a member in my configuration"
	case kvv1.Event_CAUSE_HAS_LEADER:
		if e.Leader == e.Voter {
			return "I am still the leader"
		}
		return "I still follow " + e.Leader
	case kvv1.Event_CAUSE_HIGHER_TERM:
		return replication.HigherTerm(e.VoterTerm)
	case kvv1.Event_CAUSE_LEARNER:
		return "you are a learner in my configuration"
	case kvv1.Event_CAUSE_ALREADY_VOTED:
		if e.VotedFor == e.Voter {
			return fmt.Sprintf("I have already voted for myself in term %d", e.Term)
		}
		return fmt.Sprintf("I have already voted for %s in term %d", e.VotedFor, e.Term)
	case kvv1.Event_CAUSE_LOG_BEHIND:
		return fmt.Sprintf("my last entry is (term %d, index %d), yours is (%d, %d)", e.OwnTerm, e.OwnIndex, e.LastTerm, e.LastIndex)
	default:
		return ""
	}
}
