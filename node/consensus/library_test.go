package consensus

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"kv/internal/test/must"
	"kv/node/fsm"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// The next instance may vote in a later term at once. The leader's work ends between the two instances.
func TestInstanceThatHasEndedConfirmsNoRead(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m, answers := newMember(t, "n1"), make(chan error, 2)
		m.cfg.Create = true
		m.cfg.Lead = func(ctx context.Context) {
			<-ctx.Done()
			_, err := (handler{m.Consensus}).Confirm(context.Background(), new(kvv1.ConfirmRequest))
			answers <- err
		}
		m.startLeading(t)
		synctest.Wait()
		must.NoError(t, m.library.replace())
		if <-answers == nil {
			t.Error("the member reports the term of an instance that has ended")
		}
	})
}

// An instance has stored a snapshot of term 2, and ends before it has removed the conflicting entries of term 1.
func TestNextInstanceGetsNoEntriesThatASnapshotReplaces(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		must.NoError(t, m.cfg.Stores.Log.StoreLogs(entriesOf(1, 1, 10)))
		m.start(t)
		state := fsm.New(fsm.Options{})
		state.Apply(&raft.Log{Index: 5, Term: 2, Data: putCommand(t, "k")})
		must.NoError(t, Seed(m.cfg.Stores, "n9@1", "n9@1", state))
		must.NoError(t, m.library.replace())
		if index, term := m.LastEntry(); index != 5 || term != 2 {
			t.Errorf("the member has entry 5 of term 2, but would vote as if it had entry %d of term %d", index, term)
		}
	})
}
