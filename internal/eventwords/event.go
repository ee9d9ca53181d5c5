// Package eventwords puts the events of a member into words, so that the shell and the log of a node say the same.
// It is not a part of package words, because the type of an event makes a program link gRPC.
package eventwords

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"kv/internal/words"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Sentence says what happened, without a full stop at the end. It begins with the member that
// recorded the event or, in a playground, with the node that something was done to.
// Names and errors are not escaped.
func Sentence(e *kvv1.Event) string {
	subject := e.Member
	switch e.Kind {
	case kvv1.Event_KIND_ACTION:
		if e.Action == kvv1.Event_ACTION_UNSPECIFIED { // Peer describes it, as in "snapshot n2"
			return e.Peer
		}
		subject = e.Peer
	case kvv1.Event_KIND_TWO_LEADERS, kvv1.Event_KIND_COMMITTED_LOST, kvv1.Event_KIND_DIVERGED:
		subject = cmp.Or(e.Peer, "a node")
	case kvv1.Event_KIND_FAULT_BEGAN:
		return fmt.Sprint("fault injected: ", fault.Of(e.Fault))
	case kvv1.Event_KIND_FAULT_ENDED:
		return fmt.Sprint("fault healed: ", fault.Of(e.Fault))
	}
	what, why := Parts(e)
	if why == "" {
		return subject + " " + what
	}
	return subject + " " + what + ": " + why
}

// Parts returns the parts of a Sentence that follow its subject: what the
// member did, and why. why is "" if the event does not tell.
func Parts(e *kvv1.Event) (what, why string) {
	return verbPhrase(e), reason(e)
}

func duration(e *kvv1.Event) string { return words.Duration(time.Duration(e.DurationNs)) }

func failure(e *kvv1.Event) *kverr.Error { return kverr.FromFailure(e.Failure) }

func verbPhrase(e *kvv1.Event) string {
	switch e.Kind {
	case kvv1.Event_KIND_ACTION:
		return actionText(e.Action)
	case kvv1.Event_KIND_STARTED:
		return strings.TrimSuffix("started kv "+e.Version, " ")
	case kvv1.Event_KIND_STOPPED:
		switch e.Cause {
		case kvv1.Event_CAUSE_SHUT_DOWN:
			return "began to shut down"
		case kvv1.Event_CAUSE_KILLED:
			return "exited without shutting down"
		}
		return "exited"
	case kvv1.Event_KIND_ROLE:
		return roleChange(e)
	case kvv1.Event_KIND_LEADER:
		if e.Peer == "" {
			return "no longer knew a leader"
		}
		return fmt.Sprintf("recognized %s as the leader of term %d", e.Peer, e.Term)
	case kvv1.Event_KIND_QUORUM_LOST:
		return "lost contact with a majority"
	case kvv1.Event_KIND_QUORUM_REGAINED:
		if e.Cause == kvv1.Event_CAUSE_NEW_LEADER {
			return "had a leader again"
		}
		return "regained contact with a majority"
	case kvv1.Event_KIND_PEER_LOST:
		return fmt.Sprintf("lost contact with %s: no answer for %s", e.Peer, duration(e))
	case kvv1.Event_KIND_PEER_REGAINED:
		return "regained contact with " + e.Peer
	case kvv1.Event_KIND_TRANSFER_REQUESTED:
		if e.Cause != kvv1.Event_CAUSE_UNSPECIFIED { // the leader has decided that itself
			return "asked " + e.Peer + " to take over"
		}
		return "was asked to transfer leadership to " + cmp.Or(e.Peer, "another member")
	case kvv1.Event_KIND_OFFERED_TO_LEAD:
		return "offered to take over from the leader " + e.Peer
	case kvv1.Event_KIND_WRITE_FAILED:
		// A member sees only attempts. An earlier or a later one, at any member, may have made the write.
		attempts := words.Count(max(e.Count, 1), "attempt") + " to write"
		if e.Failure != nil && failure(e).Outcome == kverr.Unknown {
			return "could not tell the outcome of " + attempts
		}
		return "turned away " + attempts
	case kvv1.Event_KIND_OVERWRITTEN:
		terms := fmt.Sprint("term ", e.LogTerm)
		if e.OtherTerm > e.LogTerm {
			terms = fmt.Sprintf("terms %d to %d", e.LogTerm, e.OtherTerm)
		}
		entries := words.Count(e.Count, "uncommitted entry")
		if e.Cause == kvv1.Event_CAUSE_AFTER_LIE {
			entries = words.Count(e.Count, "entry")
		}
		const replaced = "replaced %s of %s, from index %d on, with those of the leader %s"
		return fmt.Sprintf(replaced, entries, terms, e.Index, e.Peer)
	case kvv1.Event_KIND_TWO_LEADERS:
		if e.Other == e.Peer {
			return fmt.Sprintf("was elected in term %d for the second time", e.Term)
		}
		return fmt.Sprintf("was elected in term %d, and so was %s: the term has two leaders", e.Term, e.Other)
	case kvv1.Event_KIND_COMMITTED_LOST:
		return lost(e)
	case kvv1.Event_KIND_DIVERGED:
		return "stopped to protect its data: its committed log differs from that of another node"
	case kvv1.Event_KIND_SNAPSHOT_TAKEN:
		return snapshot(e, "took", "take", "")
	case kvv1.Event_KIND_SNAPSHOT_SENT:
		return snapshot(e, "sent", "send", " to "+e.Peer)
	case kvv1.Event_KIND_SNAPSHOT_INSTALLED:
		return snapshot(e, "installed", "install", " from "+e.Peer)
	case kvv1.Event_KIND_MEMBER_JOINED:
		return "added " + e.Peer + " to the cluster as a learner"
	case kvv1.Event_KIND_MEMBER_PROMOTED:
		return "made " + e.Peer + " a voter"
	case kvv1.Event_KIND_MEMBER_DEMOTED:
		return "made " + e.Peer + " a learner"
	case kvv1.Event_KIND_MEMBER_REMOVED:
		return "removed " + e.Peer + " from the cluster"
	}
	text := vote(e)
	if e.Count > 1 {
		text += fmt.Sprintf(" (%d times)", e.Count)
	}
	return text
}

