package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"kv/node/auth"
	"kv/proto/kverr"
)

// Interceptor does what all calls of the client API share, on both ports of a node: it recovers from
// panics, authenticates the caller, checks the cluster ID, validates, authorizes and admits the request, and
// forwards it if only the leader can answer it. Errors become statuses.
type Interceptor struct {
	// ClusterID returns the ID of the node's cluster, "" while it has none.
	ClusterID func() string
	// Leads reports whether this member leads.
	Leads func() bool
	// Forward sends a call to the leader and waits for the response. Errors: the leader's, ErrNoLeader,
	// ErrNotLeader if the call was forwarded before, and those of a broken connection.
	Forward func(ctx context.Context, method string, req, resp proto.Message) error
	// WriteFailed is called with the error of a write. It must not block.
	WriteFailed func(error)

	Guard     *auth.Guard // nil in an open cluster
	Limits    Limits
	Admission *Admission
	Counts    *Counts // nil counts nothing
	Logger    *slog.Logger
	// Stopping ends when the server begins to shut down, and with it the unary calls that wait for
	// something to happen.
	Stopping context.Context

	raftPort bool // the callers are members
}

// Register adds a service whose calls pass the interceptor. Each call goes to the implementation of that
// moment: a node serves before it is a member.
func (i *Interceptor) Register(r grpc.ServiceRegistrar, service Service) {
	d := *service.Desc
	d.Methods = slices.Clone(d.Methods)
	for n := range d.Methods {
		handle := d.Methods[n].Handler
		d.Methods[n].Handler = func(_ any, ctx context.Context, decode func(any) error, outer grpc.UnaryServerInterceptor) (any, error) {
			if !i.raftPort { // before the request is read: a stranger's is not worth decoding
				var err error
				if ctx, err = i.authenticate(ctx); err != nil {
					return nil, i.end(ctx, nil, err)
				}
			}
			current, missing := service.Implementation()
			return handle(current, ctx, decode, chain(outer, i.unary(missing)))
		}
	}
	d.Streams = slices.Clone(d.Streams)
	for n := range d.Streams {
		handle, clientStreams := d.Streams[n].Handler, d.Streams[n].ClientStreams
		d.Streams[n].Handler = func(_ any, to grpc.ServerStream) error {
			current, missing := service.Implementation()
			return i.stream(to, missing, clientStreams, func(to grpc.ServerStream) error { return handle(current, to) })
		}
	}
	r.RegisterService(&d, nil)
}

// authenticate adds the caller to the context of a call.
func (i *Interceptor) authenticate(ctx context.Context) (context.Context, error) {
	if i.Guard == nil {
		return ctx, nil
	}
	caller, err := i.Guard.Authenticate(ctx)
	return caller.Context(ctx), err
}

// end counts and audits a call that has ended, and returns its error as a status.
func (i *Interceptor) end(ctx context.Context, req any, err error) error {
	i.Counts.fail(err)
	if !i.raftPort {
		i.Guard.Audit(ctx, req, err)
	}
	return kverr.ToStatus(err)
}

func chain(outer, inner grpc.UnaryServerInterceptor) grpc.UnaryServerInterceptor {
	if outer == nil {
		return inner
	}
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		return outer(ctx, req, info, func(ctx context.Context, req any) (any, error) { return inner(ctx, req, info, handle) })
	}
}

// unary returns the interceptor of unary calls. missing is the error of a service without an
// implementation.
func (i *Interceptor) unary(missing error) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (resp any, err error) {
		defer func() { err = i.end(ctx, req, err) }()
		defer i.recovered(&err)
		if i.raftPort { // after the transport has checked the member
			if ctx, err = i.authenticate(ctx); err != nil {
				return nil, err
			}
		}
		if err := cmp.Or(i.sameCluster(ctx), missing); err != nil {
			return nil, err
		}
		r, release, err := i.admit(ctx, req)
		if err != nil {
			return nil, err
		}
		defer release()
		if r.waits {
			var cancel context.CancelFunc
			ctx, cancel = context.WithCancel(ctx)
			defer cancel()
			defer context.AfterFunc(i.Stopping, cancel)()
		}
		return i.serve(ctx, r, info.FullMethod, req, handle)
	}
}

