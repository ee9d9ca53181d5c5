package route

import (
	"time"

	kvv1 "kv/proto/kv/v1"
)

// Options say where a request may go, and how often.
type Options struct {
	// Kind says whether the request may be sent again. On etcd, which has no request IDs, a Write counts as Once.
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
	// AttemptTimeout, if not 0, bounds each attempt in place of the whole request.
	AttemptTimeout time.Duration
	// Resumes: the request, which has an AttemptTimeout, continues a stream that has ended. It looks for a member that
	// has room as long as its context lasts, while a new stream is refused with ErrOverloaded.
	Resumes bool
	// Last has addresses that are tried after all others, in this order.
	Last []string
	// RoundFailed, if not nil, gets the error of each round after which the request goes on.
	RoundFailed func(error)
	// DeletesMany: the Write may delete any number of keys. Unless the caller has set a limit, it gets its time again
	// as long as a member is applying the log.
	DeletesMany bool
	// Lasting, if not nil, keeps the last attempt at a call of the kind Once open when the request ends.
	Lasting *Lasting

	// The other options follow from the gRPC method; see forMethod.

	// prefersLeader: the request is Local because it needs no leader, but a follower that knows one forwards it.
	prefersLeader bool
	// checksRelease: the answer names the release of the member, so the request needs no check first; see version.go.
	checksRelease bool
	// transfersLeadership: an attempt may take effect after it was refused; see attempts.noteFailedTransfer.
	transfersLeadership bool
	// mayIdle: the stream waits for something to happen, so a wait for its next message is no wait for the cluster.
	mayIdle bool
}

// forMethod adds the options of a gRPC method, which is given by its full name.
func (o Options) forMethod(method string) Options {
	switch method {
	case kvv1.Cluster_Members_FullMethodName:
		o.prefersLeader = true
	case kvv1.Cluster_Status_FullMethodName:
		o.checksRelease = true
	case kvv1.Cluster_TransferLeadership_FullMethodName:
		o.transfersLeadership = true
	case kvv1.KV_Watch_FullMethodName, kvv1.Cluster_Events_FullMethodName:
		o.mayIdle = true
	}
	return o
}

// mayBeForwarded reports whether a follower may pass the request on to the leader.
func (o Options) mayBeForwarded() bool { return !o.Local || o.prefersLeader }

// forCluster adapts the options to the Router's cluster, which must be known by now.
func (r *Router) forCluster(o Options) Options {
	if o.Kind == Write && r.cfg.Etcd != nil && r.cfg.Etcd.HasCluster(r.members.clusterID()) {
		o.Kind = Once
	}
	return o
}
