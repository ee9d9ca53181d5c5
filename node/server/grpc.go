package server

import (
	"context"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"kv/proto/kverr"
)

// Register adds a service whose calls pass the gate, and end with a gRPC status. Each call goes to the implementation
// of that moment: a node serves before it is a member.
func (g *Gate) Register(r grpc.ServiceRegistrar, service Service) {
	d := *service.Desc
	d.Methods, d.Streams = slices.Clone(d.Methods), slices.Clone(d.Streams)
	for i, m := range d.Methods {
		d.Methods[i].Handler = g.unaryHandler(service, m.Handler)
	}
	for i, s := range d.Streams {
		d.Streams[i].Handler = g.streamHandler(service, s)
	}
	r.RegisterService(&d, nil)
}

func (g *Gate) unaryHandler(service Service, generated grpc.MethodHandler) grpc.MethodHandler {
	return func(_ any, ctx context.Context, decode func(any) error, outer grpc.UnaryServerInterceptor) (any, error) {
		if err := g.checkRelease(ctx); err != nil {
			return nil, kverr.ToStatus(err)
		}
		if !g.raftPort { // a stranger's request is not worth decoding; on the Raft port, outer must check the member first
			if _, err := g.Authenticate(ctx); err != nil {
				return nil, kverr.ToStatus(err)
			}
		}
		current, missing := service.Implementation()
		checked := func(req any) error {
			err := g.decode(decode, req)
			if err != nil {
				g.finish(ctx, &call{err: err})
			}
			return kverr.ToStatus(err)
		}
		return generated(current, ctx, checked, chain(outer, func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, execute grpc.UnaryHandler) (any, error) {
			resp, err := g.unary(ctx, req.(proto.Message), missing, func(ctx context.Context) (proto.Message, error) {
				resp, err := execute(ctx, req)
				m, _ := resp.(proto.Message)
				return m, err
			})
			return resp, kverr.ToStatus(err)
		}))
	}
}

func (g *Gate) decode(decode func(any) error, req any) (err error) {
	defer g.Recover(&err)
	return g.Limits.explain(decode(req))
}

func chain(outer, inner grpc.UnaryServerInterceptor) grpc.UnaryServerInterceptor {
	if outer == nil {
		return inner
	}
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		return outer(ctx, req, info, func(ctx context.Context, req any) (any, error) { return inner(ctx, req, info, handle) })
	}
}

func (g *Gate) streamHandler(service Service, d grpc.StreamDesc) grpc.StreamHandler {
	return func(_ any, to grpc.ServerStream) error {
		if err := g.checkRelease(to.Context()); err != nil {
			return kverr.ToStatus(err)
		}
		current, missing := service.Implementation()
		if !d.ClientStreams {
			return kverr.ToStatus(g.stream(to, missing, func(s *responseStream) error { return d.Handler(current, s) }))
		}
		return kverr.ToStatus(g.enter(to.Context(), new(call), missing, func(ctx context.Context) error {
			ctx = context.WithValue(ctx, gateKey{}, g)
			return d.Handler(current, LocalStream{ServerStream: to, Ctx: ctx, Send: to.SendMsg, Receive: to.RecvMsg})
		}))
	}
}

// gateKey is the key of the gate that a stream of requests has entered, and that its handler must pass each request
// to. Each port has its own.
type gateKey struct{}
