package playground

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/node/playground/faultnet"
	"kv/proto/fault"
)

// These tests are about the fields of figure 2 in the Raft paper, in messages and in the status of a node.

// shows fails unless a message has this call, these fields and this reason.
func shows(t *testing.T, m faultnet.Message, format string, args ...any) {
	t.Helper()
	parts := []string{m.RPC}
	for _, f := range m.Fields() {
		parts = append(parts, f.Name+"="+f.Text)
	}
	if m.Reason != "" {
		parts = append(parts, "because", m.Reason)
	}
	if got, want := strings.Join(parts, " "), fmt.Sprintf(format, args...); got != want {
		t.Errorf("%s -> %s:\ngot  %s\nwant %s", m.From, m.To, got, want)
	}
}

func statusOf(t *testing.T, c *Cluster, name string) client.Status {
	t.Helper()
	cl := dial(t, c, name)
	defer cl.Close()
	s, err := cl.Status(testContext(t), kvAddress(c, name))
	must(t, err)
	return s
}

// hasState fails unless a node has this vote and this candidacy.
func hasState(t *testing.T, c *Cluster, name, votedFor string, candidacy *client.Candidacy) {
	t.Helper()
	if candidacy != nil {
		slices.Sort(candidacy.Votes)
	}
	if got := statusOf(t, c, name).Raft; got.VotedFor != votedFor || !reflect.DeepEqual(got.Candidacy, candidacy) {
		t.Errorf("%s has voted for %q and has %+v, want %q and %+v", name, got.VotedFor, got.Candidacy, votedFor, candidacy)
	}
}

// hasIndexes fails unless a leader has this nextIndex and matchIndex for a follower.
func hasIndexes(t *testing.T, c *Cluster, leader, follower string, next, match uint64) {
	t.Helper()
	want := client.Follower{Name: follower, NextIndex: next, MatchIndex: match}
	if got := statusOf(t, c, leader).Raft.Followers; !slices.Contains(got, want) {
		t.Errorf("%s has %+v, want %+v", leader, got, want)
	}
}

// quiet returns a cluster whose nodes have all entries, its leader, the followers, its term and the last index.
func quiet(t *testing.T, nodes int) (c *Cluster, leader string, followers []string, term, last uint64) {
	t.Helper()
	c = newCluster(t, nodes, nil)
	put(t, dial(t, c), "k", "v")
	time.Sleep(5 * time.Second) // the leader writes entries of its own after a join
	waitAgree(t, c)
	leader = waitLeader(t, c, "")
	s := statusOf(t, c, leader)
	return c, leader, others(c, leader), s.Term, s.LastLogIndex
}

// propose has a leader append a write, which it cannot commit at the moment.
func propose(t *testing.T, c *Cluster, leader string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(testContext(t), 50*time.Millisecond)
	defer cancel()
	if _, err := dial(t, c, leader).Put(ctx, "color", []byte("blue")); err == nil {
		t.Fatal("the write succeeded")
	}
}

// entries delivers messages between two nodes until an append with entries is in flight, and returns it.
func (h holding) entries(from, to string) faultnet.Message {
	h.t.Helper()
	for {
		m := h.await(from, to, faultnet.Append, false)
		if m.Entries > 0 {
			return m
		}
		h.call(from, to, faultnet.Append)
	}
}

