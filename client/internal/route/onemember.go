package route

import (
	"context"
	"strings"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// addressOf returns the address for a request to the member q.At. If that is a leader whose answers have only come
// through a relay, the relay serves each request that does not need the leader's own state.
func (r *Router) addressOf(ctx context.Context, q *request) (string, error) {
	address, err := r.resolve(ctx, q.At)
	relay := r.members.relayTo(q.At)
	switch {
	case relay == "":
		return address, err
	case !q.Local:
		return relay, nil
	}
	// The leader itself may be there by now, as behind a load balancer. Half of the time is left for its own address.
	ctx, cancel := context.WithTimeout(ctx, q.timeout()/2)
	defer cancel()
	status := new(kvv1.StatusResponse)
	failure := r.Ask(ctx, relay, kvv1.Cluster_Status_FullMethodName, new(kvv1.StatusRequest), status)
	if failure == nil && status.GetHeader().GetMember() == q.At {
		return relay, nil
	}
	return address, err
}

// moved finds the new address of the member that was asked by name. It reports false if there is
// none.
func (r *Router) moved(ctx context.Context, q *request) bool {
	if _, err := r.Members(ctx); err != nil {
		return false
	}
	address, ok := r.members.find(q.At)
	ok = ok && address != q.address
	q.address = address
	return ok
}

// ofMember words an error as the view of the one member that was asked, "" for any. A member that is cut off reports
// that the cluster has no leader, or the leader no majority, while the others may be well.
func ofMember(e *kverr.Error, member string) *kverr.Error {
	if member == "" {
		return e
	}
	switch e.Reason {
	case kverr.ErrNoLeader.Reason:
		return e.Withf("%s", strings.Replace(e.Text, kverr.ErrNoLeader.Text, member+" cannot reach a leader: it is cut off from the majority, or an election is running", 1))
	case kverr.ErrNoQuorum.Reason:
		return e.Withf("%s", strings.Replace(e.Text, kverr.ErrNoQuorum.Text, member+" cannot reach a leader that has a majority of the members", 1))
	}
	return e
}
