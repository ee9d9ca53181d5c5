package playground

import (
	"context"
	"slices"

	"google.golang.org/grpc"

	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// claimedEntries is how many entries a node that lies about its log adds to its real ones.
const claimedEntries = 1_000_000

// Lies returns the lies that were injected since the cluster was founded, each once, also those that were healed. After
// a lie, only Reset is sure to lead to a healthy cluster.
func (c *Cluster) Lies() []fault.Fault {
	c.witness.mu.Lock()
	defer c.witness.mu.Unlock()
	return slices.Clone(c.witness.lies)
}

// checkLie returns an error if a lie is invalid, or could destroy data that is meant to stay.
func (c *Cluster) checkLie(f fault.Fault) error {
	switch {
	case f.About != fault.AboutDisk && f.About != fault.AboutLog:
		return kverr.ErrInvalid.Withf("a node can lie about its disk or its log, not about %q", f.About)
	case !c.Disposable():
		return kverr.ErrInvalid.Withf("a lie can destroy data, and this playground keeps its data in %s: "+
			"start one without -data", c.dir)
	}
	return c.exist(f.Node)
}

// lieAboutLog intercepts the calls of a node. While the node lies about its log, its requests for votes claim a last
// entry that no voter can beat: one of the very term that the node wants to lead, and far behind its real one.
func (s *slot) lieAboutLog(
	ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker,
	opts ...grpc.CallOption,
) error {
	switch r := req.(type) {
	case *kvv1.RequestVoteRequest:
		if s.liesAboutLog() {
			r.LastLogTerm, r.LastLogIndex = r.Term, r.LastLogIndex+claimedEntries
		}
	case *kvv1.RequestPreVoteRequest:
		if s.liesAboutLog() {
			r.LastLogTerm, r.LastLogIndex = r.Term, r.LastLogIndex+claimedEntries
		}
	}
	return invoke(ctx, method, req, reply, cc, opts...)
}

func (s *slot) liesAboutLog() bool {
	s.faultsMu.Lock()
	defer s.faultsMu.Unlock()
	return slices.ContainsFunc(s.faults, func(f fault.Fault) bool { return f.About == fault.AboutLog })
}