// serve lets the service answer a request, or the leader.
func (i *Interceptor) serve(ctx context.Context, r rule, method string, req any, handle grpc.UnaryHandler) (resp any, err error) {
	switch {
	case !r.leader:
		resp, err = handle(ctx, req)
	case !i.Leads():
		answer := responseOf(method)
		resp, err = answer, i.Forward(ctx, method, req.(proto.Message), answer)
	default:
		if err = auth.CallerOf(ctx).ErrAtLeader(); err == nil {
			resp, err = handle(ctx, req)
		}
	}
	if r.write && err != nil {
		i.WriteFailed(err)
	}
	return resp, err
}

// responseOf returns an empty response of a method, which is given as "/SERVICE/METHOD".
func responseOf(method string) proto.Message {
	name := protoreflect.FullName(strings.ReplaceAll(method[1:], "/", "."))
	d, err := protoregistry.GlobalFiles.FindDescriptorByName(name)
	if err != nil {
		panic(err) // it was called
	}
	kind, err := protoregistry.GlobalTypes.FindMessageByName(d.(protoreflect.MethodDescriptor).Output().FullName())
	if err != nil {
		panic(err)
	}
	return kind.New().Interface()
}

// admit validates, authorizes and counts a request, until release is called.
func (i *Interceptor) admit(ctx context.Context, req any) (r rule, release func(), err error) {
	r, err = i.Limits.rule(req)
	i.Counts.add(r.count)
	if caller := auth.CallerOf(ctx); err == nil {
		err = cmp.Or(caller.Err(), caller.Authorize(req))
	}
	if err != nil {
		return r, nil, err
	}
	release, err = i.Admission.admit(ctx, r.class, proto.Size(req.(proto.Message)))
	return r, release, err
}

// stream serves a call with streams. The messages of a client's stream are for its service to check.
func (i *Interceptor) stream(to grpc.ServerStream, missing error, clientStreams bool, handle func(grpc.ServerStream) error) (err error) {
	defer func() { err = i.end(to.Context(), nil, err) }()
	defer i.recovered(&err)
	ctx, err := i.authenticate(to.Context())
	if err := cmp.Or(err, i.sameCluster(ctx), missing); err != nil {
		return err
	}
	if clientStreams {
		return handle(withContext(ctx, to))
	}
	caller := auth.CallerOf(ctx)
	ctx, stop := caller.Watch(ctx)
	defer stop()
	s := &serverStream{ServerStream: withContext(ctx, to), interceptor: i, caller: caller}
	defer func() {
		if s.release != nil {
			s.release()
		}
	}()
	if err := handle(s); err != nil || ctx.Err() != nil {
		return cmp.Or(caller.Err(), err)
	}
	return nil
}

func withContext(ctx context.Context, s grpc.ServerStream) grpc.ServerStream {
	return LocalStream{ServerStream: s, Ctx: ctx, Send: s.SendMsg, Receive: s.RecvMsg}
}

// serverStream admits the request when the service receives it. It counts until the call ends.
type serverStream struct {
	grpc.ServerStream
	interceptor *Interceptor
	caller      *auth.Caller
	release     func()
}

// SendMsg implements grpc.ServerStream.
func (s *serverStream) SendMsg(m any) error {
	if err := s.caller.Err(); err != nil {
		return err
	}
	return s.ServerStream.SendMsg(m)
}

// RecvMsg implements grpc.ServerStream.
func (s *serverStream) RecvMsg(req any) error {
	err := s.ServerStream.RecvMsg(req)
	if err == nil {
		_, s.release, err = s.interceptor.admit(s.Context(), req)
	}
	return err
}

// recovered makes a panic an error. It is to be deferred. A request must not end the member.
func (i *Interceptor) recovered(err *error) {
	if p := recover(); p != nil {
		*err = i.panicked(p)
	}
}

// panicked logs a panic and returns the error for its request.
func (i *Interceptor) panicked(p any) error {
	i.Logger.Error("panic while serving a request", "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
	return kverr.ErrInternal.Withf("internal error: see the log of the member")
}

// clusterKey is the metadata that names the cluster a request is for. A client that does not know it
// yet leaves it out.
const clusterKey = "kv-cluster"

// sameCluster refuses a request for another cluster: the client may have learned the address when that
// cluster had a member there.
func (i *Interceptor) sameCluster(ctx context.Context) error {
	if wanted := metadata.ValueFromIncomingContext(ctx, clusterKey); len(wanted) > 0 {
		return i.checkCluster(wanted[0])
	}
	return nil
}

func (i *Interceptor) checkCluster(wanted string) error {
	if own := i.ClusterID(); own != "" && own != wanted {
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
