package route

import (
	"context"
	"strings"

	"kv/internal/dial"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// findMember finds the address of the member q.At, and for a write an applied index. With that index (RequestID.opened)
// the store can tell a new session from one that it has forgotten. Every answer has it, but there may have been none.
func (r *Router) findMember(ctx context.Context, q *request) (err error) {
	if strings.Contains(q.At, ":") { // no name of a member does
		q.At = dial.Address(q.At)
	}
	q.address, err = r.addressOf(ctx, q)
	if err == nil && q.Kind == Write && r.members.applied.Load() == 0 {
		_, err = r.Invoke[kvv1.StatusResponse](ctx, Options{At: q.address, Local: true},
			kvv1.Cluster_Status_FullMethodName, new(kvv1.StatusRequest))
	}
	return err
}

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
