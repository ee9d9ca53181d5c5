package route

import (
	"time"

	kvv1 "kv/proto/kv/v1"
)

// Options say where a request may go, and how often.
type Options struct {
	Kind Kind
	// ID is the request ID in a Write, which is filled in before each attempt.
	ID *kvv1.RequestID
	// At is the only member to ask, by name or client address; "" is any. If it cannot be reached,
	// the request fails at once.
	At string
	// Cluster is the ID of the only cluster that the request is for; "" is the Router's cluster when it begins.
	Cluster string
	// Local: the member answers from its own state. Success does not show that the cluster has a
	// leader.
	Local bool
	// Timeout is the least time for the request if its context has no deadline.
	Timeout time.Duration
	// Attempt, if not 0, bounds each attempt in place of the whole request.
	Attempt time.Duration
	// Resumes: the request, which has an Attempt, continues a stream that has ended. It looks for a member that has
	// room as long as its context lasts, while a new stream is refused with ErrOverloaded.
	Resumes bool
	// DeletesMany: the Write may delete any number of keys. Unless the caller has set a limit, it gets its time again as long
	// as a member is applying the log.
	DeletesMany bool
	// Lasting, if not nil, keeps the last attempt at a call of the kind Once open when the request ends.
	Lasting *Lasting
}

// mayBeForwarded reports whether a follower may pass the request on to the leader. Members is Local because it needs
// no leader, but a follower that knows one asks it.
func (q *request) mayBeForwarded() bool {
	return !q.Local || q.method == kvv1.Cluster_Members_FullMethodName
}
