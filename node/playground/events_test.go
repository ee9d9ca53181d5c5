package playground

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// eventsOf returns the events that a member has recorded.
func eventsOf(t *testing.T, c *Cluster, cl *client.Client, name string) []client.Event {
	t.Helper()
	pages, err := cl.Events(testContext(t), kvAddress(c, name), client.EventsRequest{})
	must(t, err)
	var all []client.Event
	for page, err := range pages {
		must(t, err)
		all = append(all, page.Events...)
	}
	return all
}

// waitEvent waits for an event at a member.
func waitEvent(t *testing.T, c *Cluster, name, what string, is func(client.Event) bool) client.Event {
	t.Helper()
	var found client.Event
	cl := dial(t, c, name)
	var all []client.Event
	err := c.await(testContext(t), name+" to record "+what, func() bool {
		all = eventsOf(t, c, cl, name)
		i := slices.IndexFunc(all, is)
		if i >= 0 {
			found = all[i]
		}
		return i >= 0
	})
	if err != nil {
		for _, e := range all {
			t.Log(e.Time.Format(time.StampMicro), e.Kind, e.Role, e.Cause, e.Peer, e.Term)
		}
		t.Fatal(err)
	}
	return found
}

func isKind(kind kvv1.Event_Kind, peer string) func(client.Event) bool {
	return func(e client.Event) bool { return e.Kind == kind && e.Peer == peer }
}

// The events of an election have its causes: at the isolated leader, at the new one and at the voter.
func TestElectionEvents(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		old := waitLeader(t, c, "")
		cl := dial(t, c)
		put(t, cl, "a", "1")
		waitAgree(t, c)
		before := len(eventsOf(t, c, cl, old))
		isolate(t, c, old)
		leader := waitLeader(t, c, old)

		campaigned := waitEvent(t, c, leader, "its candidacy", func(e client.Event) bool {
			return e.Kind == kvv1.Event_KIND_ROLE && e.Role == client.RoleCandidate && e.Peer == old
		})
		if campaigned.Cause != kvv1.Event_CAUSE_ELECTION_TIMEOUT || campaigned.Duration < 100*time.Millisecond || campaigned.Duration > time.Minute {
			t.Errorf("the candidacy is %+v", campaigned)
		}
		won := waitEvent(t, c, leader, "its leadership", func(e client.Event) bool {
			return e.Kind == kvv1.Event_KIND_ROLE && e.Role == client.RoleLeader && e.Term >= campaigned.Term
		})
		voter := others(c, old)[0]
		if voter == leader {
			voter = others(c, old)[1]
		}
		votes := []string{leader, voter}
		slices.Sort(votes)
		if won.Cause != kvv1.Event_CAUSE_ELECTED || won.Voters != 3 || !slices.Equal(won.Votes, votes) {
			t.Errorf("the new leader has %+v", won)
		}
		waitEvent(t, c, voter, "its vote", func(e client.Event) bool {
			return e.Kind == kvv1.Event_KIND_VOTE_GRANTED && e.Peer == leader && e.Term == won.Term && !e.PreVote
		})
		waitEvent(t, c, voter, "the new leader", func(e client.Event) bool {
			return e.Kind == kvv1.Event_KIND_LEADER && e.Peer == leader && e.Term == won.Term
		})
		down := waitEvent(t, c, old, "that it stepped down", func(e client.Event) bool {
			return int(e.Sequence) > before && e.Kind == kvv1.Event_KIND_ROLE && e.Role == client.RoleFollower
		})
		if down.Cause != kvv1.Event_CAUSE_QUORUM_TIMEOUT || down.Duration != time.Second {
			t.Errorf("the old leader has %+v", down)
		}
		waitEvent(t, c, old, "that the quorum is lost", isKind(kvv1.Event_KIND_QUORUM_LOST, ""))
		waitEvent(t, c, old, "its unanswered pre-votes", func(e client.Event) bool {
			return e.Kind == kvv1.Event_KIND_VOTE_UNANSWERED && e.PreVote
		})
		heal(t, c)
		waitEvent(t, c, old, "the quorum", func(e client.Event) bool {
			return e.Kind == kvv1.Event_KIND_QUORUM_REGAINED && e.Cause == kvv1.Event_CAUSE_NEW_LEADER
		})
		for _, name := range c.Names() {
			isolated := fault.Fault{Kind: fault.Isolate, Node: old}
			began := waitEvent(t, c, name, "the fault", func(e client.Event) bool { return e.Kind == kvv1.Event_KIND_FAULT_BEGAN && e.Fault.Equal(isolated) })
			ended := waitEvent(t, c, name, "its end", func(e client.Event) bool { return e.Kind == kvv1.Event_KIND_FAULT_ENDED && e.Fault.Equal(isolated) })
			if began.Time.After(down.Time) || !ended.Time.After(began.Time) {
				t.Errorf("%s has the fault from %s to %s, its effect at %s", name, began.Time, ended.Time, down.Time)
			}
		}
	})
}

