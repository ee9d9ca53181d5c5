// Package reuse makes one unary call after the other on the same gRPC stream. To set up and take down a stream costs
// more than the two messages of a small call.
//
// On the wire, a unary call is a stream with one request. So a server that answers every request of a stream still
// serves unary callers, and needs no second method. A server of an earlier release answers nothing before the caller
// has closed its side. A caller tells the two apart by the response header, which only the first kind sends at once.
package reuse

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// Registrar registers services so that one of their unary methods takes many requests on a stream. The server's stream
// interceptors see such a stream, and its unary interceptors do not see its calls.
type Registrar struct {
	grpc.ServiceRegistrar
	Method  string        // "/SERVICE/METHOD"
	Request proto.Message // of the method's type
}

// RegisterService implements grpc.ServiceRegistrar.
func (r Registrar) RegisterService(service *grpc.ServiceDesc, implementation any) {
	d := *service
	for i, m := range service.Methods {
		if "/"+d.ServiceName+"/"+m.MethodName == r.Method {
			d.Methods = slices.Concat(d.Methods[:i], d.Methods[i+1:])
			d.Streams = append(slices.Clip(d.Streams), grpc.StreamDesc{
				StreamName: m.MethodName, Handler: r.serve(m.Handler), ClientStreams: true, ServerStreams: true,
			})
		}
	}
	r.ServiceRegistrar.RegisterService(&d, implementation)
}

// serve passes each request of a stream to the unary handler. An error ends the stream.
func (r Registrar) serve(handle grpc.MethodHandler) grpc.StreamHandler {
	return func(service any, stream grpc.ServerStream) error {
		ctx := stream.Context()
		if _, unary := ctx.Deadline(); !unary { // the streams of a Pool have no deadline
			if err := stream.SendHeader(nil); err != nil {
				return err
			}
		}
		for {
			req := r.Request.ProtoReflect().New().Interface()
			if err := stream.RecvMsg(req); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
			decode := func(m any) error { proto.Merge(m.(proto.Message), req); return nil }
			resp, err := handle(service, ctx, decode, nil)
			if err != nil {
				return err
			}
			if err := stream.SendMsg(resp); err != nil {
				return err
			}
		}
	}
}

// maxRest is how long a stream stays open without a call. It is short: a server that stops waits for its streams.
const maxRest = 250 * time.Millisecond

// ErrNoStream is the error of a call that must be made as a unary one.
var ErrNoStream = errors.New("no stream has answered the call")

// Pool has streams to one method. It needs no closing, and is safe for concurrent use.
//
// A stream carries one call at a time, and returns to the pool only after that call's response. So a response is always
// to the caller's own request, which the server received after the call had begun.
type Pool struct {
	Conn   grpc.ClientConnInterface
	Method string

	mu      sync.Mutex
	free    []*stream // guarded by mu; the one used last is the last
	opening bool      // guarded by mu
}

type stream struct {
	grpc.ClientStream
	cancel context.CancelFunc
	rest   *time.Timer // calls Pool.drop
}

// Call makes a call on a free stream. If there is none, it has one opened for later calls, and returns ErrNoStream. It
// also returns that if the stream breaks, so the call must be one that may be repeated. sent reports whether the server
// may have received the request. Other errors are those of a unary call.
func (p *Pool) Call(ctx context.Context, req, resp proto.Message) (sent bool, err error) {
	if ctx.Err() != nil {
		return false, status.FromContextError(ctx.Err()).Err()
	}
	s := p.take()
	if s == nil {
		return false, ErrNoStream
	}
	stop := context.AfterFunc(ctx, s.cancel)
	if err = s.SendMsg(req); err == nil || errors.Is(err, io.EOF) { // after io.EOF, RecvMsg returns the reason
		err = s.RecvMsg(resp)
	}
	if stop() && err == nil {
		p.put(s)
		return true, nil
	}
	s.cancel()
	switch {
	case err == nil || len(status.Convert(err).Details()) > 0: // kv's own errors have details
		return true, err
	case ctx.Err() != nil:
		return true, status.FromContextError(ctx.Err()).Err()
	default:
		return true, ErrNoStream
	}
}

// take returns a free stream, or nil.
func (p *Pool) take() *stream {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.free) - 1; last >= 0 {
		s := p.free[last]
		p.free = slices.Delete(p.free, last, last+1)
		return s
	}
	if !p.opening {
		p.opening = true
		go p.open()
	}
	return nil
}

func (p *Pool) put(s *stream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, s)
	s.rest.Reset(maxRest)
}

// drop closes a stream unless it has a call.
func (p *Pool) drop(s *stream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.free, s); i >= 0 {
		p.free = slices.Delete(p.free, i, i+1)
		s.cancel()
	}
}

// open adds a stream to the pool if the server sends its header in time.
func (p *Pool) open() {
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.opening = false
	}()
	ctx, cancel := context.WithCancel(context.Background())
	late := time.AfterFunc(maxRest, cancel)
	opened, err := p.Conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, p.Method)
	accepted := false
	if err == nil {
		header, _ := opened.Header() // nil if the stream has ended
		accepted = header != nil
	}
	if !late.Stop() || !accepted {
		cancel()
		return
	}
	s := &stream{ClientStream: opened, cancel: cancel}
	s.rest = time.AfterFunc(maxRest, func() { p.drop(s) })
	p.put(s)
}