// lost says which committed entries a leader lacks.
func lost(e *kvv1.Event) string {
	entries, are := fmt.Sprint("entry ", e.Index), "is"
	if e.Count > 1 {
		entries, are = fmt.Sprintf("entries %d to %d", e.Index, e.Index+e.Count-1), "are"
	}
	return fmt.Sprintf("became leader of term %d with an incomplete log: the committed %s of term %d %s lost",
		e.Term, entries, e.LogTerm, are)
}

func roleChange(e *kvv1.Event) string {
	switch e.Role {
	case kvv1.Role_ROLE_LEADER:
		return fmt.Sprintf("became leader of term %d", e.Term)
	case kvv1.Role_ROLE_CANDIDATE:
		return fmt.Sprintf("became a candidate for term %d", e.Term)
	case kvv1.Role_ROLE_FOLLOWER:
		if e.Cause == kvv1.Event_CAUSE_LEADER_FOUND {
			return "became a follower again"
		}
		return "stepped down"
	}
	return "became " + strings.ToLower(strings.TrimPrefix(e.Role.String(), "ROLE_"))
}

func snapshot(e *kvv1.Event, done, failed, peer string) string {
	if e.Failure != nil {
		done = "could not " + failed
	}
	return fmt.Sprintf("%s a snapshot up to index %d (%s)%s", done, e.Index, words.Size(e.Count), peer)
}

// vote says what a member did in an election. A pre-vote asks whether a candidate would win.
func vote(e *kvv1.Event) string {
	kind := "vote"
	if e.PreVote {
		kind = "pre-vote"
	}
	switch e.Kind {
	case kvv1.Event_KIND_VOTE_REQUESTED:
		return fmt.Sprintf("requested %ss for term %d", kind, e.Term)
	case kvv1.Event_KIND_VOTE_RECEIVED:
		return fmt.Sprintf("received the %s of %s", kind, e.Peer)
	case kvv1.Event_KIND_VOTE_DENIED:
		return fmt.Sprintf("was denied the %s of %s", kind, e.Peer)
	case kvv1.Event_KIND_VOTE_UNANSWERED:
		return fmt.Sprintf("got no answer from %s to its %s request", e.Peer, kind)
	case kvv1.Event_KIND_VOTE_GRANTED:
		return fmt.Sprintf("granted the %s request of %s for term %d", kind, e.Peer, e.Term)
	case kvv1.Event_KIND_VOTE_REFUSED:
		return fmt.Sprintf("rejected the %s request of %s", kind, e.Peer)
	}
	return "recorded an event that this version of kv does not know"
}

