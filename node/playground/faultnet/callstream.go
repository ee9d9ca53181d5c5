package faultnet

import (
	"context"

	"google.golang.org/grpc"

	kvv1 "kv/proto/kv/v1"
)

// callStream is a stream that carries one call after another: the next request is sent after the
// response to the last one. The network treats each of them as a unary call.
type callStream struct {
	grpc.ClientStream
	ctx              context.Context // the caller's: that of the stream ends before an error has passed the link
	n                *Network
	from, to, method string
	// open opens another such stream.
	open func(context.Context) (grpc.ClientStream, error)
	// request is that of the current call. unsent is the same if RecvMsg sends it, and nil if SendMsg has sent it.
	request, unsent any
	// heartbeat is the request of the current call if that is a heartbeat.
	heartbeat *kvv1.AppendEntriesRequest
}

func (s *callStream) begin(ctx context.Context) (grpc.ClientStream, error) {
	inner, err := s.open(ctx)
	if err != nil {
		return nil, err
	}
	s.ClientStream, s.ctx = inner, ctx
	return s, nil
}

// SendMsg sends a request. If it has to pass a link, RecvMsg sends it: callers expect SendMsg to
// wait for flow control only.
func (s *callStream) SendMsg(msg any) error {
	s.request, s.heartbeat = msg, nil
	if req, ok := msg.(*kvv1.AppendEntriesRequest); ok && isHeartbeat(req) {
		s.heartbeat = req
	}
	if s.n.active.Load() && s.to != "" {
		s.unsent = msg
		return nil
	}
	return s.ClientStream.SendMsg(msg)
}

// RecvMsg receives the response.
func (s *callStream) RecvMsg(reply any) error {
	c := call{n: s.n, from: s.from, to: s.to, method: s.method, request: s.request}
	request := s.unsent
	s.request, s.unsent = nil, nil
	c.invoke = func(_ context.Context, reply any) error { return exchange(s.ClientStream, request, reply) }
	switch {
	case s.heartbeat == nil:
		return c.run(s.ctx, request, reply)
	case request == nil || !c.intercepted(false):
		// A hold that begins now must not catch the response: the leader would send no more heartbeats, and step down.
		return c.invoke(s.Context(), reply)
	default:
		c.invoke = s.onNewStream(s.heartbeat) // it may last longer than this call, and the next call needs the stream
		return c.heartbeat(s.Context(), s.heartbeat, reply.(*kvv1.AppendEntriesResponse))
	}
}

// exchange sends a request, unless it is nil, and receives the response.
func exchange(stream grpc.ClientStream, request, reply any) error {
	if request != nil {
		_ = stream.SendMsg(request) // RecvMsg returns the cause of a failure
	}
	return stream.RecvMsg(reply)
}

// onNewStream returns a function that makes a call on a stream of its own.
func (s *callStream) onNewStream(req any) func(context.Context, any) error {
	return func(ctx context.Context, reply any) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		stream, err := s.open(ctx)
		if err != nil {
			return err
		}
		return exchange(stream, req, reply)
	}
}
