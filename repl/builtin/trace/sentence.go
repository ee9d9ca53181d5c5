package trace

import (
	"strings"

	"kv/client"
	"kv/internal/eventwords"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/repl/print"
)

// sentence says what happened, in the words of the member's log.
func sentence(e client.Event) string { return print.Visible(eventwords.Sentence(messageOf(e))) }

// predicate says what the member that recorded an event did, and why.
func predicate(e client.Event) string {
	return strings.TrimPrefix(eventwords.Sentence(messageOf(e)), e.Member+" ")
}

// verbPhrase says what a member did, or what was done to a node of a playground.
func verbPhrase(e client.Event) string {
	what, _ := eventwords.Parts(messageOf(e))
	return what
}

// reason says why a member did what it did, "" if the event does not tell.
func reason(e client.Event) string {
	_, why := eventwords.Parts(messageOf(e))
	return why
}

// messageOf returns an event in the form in which a member records it.
func messageOf(e client.Event) *kvv1.Event {
	m := &kvv1.Event{
		Member: e.Member, Sequence: e.Sequence, WallNs: e.Time.UnixNano(), MonotonicNs: e.Since.Nanoseconds(),
		Kind: e.Kind, Cause: e.Cause, Term: e.Term, Peer: e.Peer, Other: e.Other,
		Index: e.Index, LogTerm: e.LogTerm, OtherIndex: e.OtherIndex, OtherTerm: e.OtherTerm,
		Count: e.Count, Voters: uint32(e.Voters), Votes: e.Votes, DurationNs: e.Duration.Nanoseconds(),
		Role:    kvv1.Role(kvv1.Role_value["ROLE_"+strings.ToUpper(string(e.Role))]),
		PreVote: e.PreVote, Version: e.Version, Action: e.Action,
	}
	if e.Err != nil {
		m.Failure = kverr.ToFailure(e.Err)
	}
	if e.Fault != nil {
		m.Fault = e.Fault.Proto()
	}
	return m
}
