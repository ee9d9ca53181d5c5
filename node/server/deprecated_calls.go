package server

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"kv/proto/kverr"
	"kv/proto/wire"
)

// Interceptor is the former name of Gate.
//
// Deprecated: Use Gate.
type Interceptor = Gate

// Call is a request with its result.
//
// Deprecated: No function takes or returns it.
type Call struct {
	Request                wire.Message
	Response               proto.Message
	Revision, AppliedIndex uint64
	Err                    error
}

// Authenticate is Gate.Authenticate with a status as its error.
//
// Deprecated: Use Gate.Authenticate.
func (s *Server) Authenticate(ctx context.Context) (context.Context, error) {
	ctx, err := s.gate.Authenticate(ctx)
	return ctx, kverr.ToStatus(err)
}

// Admit is Gate.Admit with a status as its error.
//
// Deprecated: Use Gate.Admit.
func (s *Server) Admit(ctx context.Context, req proto.Message) (release func(), err error) {
	release, err = s.gate.Admit(ctx, req)
	return release, kverr.ToStatus(err)
}

// Call makes a unary call by the name of its method. Its error is a status.
//
// Deprecated: Use Do.
func (s *Server) Call(ctx context.Context, method string, req proto.Message) (any, error) {
	return s.handlers().unary[method](nil, ctx, copyOf(req), nil)
}

// CallStream is Call for a method with many responses, which it passes to send.
//
// Deprecated: Use DoStream.
func (s *Server) CallStream(ctx context.Context, method string, req proto.Message, send func(any) error) error {
	return s.handlers().streams[method](nil, LocalStream{Ctx: ctx, Send: send, Receive: copyOf(req)})
}

func copyOf(req proto.Message) func(any) error {
	return func(m any) error {
		proto.Merge(m.(proto.Message), req)
		return nil
	}
}

// handlers are the gRPC handlers of methods, by their full names.
type handlers struct {
	unary   map[string]grpc.MethodHandler
	streams map[string]grpc.StreamHandler
}

func (s *Server) handlers() handlers {
	h := handlers{make(map[string]grpc.MethodHandler), make(map[string]grpc.StreamHandler)}
	for _, service := range s.services {
		s.gate.Register(h, service)
	}
	return h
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