// reason says why a member did what it did, "" if the event does not tell.
func reason(e *kvv1.Event) string {
	switch {
	case e.Failure != nil && e.Kind == kvv1.Event_KIND_WRITE_FAILED: // its text would say again that a write failed
		return strings.ToLower(strings.ReplaceAll(failure(e).Reason, "_", " "))
	case e.Failure != nil && e.Cause == kvv1.Event_CAUSE_DISK_FAILED:
		return fmt.Sprintf("its disk failed (%s)", failure(e).Text)
	case e.Failure != nil:
		return failure(e).Text
	case e.Kind == kvv1.Event_KIND_OFFERED_TO_LEAD:
		return fmt.Sprintf("it could not connect to the Raft port of %s, which did not serve %s either",
			e.Peer, words.List(e.Votes))
	}
	switch e.Cause {
	case kvv1.Event_CAUSE_NO_LEADER:
		return "it knew no leader"
	case kvv1.Event_CAUSE_NO_NEW_LEADER:
		return "it had heard from no leader since it stepped down"
	case kvv1.Event_CAUSE_ELECTION_TIMEOUT:
		if e.DurationNs == 0 {
			return "it had lost contact with the leader " + e.Peer
		}
		return fmt.Sprintf("no contact with the leader %s for %s", e.Peer, duration(e))
	case kvv1.Event_CAUSE_LEADER_EXITED:
		return "the leader " + e.Peer + " no longer accepted connections"
	case kvv1.Event_CAUSE_TRANSFER:
		return e.Peer + " asked it to take over"
	case kvv1.Event_CAUSE_SLOW_DISK:
		return fmt.Sprintf("%d syncs of its disk in a row took over %s each, and a majority was much faster",
			e.Count, duration(e))
	case kvv1.Event_CAUSE_BLOCKED_LEADER:
		return fmt.Sprintf("%s could not connect to the Raft port of %s, and had the support of a majority",
			e.Peer, e.Member)
	case kvv1.Event_CAUSE_ONLY_VOTER:
		return "it is the only voter"
	case kvv1.Event_CAUSE_ELECTED:
		return fmt.Sprintf("it got %d of %d votes, from %s", len(e.Votes), e.Voters, words.List(e.Votes))
	case kvv1.Event_CAUSE_ELECTION_LOST:
		return "another candidate won the election"
	case kvv1.Event_CAUSE_LEADER_FOUND:
		return fmt.Sprintf("it heard from the leader of term %d", e.Term)
	case kvv1.Event_CAUSE_HIGHER_TERM:
		member := cmp.Or(e.Peer, "another member")
		if e.Kind == kvv1.Event_KIND_VOTE_REFUSED {
			member = "it"
		}
		return fmt.Sprintf("%s was in the higher term %d", member, e.OtherTerm)
	case kvv1.Event_CAUSE_QUORUM_TIMEOUT:
		if e.Kind == kvv1.Event_KIND_QUORUM_LOST {
			return "" // the member steps down at the same time, for the same reason
		}
		return fmt.Sprintf("no contact with a majority for %s", duration(e))
	case kvv1.Event_CAUSE_VOTERS_ANSWERING:
		return fmt.Sprintf("%d of %d voters answered", e.Count, e.Voters)
	case kvv1.Event_CAUSE_NEW_LEADER:
		return "it follows " + e.Peer
	case kvv1.Event_CAUSE_STARTING:
		return "it had just started"
	case kvv1.Event_CAUSE_NOT_A_MEMBER:
		return "it did not know " + e.Peer + " as a member"
	case kvv1.Event_CAUSE_LEARNER:
		return "it knew " + e.Peer + " only as a learner"
	case kvv1.Event_CAUSE_HAS_LEADER:
		if e.Other == e.Member {
			return "it was the leader"
		}
		return "it was still following " + e.Other
	case kvv1.Event_CAUSE_ALREADY_VOTED:
		candidate := e.Other
		if candidate == e.Member {
			candidate = "itself"
		}
		return fmt.Sprintf("it had already voted for %s in term %d", candidate, e.Term)
	case kvv1.Event_CAUSE_LOG_BEHIND:
		if e.OtherTerm != e.LogTerm {
			return fmt.Sprintf("the log of %s ended in term %d, its own in term %d", e.Peer, e.LogTerm, e.OtherTerm)
		}
		return fmt.Sprintf("the log of %s ended at index %d, its own at index %d", e.Peer, e.Index, e.OtherIndex)
	}
	return ""
}

// actionText says what was done to a node of a playground.
func actionText(a kvv1.Event_Action) string {
	switch a {
	case kvv1.Event_ACTION_STOP:
		return "was stopped"
	case kvv1.Event_ACTION_KILL:
		return "was killed"
	case kvv1.Event_ACTION_WIPE:
		return "lost its data"
	case kvv1.Event_ACTION_ELECT:
		return "was told to start an election"
	}
	return "was changed"
}
