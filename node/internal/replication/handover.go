package replication

import (
	"errors"

	"github.com/hashicorp/raft"
)

// errWithheld is the error of an append while Withhold holds entries back.
var errWithheld = errors.New("entries are not sent while the leader hands over")

// Withhold sends no entries of the leader of a term until release is called. That includes all entries that the log
// gets after Withhold has returned, because the senders look after they have read the log. Heartbeats go on.
func (r *Replicator) Withhold(term uint64) (release func()) {
	r.withheld.Store(term)
	return func() { r.withheld.CompareAndSwap(term, 0) }
}

func (r *Replicator) withholds(term uint64) bool { return term != 0 && r.withheld.Load() == term }

// AskToCampaign asks a follower to start an election, as Raft does at the end of a transfer.
func (r *Replicator) AskToCampaign(id raft.ServerID, target raft.ServerAddress) error {
	return r.TimeoutNow(id, target, &raft.TimeoutNowRequest{RPCHeader: r.header()}, new(raft.TimeoutNowResponse))
}
