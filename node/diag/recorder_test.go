package diag

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kv/node/consensus"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

const (
	follower  = kvv1.Role_ROLE_FOLLOWER
	candidate = kvv1.Role_ROLE_CANDIDATE
	leader    = kvv1.Role_ROLE_LEADER
)

// record returns what a Recorder of n1 makes of observations, in words.
func record(observed ...consensus.Event) string {
	events := NewEvents("n1")
	r := NewRecorder(events, "n1", time.Second)
	for _, o := range observed {
		r.Observe(o)
	}
	all, _ := readAll(events, 0)
	var words []string
	for _, ev := range all {
		word := strings.ToLower(strings.TrimPrefix(ev.GetKind().String(), "KIND_"))
		if ev.GetRole() != 0 {
			word = strings.ToLower(strings.TrimPrefix(ev.GetRole().String(), "ROLE_"))
		}
		if ev.GetCause() != 0 {
			word += ":" + strings.ToLower(strings.TrimPrefix(ev.GetCause().String(), "CAUSE_"))
		}
		if ev.GetPeer() != "" {
			word += ":" + ev.GetPeer()
		}
		if len(ev.GetVotes()) > 0 {
			word += fmt.Sprint(ev.GetVotes())
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func TestCausesOfRoles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		vote := func(voter string, pre bool) consensus.Vote {
			return consensus.Vote{Candidate: "n1", Voter: voter, Term: 2, Pre: pre}
		}
		leads := []consensus.Event{
			consensus.RoleChanged{Role: candidate, Term: 2},
			consensus.VoteRequested{Vote: vote("n2", true)}, consensus.VoteRequested{Vote: vote("n3", true)},
			consensus.VoteAnswered{Vote: vote("n2", true), Granted: true, VoterTerm: 2},
			consensus.VoteRequested{Vote: vote("n2", false)}, consensus.VoteRequested{Vote: vote("n3", false)},
			consensus.VoteAnswered{Vote: vote("n3", false), Granted: true, VoterTerm: 2},
			consensus.RoleChanged{Role: leader, Term: 2, Voters: 3}, consensus.LeaderChanged{Leader: "n1", Term: 2},
		}
		elected := "candidate:no_leader vote_requested vote_received:n2 vote_requested vote_received:n3 leader:elected[n1 n3]"
		steppedDown := consensus.RoleChanged{Role: follower, Term: 2}
		follows, timesOut := consensus.LeaderChanged{Leader: "n2", Term: 2}, consensus.RoleChanged{Role: candidate, Term: 3, LastContact: now}
		for name, tt := range map[string]struct {
			observed []consensus.Event
			want     string
		}{
			"only voter":           {[]consensus.Event{consensus.RoleChanged{Role: leader, Term: 2, Voters: 1}}, "leader:only_voter"},
			"election timeout":     {[]consensus.Event{follows, timesOut}, "leader:n2 candidate:election_timeout:n2"},
			"timeout after a vote": {[]consensus.Event{follows, consensus.RoleChanged{Role: candidate, Term: 4, LastContact: now}}, "leader:n2 candidate:no_leader"},
			"back to the leader":   {[]consensus.Event{timesOut, steppedDown}, "candidate:no_leader follower:leader_found"},
			"request for a vote during a pre-vote": {[]consensus.Event{timesOut, consensus.HigherTerm{Peer: "n3", Term: 3}, steppedDown},
				"candidate:no_leader follower:higher_term:n3"},
			"transfer to a candidate": {[]consensus.Event{timesOut, consensus.ElectionForced{Cause: kvv1.Event_CAUSE_TRANSFER, Peer: "n2"}, steppedDown, follows, timesOut},
				"candidate:no_leader follower:leader_found leader:n2 candidate:election_timeout:n2"},
			"transfer": {[]consensus.Event{consensus.LeaderChanged{Leader: "n2"}, consensus.ElectionForced{Cause: kvv1.Event_CAUSE_TRANSFER, Peer: "n2"},
				consensus.RoleChanged{Role: candidate, Term: 3, LastContact: now}}, "leader:n2 candidate:transfer:n2"},
			"forced election that does not start": {[]consensus.Event{follows, consensus.ElectionForced{Cause: kvv1.Event_CAUSE_LEADER_EXITED, Peer: "n2"},
				consensus.ElectionNotStarted{}, consensus.RoleChanged{Role: candidate, Term: 3, LastContact: now}}, "leader:n2 candidate:election_timeout:n2"},
			"lost election": {[]consensus.Event{consensus.RoleChanged{Role: candidate, Term: 2}, steppedDown}, "candidate:no_leader follower:election_lost"},
			"higher term":   {append(leads, consensus.HigherTerm{Peer: "n3", Term: 3}, steppedDown), elected + " follower:higher_term:n3"},
			"no majority": {append(leads, steppedDown, consensus.LeaderChanged{}, consensus.RoleChanged{Role: candidate, Term: 3, LastContact: now}, consensus.LeaderChanged{Leader: "n2", Term: 4}),
				elected + " quorum_lost:quorum_timeout follower:quorum_timeout candidate:no_new_leader leader:n2 quorum_regained:new_leader:n2"},
			"late check": {append(leads, steppedDown, consensus.QuorumSeen{Answering: 3, Voters: 3}),
				elected + " quorum_lost:quorum_timeout follower:quorum_timeout"},
			"failed disk": {append(leads, consensus.RoleChanged{Role: follower, Term: 2, DiskErr: errors.New("no space left")}), elected + " follower:disk_failed"},
			"silent voters": {append(leads, consensus.QuorumSeen{Answering: 1, Voters: 3}, consensus.QuorumSeen{Answering: 1, Lost: 2, Voters: 3},
				consensus.QuorumSeen{Answering: 1, Lost: 2, Voters: 3}, consensus.QuorumSeen{Answering: 2, Lost: 1, Voters: 3}),
				elected + " quorum_lost:voters_answering quorum_regained:voters_answering"},
		} {
			if got := record(tt.observed...); got != tt.want {
				t.Errorf("%s:\ngot  %s\nwant %s", name, got, tt.want)
			}
		}
	})
}

