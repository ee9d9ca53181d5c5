package etcd

import (
	"cmp"
	"context"
	"io"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
)

// sender passes a message to the receiver of a stream, and waits until that has taken it.
type sender func(proto.Message) error

// stream is a grpc.ClientStream with one request, which server.stream answers.
type stream struct {
	ctx      context.Context
	server   server
	method   string
	messages chan proto.Message
	err      error // set before messages is closed
}

// SendMsg implements grpc.ClientStream.
func (s *stream) SendMsg(req any) error {
	req = proto.Clone(req.(proto.Message)) // the caller may change it for the next stream
	go func() {
		defer close(s.messages)
		ctx, cancel := context.WithCancel(s.ctx)
		defer cancel()
		s.err = cmp.Or(translate(s.server.stream(ctx, s.method, req, s.send)), io.EOF)
	}()
	return nil
}

func (s *stream) send(m proto.Message) error {
	select {
	case s.messages <- m:
		return nil
	case <-s.ctx.Done():
		return s.ctx.Err()
	}
}

// RecvMsg implements grpc.ClientStream.
func (s *stream) RecvMsg(into any) error {
	m, ok := <-s.messages
	if !ok {
		return s.err
	}
	set(into, m)
	return nil
}

// Context implements grpc.ClientStream.
func (s *stream) Context() context.Context { return s.ctx }

// CloseSend implements grpc.ClientStream.
func (s *stream) CloseSend() error { return nil }

// Header implements grpc.ClientStream.
func (s *stream) Header() (metadata.MD, error) { return nil, nil }

// Trailer implements grpc.ClientStream.
func (s *stream) Trailer() metadata.MD { return nil }
