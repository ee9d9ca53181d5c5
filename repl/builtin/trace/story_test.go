//go:build slow

package trace

import (
	"slices"
	"strings"
	"testing"
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// TestStory: an event that arrives late explains the election after it, and candidates are mentioned only until one has
// won.
func TestStory(t *testing.T) {
	t.Parallel()
	s := &Story{record: record{members: []string{"n1", "n2", "n3"}, voters: 3}}
	event := func(second int, member string, kind kvv1.Event_Kind, role client.Role, term uint64) client.Event {
		return client.Event{Time: time.Unix(int64(second), 0), Member: member, Kind: kind, Role: role, Term: term}
	}
	expect := func(want ...string) {
		t.Helper()
		var got []string
		for _, l := range s.Lines() {
			got = append(got, l.Text)
		}
		if len(got) != len(want) {
			t.Fatalf("%d lines, want %d: %q", len(got), len(want), got)
		}
		for i := range want {
			if !strings.Contains(got[i], want[i]) {
				t.Errorf("%q, want %q", got[i], want[i])
			}
		}
	}
	s.add(event(1, "n1", kvv1.Event_KIND_ROLE, client.RoleLeader, 2))
	s.add(event(3, "n2", kvv1.Event_KIND_ROLE, client.RoleCandidate, 3))
	s.add(event(4, "n3", kvv1.Event_KIND_ROLE, client.RoleCandidate, 3))
	expect("n1 became leader in term 2", "n3 became a candidate")
	s.add(event(5, "n3", kvv1.Event_KIND_ROLE, client.RoleLeader, 3))
	s.add(event(6, "n2", kvv1.Event_KIND_ROLE, client.RoleCandidate, 3))
	expect("n1 became leader in term 2", "n3 became leader in term 3")
	s.add(event(2, "n1", kvv1.Event_KIND_STOPPED, "", 0))
	expect("n1 became leader in term 2", "n1 exited", "There was no leader for 3.00 s")
	if led := s.Leaders(); len(led) != 2 || !led[0].To.Equal(time.Unix(2, 0)) || led[1].Member != "n3" {
		t.Errorf("leaders: %+v", led)
	}
}

// TestStoryOfATimeout: the timer comes before the candidate, whose term waits for the pre-votes.
func TestStoryOfATimeout(t *testing.T) {
	t.Parallel()
	s := new(Story)
	s.add(client.Event{Time: time.Unix(2, 0), Member: "n2", Kind: kvv1.Event_KIND_ROLE, Role: client.RoleCandidate, Term: 3})
	s.add(client.Event{Time: time.Unix(1, 0), Peer: "n2", Kind: kvv1.Event_KIND_ACTION, Action: kvv1.Event_ACTION_ELECT})
	for range 2 {
		s.add(client.Event{Time: time.Unix(3, 0), Member: "n2", Kind: kvv1.Event_KIND_VOTE_REQUESTED, PreVote: true, Term: 3})
	}
	var got []string
	for _, l := range s.Lines() {
		got = append(got, l.Text)
	}
	want := []string{"The election timer of n2 ran out.", "n2 became a candidate for term 3. It asks for pre-votes before it raises its term."}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The removed node's own error names its data directory, and gives advice that a playground has no use for.
func TestStoryOfARemoval(t *testing.T) {
	t.Parallel()
	s := new(Story)
	s.add(client.Event{Time: time.Unix(2, 0), Member: "n3", Kind: kvv1.Event_KIND_STOPPED, Err: kverr.ErrRemoved})
	s.add(client.Event{Time: time.Unix(1, 0), Member: "n1", Kind: kvv1.Event_KIND_MEMBER_REMOVED, Peer: "n3"})
	if lines := s.Lines(); len(lines) != 1 || !strings.Contains(lines[0].Text, "n1 removed n3") {
		t.Errorf("got %+v", lines)
	}
}

// TestStorySumsFailedWrites: failed attempts take one line until something important happens.
func TestStorySumsFailedWrites(t *testing.T) {
	t.Parallel()
	s := new(Story)
	for second := range int64(2 * storyLines) {
		e := client.Event{Time: time.Unix(second, 0), Member: "n1", Kind: kvv1.Event_KIND_WRITE_FAILED, Count: 2, Err: kverr.ErrNoQuorum}
		if second == 10 {
			e.Kind, e.Err = kvv1.Event_KIND_QUORUM_LOST, nil
		}
		s.add(e)
	}
	var got []string
	for _, l := range s.Lines() {
		got = append(got, l.Text)
	}
	want := []string{"n1 turned away 20 attempts to write: no quorum.", "n1 lost contact with a majority.", "n1 turned away 98 attempts to write: no quorum."}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