func TestPaperElection(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, old, rest, term, last := quiet(t, 5)
		a, b, x, y := rest[0], rest[1], rest[2], rest[3]
		next := term + 1
		hasState(t, c, old, old, nil)
		h := hold(t, c)

		h.expireElectionTimer(a)
		shows(t, h.await(a, x, "pre-vote", false), "PreVote term=%d lastLogIndex=%d lastLogTerm=%d", next, last, term)
		shows(t, h.call(a, x, "pre-vote"), "PreVote term=%d voteGranted=false because I still follow %s", term, old)
		shows(t, h.call(a, old, "pre-vote"), "PreVote term=%d voteGranted=false because I am still the leader", term)
		for _, name := range []string{b, x, y} {
			h.expireElectionTimer(name)
		}
		shows(t, h.call(a, y, "pre-vote"), "PreVote term=%d voteGranted=true", next)
		voted := statusOf(t, c, a).Raft.VotedFor // in the old term
		hasState(t, c, a, voted, &client.Candidacy{Term: next, PreVote: true, Votes: []string{a, y}, Needed: 3})

		h.expireElectionTimer(a) // another round for the same term begins with no votes
		h.await(a, x, "pre-vote", false)
		h.expect("pre-vote granted", h.call(a, b, "pre-vote")) // of the first round
		hasState(t, c, a, voted, &client.Candidacy{Term: next, PreVote: true, Votes: []string{a}, Needed: 3})

		for _, candidate := range []string{a, b} {
			h.call(candidate, x, "pre-vote")
			h.call(candidate, y, "pre-vote")
		}
		shows(t, h.await(a, x, "vote", false), "RequestVote term=%d lastLogIndex=%d lastLogTerm=%d", next, last, term)
		hasState(t, c, a, a, &client.Candidacy{Term: next, Votes: []string{a}, Needed: 3})
		shows(t, h.call(a, x, "vote"), "RequestVote term=%d voteGranted=true", next)
		hasState(t, c, x, a, nil)
		shows(t, h.call(b, x, "vote"), "RequestVote term=%d voteGranted=false because I have already voted for %s in term %[1]d", next, a)
		shows(t, h.call(a, b, "vote"), "RequestVote term=%d voteGranted=false because I have already voted for myself in term %[1]d", next)
		hasState(t, c, a, a, &client.Candidacy{Term: next, Votes: []string{a, x}, Needed: 3})

		h.expireElectionTimer(b)
		h.call(b, x, "pre-vote")
		h.call(b, y, "pre-vote")
		h.call(b, x, "vote")
		h.expireElectionTimer(x)
		h.call(b, y, "vote") // of the first election
		h.call(b, y, "vote")
		h.leads(b)
		shows(t, h.call(a, y, "vote"), "RequestVote term=%d voteGranted=false because my term %[1]d is higher", next+1)
		hasState(t, c, a, "", nil) // its vote is of the term before
	})
}

func TestPaperReplication(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, old, rest, term, last := quiet(t, 3)
		a, b := rest[0], rest[1]
		h := hold(t, c)
		propose(t, c, old)
		shows(t, h.entries(old, a), "AppendEntries term=%d prevLogIndex=%d prevLogTerm=%[1]d entries=%[3]d (term %[1]d) put color blue leaderCommit=%[2]d",
			term, last, last+1)
		h.entries(old, b)
		hasIndexes(t, c, old, a, last+1, last)
		stored := h.call(old, a, "append")
		shows(t, stored, "AppendEntries term=%d success=true", term)
		h.expect(fmt.Sprint("has the log up to ", last+1), stored)
		hasIndexes(t, c, old, a, last+2, last+1)

		h.expireElectionTimer(a)
		h.expireElectionTimer(b)
		shows(t, h.call(b, a, "pre-vote"), "PreVote term=%d voteGranted=false because my last entry is (term %d, index %d), yours is (%[2]d, %[4]d)",
			term+1, term, last+1, last)
		h.call(a, b, "pre-vote")
		h.call(a, b, "vote")
		h.leads(a)

		h.await(a, b, "append", false)
		hasIndexes(t, c, a, b, last+2, 0)
		lacks := h.call(a, b, "append")
		shows(t, lacks, "AppendEntries term=%d success=false lastLogIndex=%d because I have no entry at index %d", term+1, last, last+1)
		h.expect(fmt.Sprint("rejects the entries: its log ends at ", last), lacks)
		hasIndexes(t, c, a, b, last+1, 0)

		shows(t, h.await(old, b, "heartbeat", false), "AppendEntries term=%d entries=none", term)
		shows(t, h.call(old, b, "heartbeat"), "AppendEntries term=%d success=false because my term %[1]d is higher", term+1)
		stale := h.call(old, b, "append")
		shows(t, stale, "AppendEntries term=%d success=false because my term %[1]d is higher", term+1)
		h.expect("rejects the entries", stale)
	})
}

