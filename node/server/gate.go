package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"kv/node/auth"
	"kv/node/bounds"
	"kv/node/connlimit"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Gate is the one way into a node for the requests of clients, whatever their API and port. Each passes these steps:
//
//	enter   authenticates the caller and checks the cluster ID, once for a gRPC call
//	admit   validates, authorizes, counts and admits requests, and decides which member executes them
//	        (the service executes a request, or forward sends it to the leader)
//	finish  counts and audits the results, and frees what admit has taken
//
// A panic in between becomes the error of its request. All errors are those of package kverr: an adapter converts
// them for its API. The adapters are grpc.go, stream.go and direct.go.
type Gate struct {
	// ClusterID returns the ID of the node's cluster, "" while it has none.
	ClusterID func() string
	// ClusterVersion returns the cluster version. If it is nil, Limits.MaxFlatTxnOps does not apply.
	ClusterVersion func() uint32
	// Leads reports whether this member leads.
	Leads func() bool
	// Forward sends a call to the leader and waits for the response. Errors: the leader's, ErrNoLeader,
	// ErrNotLeader if the call was forwarded before, and those of a broken connection.
	Forward func(ctx context.Context, method string, req, resp proto.Message) error
	// WriteFailed is called once for each write of a client that fails. It must not block.
	WriteFailed func(error)

	Guard     *auth.Guard // nil in an open cluster
	Limits    Limits
	Admission *Admission
	Counts    *Counts // nil counts nothing
	Logger    *slog.Logger
	// Stopping ends when the server begins to shut down, and with it KV.Stream and the unary calls of clients that
	// wait for something to happen.
	Stopping context.Context

	// raftPort: the callers are members. The member that received a request from a client counts and audits it.
	raftPort bool
}

// enter runs serve for an authenticated caller, and finishes c with its error. missing is the error of a service
// without an implementation.
func (g *Gate) enter(ctx context.Context, c *call, missing error, serve func(context.Context) error) (err error) {
	if ctx, err = g.Authenticate(ctx); err != nil {
		return err
	}
	defer func() {
		c.err = err
		g.finish(ctx, c)
	}()
	defer g.Recover(&err)
	if err := cmp.Or(g.checkCluster(wantedCluster(ctx)), missing); err != nil {
		return err
	}
	return serve(ctx)
}

// Authenticate adds the caller to the context of a call. It counts and audits a refusal.
func (g *Gate) Authenticate(ctx context.Context) (_ context.Context, err error) {
	if g.Guard == nil {
		return ctx, nil
	}
	defer func() {
		if err != nil {
			g.finish(ctx, &call{err: err})
		}
	}()
	defer g.Recover(&err)
	caller, err := g.Guard.Authenticate(ctx)
	return caller.Context(ctx), err
}

// checkSender refuses the calls of a removed member on the Raft port. It may have opened their stream before.
func (g *Gate) checkSender(ctx context.Context) error {
	if !g.raftPort || g.Guard == nil {
		return nil
	}
	return g.Guard.CheckMember(ctx)
}

// admit decides on calls that arrived together, for a cluster or for "". It sets the error of those that it refuses.
// All of them must be finished.
func (g *Gate) admit(ctx context.Context, cluster string, calls ...*call) {
	caller, leads := auth.CallerOf(ctx), g.Leads()
	refusal, atLeader := cmp.Or(g.checkSender(ctx), caller.Err(), g.checkCluster(cluster)), caller.ErrAtLeader()
	for _, c := range calls {
		c.caller = caller
		c.err = cmp.Or(refusal, g.check(c))
		g.Counts.add(c.rule.count)
		c.forward = c.rule.leader && !leads
		if c.rule.leader && leads {
			c.err = cmp.Or(c.err, atLeader)
		}
	}
	g.Admission.admit(connection(ctx), calls)
}

// check validates and authorizes a call, and sets its rule and sizes.
func (g *Gate) check(c *call) (err error) {
	defer g.Recover(&err)
	txn, _ := c.request.(*kvv1.TxnRequest)
	c.size = sizeOf(c.request)
	c.memory = c.size + partsOf(txn)*bounds.Element
	limits := g.Limits
	// Below version 6, an older leader would refuse a large transaction.
	if txn != nil && (g.ClusterVersion == nil || g.ClusterVersion() < kvv1.Version6) {
		limits.MaxFlatTxnOps = 0
	}
	if c.rule, err = limits.rule(c.request); err != nil {
		return err
	}
	return c.caller.Authorize(c.request)
}

