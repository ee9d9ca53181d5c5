package server

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

// Another API on the client port translates its calls, and makes them through the methods of this file. They take the
// same path as calls from the network. Their context must be that of the client's call, and their errors are statuses.

// handlers are the methods of the services, with the interceptor, by their full names.
type handlers struct {
	unary   map[string]grpc.MethodHandler
	streams map[string]grpc.StreamHandler
}

// RegisterService implements grpc.ServiceRegistrar.
func (h handlers) RegisterService(d *grpc.ServiceDesc, _ any) {
	for _, m := range d.Methods {
		h.unary["/"+d.ServiceName+"/"+m.MethodName] = m.Handler
	}
	for _, s := range d.Streams {
		h.streams["/"+d.ServiceName+"/"+s.StreamName] = s.Handler
	}
}

// RegisterService adds a service of another API, before Serve. Its calls must use Authenticate.
func (s *Server) RegisterService(d *grpc.ServiceDesc, implementation any) {
	s.grpc.RegisterService(d, implementation)
}

// Authenticate adds the caller to the context of a call.
func (s *Server) Authenticate(ctx context.Context) (context.Context, error) {
	ctx, err := s.interceptor.authenticate(ctx)
	return ctx, s.interceptor.end(ctx, nil, err)
}

// Admit validates, authorizes and counts a request that the other API executes itself, until release is called.
func (s *Server) Admit(ctx context.Context, req proto.Message) (release func(), err error) {
	if ctx, err = s.interceptor.authenticate(ctx); err == nil {
		_, release, err = s.interceptor.admit(ctx, req)
	}
	return release, s.interceptor.end(ctx, nil, err)
}

// Call makes a unary call. The response must not be modified.
func (s *Server) Call(ctx context.Context, method string, req proto.Message) (any, error) {
	skipDecoding := func(any) error { return nil }
	return s.handlers.unary[method](nil, ctx, skipDecoding, func(ctx context.Context, _ any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		return handle(ctx, req)
	})
}

// CallStream makes a call that has one request, and passes its responses to send.
func (s *Server) CallStream(ctx context.Context, method string, req proto.Message, send func(any) error) error {
	return s.handlers.streams[method](nil, LocalStream{Ctx: ctx, Send: send, Receive: func(m any) error {
		proto.Merge(m.(proto.Message), req)
		return nil
	}})
}

// Stopping returns a context that ends when the server begins to shut down.
func (s *Server) Stopping() context.Context { return s.interceptor.Stopping }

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