// A leader that was killed records nothing more, so only its followers can tell how long it has been gone.
func TestCandidateTellsSilenceOfExitedLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const silence = 250 * time.Millisecond
		events := NewEvents("n1")
		r := NewRecorder(events, "n1", time.Second)
		r.Observe(consensus.ElectionForced{Cause: kvv1.Event_CAUSE_LEADER_EXITED, Peer: "n2"})
		r.Observe(consensus.RoleChanged{Role: candidate, Term: 3, LastContact: time.Now().Add(-silence)})
		if all, _ := readAll(events, 0); len(all) != 1 || all[0].GetDurationNs() != silence.Nanoseconds() {
			t.Errorf("the events are %v", all)
		}
	})
}

// The leader refuses a connection, but the member's disk delays the election. The leader may run again by then.
func TestCandidateTellsNoOldRefusal(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		events := NewEvents("n1")
		r := NewRecorder(events, "n1", time.Second)
		r.Observe(consensus.ElectionForced{Cause: kvv1.Event_CAUSE_LEADER_EXITED, Peer: "n2"})
		time.Sleep(7 * time.Second)
		r.Observe(consensus.RoleChanged{Role: candidate, Term: 3, LastContact: time.Now()})
		all, _ := readAll(events, 0)
		if len(all) != 1 || all[0].GetCause() != kvv1.Event_CAUSE_ELECTION_TIMEOUT || all[0].GetDurationNs() != 0 {
			t.Errorf("the events are %v", all)
		}
	})
}

// The member decides to start an election while its disk hangs. The append that it was storing ends first.
func TestCandidateTellsNoSilenceAfterALateContact(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		events := NewEvents("n1")
		r := NewRecorder(events, "n1", time.Second)
		timeout, longAgo := kvv1.Event_CAUSE_ELECTION_TIMEOUT, time.Now().Add(-time.Second)
		r.Observe(consensus.ElectionForced{Cause: timeout, Peer: "n2", LastContact: longAgo})
		r.Observe(consensus.RoleChanged{Role: candidate, Term: 3, LastContact: time.Now().Add(-time.Millisecond)})
		if all, _ := readAll(events, 0); len(all) != 1 || all[0].GetCause() != timeout || all[0].GetDurationNs() != 0 {
			t.Errorf("the events are %v", all)
		}
	})
}

func TestCausesOfRefusedVotes(t *testing.T) {
	t.Parallel()
	vote := consensus.Vote{Candidate: "n2", Voter: "n1", Term: 5, LastIndex: 10, LastTerm: 4}
	transfer, pre := vote, vote
	transfer.Transfer, pre.Pre = true, true
	for want, e := range map[string]consensus.VoteCast{
		"starting":      {Vote: vote, Starting: true},
		"not_a_member":  {Vote: vote},
		"has_leader":    {Vote: vote, CandidateIsMember: true, CandidateVotes: true, Leader: "n3"},
		"higher_term":   {Vote: vote, CandidateIsMember: true, CandidateVotes: true, Leader: "n2", VoterTerm: 6},
		"learner":       {Vote: transfer, CandidateIsMember: true, Leader: "n3"},
		"already_voted": {Vote: vote, CandidateIsMember: true, CandidateVotes: true, VotedFor: "n3"},
		"log_behind":    {Vote: pre, CandidateIsMember: true, CandidateVotes: true, VotedFor: "n3", OwnTerm: 4, OwnIndex: 11},
	} {
		if got := record(e); got != "vote_refused:"+want+":n2" {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	unexplained := consensus.VoteCast{Vote: vote, CandidateIsMember: true, CandidateVotes: true, OwnTerm: 4, OwnIndex: 10}
	if got := record(unexplained); got != "vote_refused:n2" {
		t.Error(got)
	}
	if got := record(consensus.VoteCast{Vote: vote, Granted: true}); got != "vote_granted:n2" {
		t.Error(got)
	}
}

// A trace ends by itself, is bounded, and is replaced by the next one.
func TestTrace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var tr Trace
		serve := func(begin time.Duration) *kvv1.TraceResponse {
			resp, err := tr.Serve(&kvv1.TraceRequest{BeginMs: uint64(begin.Milliseconds())})
			if err != nil {
				t.Fatal(err)
			}
			return resp
		}
		tr.Step(&kvv1.TraceStep{})
		if resp := serve(time.Second); len(resp.GetSteps()) != 0 || !tr.Tracing() {
			t.Errorf("%d steps before the trace began", len(resp.GetSteps()))
		}
		for range maxTraceSteps + 3 {
			tr.Step(&kvv1.TraceStep{})
		}
		time.Sleep(time.Second)
		tr.Step(&kvv1.TraceStep{})
		if resp := serve(0); len(resp.GetSteps()) != maxTraceSteps || resp.GetDropped() != 3 || tr.Tracing() {
			t.Errorf("%d steps, %d dropped", len(resp.GetSteps()), resp.GetDropped())
		}
		if resp := serve(time.Second); len(resp.GetSteps()) != 0 {
			t.Errorf("a new trace begins with %d steps", len(resp.GetSteps()))
		}
		if _, err := tr.Serve(&kvv1.TraceRequest{BeginMs: 1 << 40}); err == nil {
			t.Error("a trace lasts 34 years")
		}
	})
}