// A leader searches backwards for the point where the log of a former leader matches its own.
func TestPaperRepair(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, old, rest, term, last := quiet(t, 3)
		a, b := rest[0], rest[1]
		h := hold(t, c)
		propose(t, c, old)
		h.expireElectionTimer(b)
		h.expireElectionTimer(a)
		h.call(a, b, "pre-vote")
		h.call(a, b, "vote")
		for statusOf(t, c, b).LastLogIndex < last+2 { // the first entry of the term, and "leader ready"
			h.call(a, b, "append")
		}
		h.call(old, b, "append") // it learns of the new term and steps down

		h.expireElectionTimer(b)
		h.call(b, old, "pre-vote") // of its first round
		h.call(b, old, "pre-vote")
		h.call(b, old, "vote")
		h.await(b, old, "append", false)
		hasIndexes(t, c, b, old, last+3, 0)
		h.expect(fmt.Sprint("rejects the entries: its log ends at ", last+1), h.call(b, old, "append"))
		hasIndexes(t, c, b, old, last+2, 0)
		refusal := h.call(b, old, "append")
		shows(t, refusal, "AppendEntries term=%d success=false lastLogIndex=%d because my entry %[2]d has term %[3]d, not %[4]d",
			term+2, last+1, term, term+1)
		h.expect("rejects the entries", refusal)
		hasIndexes(t, c, b, old, last+1, 0)
		repair := h.call(b, old, "append")
		hasIndexes(t, c, b, old, repair.Index+1, repair.Index)
	})
}

func TestPaperSnapshot(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, leader, _, term, _ := quiet(t, 1)
		taken, err := dial(t, c).Snapshot(testContext(t), leader, 1)
		must(t, err)
		h := hold(t, c)
		added := add(t, c)
		header := h.until(leader, "n2", "snapshot")
		shows(t, header, "InstallSnapshot term=%d lastIncludedIndex=%d lastIncludedTerm=%[1]d", term, taken.Index)
		h.deliver(header)
		chunk := h.await(leader, "n2", "snapshot", false)
		shows(t, chunk, "InstallSnapshot offset=0 bytes=%d", taken.Size)
		h.deliver(chunk)
		installed := h.await("n2", leader, "snapshot", true)
		shows(t, installed, "InstallSnapshot term=%d success=true", term)
		h.expect("snapshot installed", installed)
		hasIndexes(t, c, leader, "n2", 1, 0)
		h.deliver(installed)
		hasIndexes(t, c, leader, "n2", taken.Index+1, taken.Index)
		h.release()
		<-added
	})
}

// A node tells its state while it is cut off, and while its disk is busy with a new term.
func TestPaperStatusNeedsNothing(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, _, rest, term, _ := quiet(t, 3)
		a, b := rest[0], rest[1]
		h := hold(t, c)
		h.expireElectionTimer(a)
		h.expireElectionTimer(b)
		h.call(a, b, "pre-vote")
		must(t, c.Break(fault.Fault{Kind: fault.SlowDisk, Node: b, Delay: 2 * time.Second}))
		h.deliver(h.await(a, b, "vote", false))
		isolate(t, c, b)
		began := time.Now()
		if s := statusOf(t, c, b); s.Term != term || s.Raft.VotedFor == a || time.Since(began) > time.Second {
			t.Errorf("before its vote is on disk: term %d, %+v, after %s", s.Term, s.Raft, time.Since(began))
		}
		h.await(b, a, "vote", true)
		if s := statusOf(t, c, b); s.Term != term+1 || s.Raft.VotedFor != a {
			t.Errorf("after its vote: term %d, %+v", s.Term, s.Raft)
		}
	})
}
