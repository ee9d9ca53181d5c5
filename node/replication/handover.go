package replication

import (
	"errors"

	"github.com/hashicorp/raft"
)

// errWithheld is the error of an append while entries are held back.
var errWithheld = errors.New("entries are held back")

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

// ErrNotSent is in the error of Network.TimeoutNow if the request has surely not left this node.
var ErrNotSent = errors.New("not sent")

// campaignRequest is a leader's request that a follower start an election.
type campaignRequest struct {
	to   raft.ServerID
	term uint64
}

// AskedToCampaign returns the follower that may have got this node's last request to start an election, or "" if there
// was no such request since a term began. A follower with a slow disk or link may act on it at any later time.
func (r *Replicator) AskedToCampaign(term uint64) raft.ServerID {
	if request := r.asked.Load(); request != nil && request.term >= term {
		return request.to
	}
	return ""
}
