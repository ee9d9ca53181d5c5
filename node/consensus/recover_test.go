package consensus

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
)

// Two copies of a member are recovered, one a day after the other. The member has voted in a term of which it has no
// entry.
func TestRecoveryReusesNoTermAndNoRevision(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const votedIn = 7
		time.Sleep(time.Until(time.Date(2027, 1, 6, 0, 0, 0, 0, time.UTC))) // an earlier date may count as wrong
		var earlier uint64
		for range 2 {
			stores := newMember(t, "n1").cfg.Stores
			must.NoError(t, stores.Vote.SetUint64([]byte("CurrentTerm"), votedIn))
			must.NoError(t, stores.Log.StoreLog(&raft.Log{Index: 1, Term: 1, Data: putCommand(t, "k")}))
			survivor, err := ReadSurvivor(stores)
			must.NoError(t, err)
			must.NoError(t, survivor.Recover("n1@1", "new", "kv"))

			if _, term := survivor.State.Applied(); term <= votedIn {
				t.Errorf("the new cluster begins in term %d, but the old one has reached term %d", term, votedIn)
			}
			revision := survivor.State.Revision()
			if revision <= earlier {
				t.Errorf("the later recovery continues at revision %d, the earlier one at %d", revision, earlier)
			}
			earlier = revision
			time.Sleep(24 * time.Hour)
		}
	})
}