// forward lets the leader execute an admitted call.
func (g *Gate) forward(ctx context.Context, c *call) {
	m := methodOf(c.request)
	c.response = m.response.New().Interface()
	c.err = g.Forward(ctx, m.name, c.request, c.response)
}

// finish ends calls of one caller, each once.
func (g *Gate) finish(ctx context.Context, calls ...*call) {
	g.Admission.release(connection(ctx), calls)
	if g.raftPort {
		return
	}
	for _, c := range calls {
		g.Counts.fail(c.err)
		g.Guard.Audit(ctx, c.request, c.err)
		if c.rule.write && c.err != nil {
			g.WriteFailed(c.err)
		}
	}
}

// unary passes a request that has one response through the gate. execute is the method of its service.
func (g *Gate) unary(ctx context.Context, req proto.Message, missing error, execute func(context.Context) (proto.Message, error)) (proto.Message, error) {
	c := &call{request: req}
	err := g.enter(ctx, c, missing, func(ctx context.Context) error {
		if g.admit(ctx, "", c); c.err != nil {
			return c.err
		}
		if c.rule.waits && !g.raftPort {
			var cancel context.CancelFunc
			ctx, cancel = context.WithCancel(ctx)
			defer cancel()
			defer context.AfterFunc(g.Stopping, cancel)()
		}
		if c.forward {
			g.forward(ctx, c)
		} else {
			c.response, c.err = execute(ctx)
		}
		if !g.raftPort { // members read their responses at once
			connlimit.Hold(ctx, c.resultBytes())
		}
		return c.err
	})
	return c.response, err
}

// stream passes a request that has many responses through the gate. execute must admit the request before it
// executes it. The call ends when the caller's rights change.
func (g *Gate) stream(to grpc.ServerStream, missing error, execute func(*responseStream) error) error {
	c := new(call)
	return g.enter(to.Context(), c, missing, func(ctx context.Context) error {
		caller := auth.CallerOf(ctx)
		ctx, stop := caller.Watch(ctx)
		defer stop()
		if err := execute(&responseStream{to, ctx, g, c}); err != nil || ctx.Err() != nil {
			return cmp.Or(caller.Err(), err)
		}
		return nil
	})
}

// responseStream is the stream of a call with one request.
type responseStream struct {
	grpc.ServerStream
	ctx  context.Context
	gate *Gate
	call *call
}

func (s *responseStream) admit(req proto.Message) error {
	s.call.request = req
	s.gate.admit(s.ctx, "", s.call)
	return s.call.err
}

// Context implements grpc.ServerStream.
func (s *responseStream) Context() context.Context { return s.ctx }

// RecvMsg implements grpc.ServerStream. It admits the request.
func (s *responseStream) RecvMsg(req any) error {
	if err := s.ServerStream.RecvMsg(req); err != nil {
		return s.gate.Limits.explain(err)
	}
	return s.admit(req.(proto.Message))
}

// SendMsg implements grpc.ServerStream. It sends nothing to a caller whose rights have changed.
func (s *responseStream) SendMsg(m any) error {
	if err := s.call.caller.Err(); err != nil {
		return err
	}
	return s.ServerStream.SendMsg(m)
}

// Recover logs a panic and makes it an error: a request must not end the member. Each goroutine that works for a
// request defers it.
func (g *Gate) Recover(err *error) {
	if p := recover(); p != nil {
		g.Logger.Error("panic while serving a request", "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
		*err = kverr.ErrInternal.Withf("internal error: see the log of the member")
	}
}

// clusterKey is the metadata that names the cluster a request is for. A client that does not know it
// yet leaves it out.
const clusterKey = "kv-cluster"

func wantedCluster(ctx context.Context) string { return incoming(ctx, clusterKey) }

// checkCluster refuses a request for another cluster: the client may have learned the address when that
// cluster had a member there.
func (g *Gate) checkCluster(wanted string) error {
	if wanted == "" {
		return nil
	}
	if own := g.ClusterID(); own != "" && own != wanted {
		return kverr.ErrClusterMismatch.Withf("this node belongs to cluster %s, but the request is for cluster %s", own, wanted)
	}
	return nil
}

// forwardedKey is the metadata that marks a forwarded call.
const forwardedKey = "kv-forwarded"

// Forwarded reports whether a call was forwarded. It is never forwarded again: two members that each
// believe the other leads would loop.
func Forwarded(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, forwardedKey)) > 0
}

// WithForwarded marks the calls of a context as forwarded, and names their caller.
func WithForwarded(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(auth.Forward(ctx), forwardedKey, "1")
}
