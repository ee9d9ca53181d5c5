package server

import (
	"context"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"kv/proto/kverr"
)

// Another API on the client port translates its requests, and passes them to the gate with the functions of this file.
// Their context must be that of the client's call.

// RegisterService adds a service of another API, before Serve. Its calls must use Gate.Authenticate and Gate.Recover.
func (s *Server) RegisterService(d *grpc.ServiceDesc, implementation any) {
	s.grpc.RegisterService(d, implementation)
}

// Gate returns the gate of the client port.
func (s *Server) Gate() *Gate { return s.gate }

// Stopping returns a context that ends when the server begins to shut down.
func (s *Server) Stopping() context.Context { return s.gate.Stopping }

// Do passes a request through the gate to a unary method, such as kvv1.KVServer.Put. The response must not be
// modified. Errors are those of package kverr.
func (s *Server) Do[S any, Req, Resp proto.Message](
	ctx context.Context, method func(S, context.Context, Req) (Resp, error), req Req,
) (Resp, error) {
	service, missing := s.implementation(req)
	gate := *s.gate
	gate.ClusterVersion = nil // long transactions are only for kv's own API
	resp, err := gate.unary(ctx, req, missing, func(ctx context.Context) (proto.Message, error) {
		return method(service.(S), ctx, req)
	})
	if err != nil {
		var none Resp
		return none, kverr.From(err)
	}
	return resp.(Resp), nil
}

// DoStream is Do for a method with many responses, such as kvv1.KVServer.List. It passes them to send, and returns
// the error of send as it is.
func (s *Server) DoStream[S any, Req proto.Message, Resp any](
	ctx context.Context, method func(S, Req, grpc.ServerStreamingServer[Resp]) error,
	req Req, send func(*Resp) error,
) error {
	service, missing := s.implementation(req)
	to := LocalStream{Ctx: ctx, Send: func(m any) error { return send(m.(*Resp)) }}
	return s.gate.stream(to, missing, func(to *responseStream) error {
		if err := to.admit(req); err != nil {
			return err
		}
		return method(service.(S), req, &grpc.GenericServerStream[Req, Resp]{ServerStream: to})
	})
}

// implementation returns the service that takes a request.
func (s *Server) implementation(req proto.Message) (any, error) {
	name := methodOf(req).service
	i := slices.IndexFunc(s.services, func(s Service) bool { return s.Desc.ServiceName == name })
	if i < 0 {
		return nil, errUnknownRequest(req)
	}
	return s.services[i].Implementation()
}

// Admit passes a request through the gate that the other API executes itself. It is in flight until finish is called.
func (g *Gate) Admit(ctx context.Context, req proto.Message) (finish func(), err error) {
	if ctx, err = g.Authenticate(ctx); err != nil {
		return nil, err
	}
	c := &call{request: req}
	if g.admit(ctx, wantedCluster(ctx), c); c.err != nil {
		g.finish(ctx, c)
		return nil, c.err
	}
	return func() { g.finish(ctx, c) }, nil
}

// LocalStream is a grpc.ServerStream of functions. ServerStream is needed only for headers and trailers.
type LocalStream struct {
	grpc.ServerStream
	Ctx           context.Context
	Send, Receive func(any) error
}

// Context implements grpc.ServerStream.
func (s LocalStream) Context() context.Context { return s.Ctx }

// SendMsg implements grpc.ServerStream.
func (s LocalStream) SendMsg(m any) error { return s.Send(m) }

// RecvMsg implements grpc.ServerStream.
func (s LocalStream) RecvMsg(m any) error { return s.Receive(m) }
