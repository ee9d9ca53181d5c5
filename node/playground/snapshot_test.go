package playground

import (
	"errors"
	"strings"
	"testing"

	"kv/client"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// After a snapshot on request the leader keeps only one log entry. So a member that was stopped
// installs the snapshot.
func TestInstallRequestedSnapshot(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		leader := waitLeader(t, c, "")
		stopped := others(c, leader)[0]
		cl := dial(t, c)
		put(t, cl, "before", "1")
		must(t, c.Stop(testContext(t), stopped))
		// An append waits 5 s for a connection. It must begin before the puts, or it would deliver them without a snapshot.
		waitEvent(t, c, leader, "the lost member", isKind(kvv1.Event_KIND_PEER_LOST, stopped))
		putMany(t, cl, "k", 20)

		s, err := cl.Snapshot(testContext(t), leader, 1)
		must(t, err)
		if s.Header.Member != leader || s.Index == 0 || s.Term == 0 || s.Size == 0 || s.LastIndex < s.Index || s.FirstIndex < s.Index {
			t.Errorf("%+v", s)
		}
		made := waitEvent(t, c, leader, "its snapshot", isKind(kvv1.Event_KIND_SNAPSHOT_TAKEN, ""))
		if made.Index != s.Index || made.Term != s.Term || made.Count != s.Size {
			t.Errorf("the event is %+v, the response %+v", made, s)
		}

		must(t, c.Start(testContext(t), stopped))
		waitEvent(t, c, stopped, "the snapshot", func(e client.Event) bool {
			return e.Kind == kvv1.Event_KIND_SNAPSHOT_INSTALLED && e.Index >= s.Index && e.Err == nil
		})
		put(t, cl, "after", "1")
		waitAgree(t, c)
	})
}

// A snapshot on request keeps as many log entries as requested, and by default as many as an automatic
// one.
func TestSnapshotKeepsEntries(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		cl := dial(t, c)
		putMany(t, cl, "k", 20)
		whole, err := cl.Snapshot(testContext(t), "n1", 0)
		must(t, err)
		if whole.FirstIndex != 1 {
			t.Errorf("the log begins at %d after a snapshot of a short log", whole.FirstIndex)
		}
		putMany(t, cl, "l", 5)
		part, err := cl.Snapshot(testContext(t), "n1", 7)
		must(t, err)
		if left := part.LastIndex - part.FirstIndex + 1; part.Index <= whole.Index || left != 7 {
			t.Errorf("%d entries are left of a log that ends at %d, want 7", left, part.LastIndex)
		}
	})
}

func TestSnapshotWithoutNewEntries(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		put(t, cl, "k", "v")
		waitAgree(t, c)
		follower := others(c, waitLeader(t, c, ""))[0]
		s, err := cl.Snapshot(testContext(t), follower, 0)
		must(t, err)
		var again *kvv1.SnapshotResponse
		if again, err = cl.Snapshot(testContext(t), follower, 0); err == nil && again.Index > s.Index {
			again, err = cl.Snapshot(testContext(t), follower, 0) // the leader had added an entry of its own
		}
		if !errors.Is(err, client.ErrNothingNew) || client.OutcomeOf(err) != client.NotDone || !strings.Contains(err.Error(), follower) {
			t.Errorf("a snapshot without new entries: %+v, %v", again, err)
		}
		put(t, cl, "k", "w")
		waitAgree(t, c)
		if again, err = cl.Snapshot(testContext(t), follower, 0); err != nil || again.Index <= s.Index {
			t.Errorf("a snapshot with a new entry: %+v, %v", again, err)
		}
	})
}