func TestTransferEvents(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, func(cfg *node.Config) { cfg.HeartbeatTimeout = 10 * time.Second }) // no other election, and time for this one
		old := waitLeader(t, c, "")
		target := others(c, old)[0]
		_, err := dial(t, c).TransferLeadership(testContext(t), target)
		must(t, err)
		waitEvent(t, c, old, "the request", isKind(kvv1.Event_KIND_TRANSFER_REQUESTED, target))
		campaigned := waitEvent(t, c, target, "its candidacy", func(e client.Event) bool {
			return e.Kind == kvv1.Event_KIND_ROLE && e.Role == client.RoleCandidate && e.Peer == old && e.Cause == kvv1.Event_CAUSE_TRANSFER
		})
		down := waitEvent(t, c, old, "that it stepped down", func(e client.Event) bool {
			return e.Kind == kvv1.Event_KIND_ROLE && e.Role == client.RoleFollower && e.Peer != "" // the target, or its voter
		})
		if down.Cause != kvv1.Event_CAUSE_HIGHER_TERM || down.OtherTerm != campaigned.Term || down.Time.Before(campaigned.Time) {
			t.Errorf("the old leader has %+v", down)
		}
	})
}

// The events of a node survive its restart and include it.
func TestEventsSurviveRestart(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		name := others(c, waitLeader(t, c, ""))[0]
		must(t, c.Kill(testContext(t), name))
		must(t, c.Start(testContext(t), name))
		var kinds []string
		for _, e := range eventsOf(t, c, dial(t, c, name), name) {
			switch e.Kind {
			case kvv1.Event_KIND_STARTED, kvv1.Event_KIND_STOPPED, kvv1.Event_KIND_ACTION:
				kinds = append(kinds, strings.TrimPrefix(e.Kind.String(), "KIND_"))
			}
		}
		if got := strings.Join(kinds, " "); got != "STARTED ACTION STOPPED STARTED" {
			t.Errorf("recorded: %s", got)
		}
		waitEvent(t, c, c.Leader(), "the kill", func(e client.Event) bool {
			return e.Kind == kvv1.Event_KIND_ACTION && e.Action == kvv1.Event_ACTION_KILL && e.Peer == name
		})
	})
}

// A mark is an action of the playground, and an event of each node. The last page of events says that it is the last.
func TestMark(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		c.Mark("tea")
		if actions := c.Actions(); len(actions) != 1 || actions[0].Text != "tea" {
			t.Errorf("the actions are %v", actions)
		}
		waitEvent(t, c, "n1", "the mark", func(e client.Event) bool {
			return e.Kind == kvv1.Event_KIND_ACTION && e.Peer == "tea"
		})
		pages, err := dial(t, c, "n1").Events(testContext(t), "n1", client.EventsRequest{})
		must(t, err)
		var last client.EventPage
		for page, err := range pages {
			must(t, err)
			last = page
		}
		if last.Member != "n1" || !last.Current {
			t.Errorf("the last page is of %q, current: %t", last.Member, last.Current)
		}
	})
}

// A leader records joins, promotions, and peers that it loses and regains.
func TestMembershipEvents(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		leader := waitLeader(t, c, "")
		if leader == "n1" {
			for _, name := range []string{"n2", "n3"} {
				waitEvent(t, c, "n1", "the join", isKind(kvv1.Event_KIND_MEMBER_JOINED, name))
				waitEvent(t, c, "n1", "the promotion", isKind(kvv1.Event_KIND_MEMBER_PROMOTED, name))
			}
		}
		peer := others(c, leader)[0]
		must(t, c.Kill(testContext(t), peer))
		waitEvent(t, c, leader, "the lost peer", isKind(kvv1.Event_KIND_PEER_LOST, peer))
		must(t, c.Start(testContext(t), peer))
		waitEvent(t, c, leader, "the regained peer", isKind(kvv1.Event_KIND_PEER_REGAINED, peer))
	})
}

