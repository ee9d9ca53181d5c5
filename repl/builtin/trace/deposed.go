package trace

import (
	"context"
	"slices"
	"time"

	"kv/client"
	"kv/node/playground"
	kvv1 "kv/proto/kv/v1"
)

// followsPaper asks a member whether it follows the paper's rules. Only the members of a playground can.
func followsPaper(ctx context.Context, c *client.Client, clusterName string) bool {
	if clusterName != playground.ClusterName {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second) // the member may be paused
	defer cancel()
	status, err := c.Status(ctx, "")
	return err == nil && status.Raft != nil && status.Raft.PlainElections
}

// deposalOf returns the event in which a leader has stepped down for the higher term of a candidate that had failed, or
// failed then. Without pre-votes, that happens when a node returns that was cut off, and when a node with an old log
// starts an election. deposalOf returns the zero event if the leader has ended in another way.
//
// It looks only at nodes that follow the paper's rules. Other nodes raise their terms without a pre-vote only in a
// transfer, or when a majority has lost the leader, and that is the better explanation.
func deposalOf(r record, leader, next span) client.Event {
	if !r.plainElections {
		return client.Event{}
	}
	for _, e := range r.events {
		atEnd := e.Member == leader.Member && e.Time.Equal(leader.To)
		if !atEnd || e.Kind != kvv1.Event_KIND_ROLE || e.Cause != kvv1.Event_CAUSE_HIGHER_TERM {
			continue
		}
		wasCandidate := slices.ContainsFunc(r.events, func(other client.Event) bool {
			return other.Member == e.Peer && other.Term == e.OtherTerm && beginsTerm(other)
		})
		failedBefore := e.OtherTerm > leader.Term+1 && !wasLed(r, leader.Term+1, e.OtherTerm-1)
		failedThen := next.Term > e.OtherTerm && !wasLed(r, e.OtherTerm, e.OtherTerm)
		if wasCandidate && (failedBefore || failedThen) {
			return e
		}
	}
	return client.Event{}
}

// wasLed reports whether one of some terms is known to have had a leader.
func wasLed(r record, first, last uint64) bool {
	return slices.ContainsFunc(r.events, func(e client.Event) bool {
		isOfLeader := e.Role == client.RoleLeader || (e.Kind == kvv1.Event_KIND_LEADER && e.Peer != "")
		return isOfLeader && e.Term >= first && e.Term <= last
	})
}