// A member returns the entries of its log, and a leader also the progress of the others.
func TestLogEntries(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		leader := waitLeader(t, c, "")
		cl := dial(t, c)
		put(t, cl, "color", "blue")
		waitAgree(t, c)
		var l *kvv1.LogEntriesResponse
		waitFor(t, c, "the progress of the followers", func() bool {
			var err error
			l, err = cl.Log(testContext(t), leader, &kvv1.LogEntriesRequest{})
			must(t, err)
			return len(l.Progress) == 2 && l.Progress[0].MatchIndex == l.LastIndex && l.Progress[1].MatchIndex == l.LastIndex
		})
		if l.FirstIndex != 1 || l.Role != kvv1.Role_ROLE_LEADER || len(l.Entries) != int(l.LastIndex) || l.AppliedIndex > l.CommitIndex || l.CommitIndex > l.LastIndex {
			t.Errorf("the leader's log is %+v", l)
		}
		if first := l.Entries[0]; first.Kind != kvv1.LogEntry_KIND_CONFIGURATION || first.Index != 1 || first.Term != 1 {
			t.Errorf("the first entry is %+v", first)
		}
		puts := slices.DeleteFunc(slices.Clone(l.Entries), func(e *kvv1.LogEntry) bool { return e.Summary != "put color" })
		if len(puts) != 1 || puts[0].Commands != 1 || puts[0].Kind != kvv1.LogEntry_KIND_COMMAND || puts[0].Size == 0 {
			t.Errorf("the puts are %+v", puts)
		}
		part, err := cl.Log(testContext(t), others(c, leader)[0], &kvv1.LogEntriesRequest{From: 2, To: 5, Limit: 3})
		must(t, err)
		if len(part.Entries) != 3 || part.Entries[0].Index != 3 || part.Progress != nil {
			t.Errorf("entries 2 to 5, at most 3: %+v", part)
		}
		if _, err := cl.Log(testContext(t), leader, &kvv1.LogEntriesRequest{From: 5, To: 2}); !errors.Is(err, client.ErrInvalid) {
			t.Errorf("a range that ends before it begins: %v", err)
		}
	})
}

func TestSettings(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		cl := dial(t, c)
		put(t, cl, "a", "1") // n1 is in the member table then
		s, err := cl.Settings(testContext(t), "n1")
		must(t, err)
		values := make(map[string]string)
		for _, one := range s.Settings {
			values[one.Name] = one.Value
		}
		if s.Self.Name != "n1" || values["heartbeat-timeout"] != "1s" || values["quota"] != "2 GiB" || values["snapshot"] != "after 128 MiB of log" {
			t.Errorf("the settings are %v", values)
		}
	})
}

// Members record the steps of a write while a trace is requested, and no longer.
func TestTraceOfWrite(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		leader := waitLeader(t, c, "")
		cl := dial(t, c)
		put(t, cl, "a", "1")
		traces := func(begin time.Duration) map[string]*kvv1.TraceResponse {
			all := make(map[string]*kvv1.TraceResponse)
			for _, name := range c.Names() {
				tr, err := cl.Trace(testContext(t), name, begin)
				must(t, err)
				all[name] = tr
			}
			return all
		}
		for name, tr := range traces(time.Minute) {
			if len(tr.Steps) > 0 {
				t.Errorf("%s has recorded %+v before the trace", name, tr.Steps)
			}
		}
		done, err := cl.Put(testContext(t), "b", []byte("2"))
		must(t, err)
		var index uint64
		for _, s := range traces(0)[leader].Steps {
			if s.Kind == kvv1.TraceStep_KIND_ANSWERED && s.FirstRevision == done.Revision {
				index = s.FirstIndex
			}
		}
		if index == 0 {
			t.Fatalf("the leader has not recorded its response: %+v", traces(0)[leader])
		}
		kinds := func(name string) string {
			seen := make(map[kvv1.TraceStep_Kind]bool)
			for _, s := range traces(0)[name].Steps {
				if s.FirstIndex <= index && index <= s.LastIndex {
					seen[s.Kind] = true
				}
			}
			var in []string
			for _, k := range []kvv1.TraceStep_Kind{kvv1.TraceStep_KIND_QUEUED, kvv1.TraceStep_KIND_PROPOSED, kvv1.TraceStep_KIND_RECEIVED, kvv1.TraceStep_KIND_WRITTEN, kvv1.TraceStep_KIND_SENT,
				kvv1.TraceStep_KIND_DURABLE, kvv1.TraceStep_KIND_CONFIRMED, kvv1.TraceStep_KIND_COMMITTED, kvv1.TraceStep_KIND_APPLIED, kvv1.TraceStep_KIND_ANSWERED} {
				if seen[k] {
					in = append(in, strings.ToLower(strings.TrimPrefix(k.String(), "KIND_")))
				}
			}
			return strings.Join(in, " ")
		}
		for _, name := range c.Names() {
			want := "received written durable committed applied"
			if name == leader {
				want = "queued proposed written sent durable confirmed committed applied answered"
			}
			waitFor(t, c, name+" to record "+want, func() bool { return kinds(name) == want })
		}
		traces(time.Millisecond)
		steps := func() (n int) {
			for _, tr := range traces(0) {
				n += len(tr.Steps)
			}
			return n
		}
		waitFor(t, c, "the trace to end", func() bool {
			before := steps()
			put(t, cl, "c", "3")
			return steps() == before
		})
	})
}
