package faultnet

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	kvv1 "kv/proto/kv/v1"
)

// window is how many messages of a stream may be in flight before its sender waits. A pipeline of
// appends has no more.
const window = 64

// stream passes the messages of a stream through the network, such as the chunks of a snapshot or
// appends that overlap. A goroutine forwards the messages once they are delivered.
type stream struct {
	grpc.ClientStream
	endpoints
	n      *Network
	method string
	single bool // there is one response
	// ctx ends with the caller's, and when the network breaks the stream; its cause is the error.
	ctx    context.Context
	cancel context.CancelCauseFunc

	intercepted atomic.Bool    // messages are sent through queue
	call        atomic.Uint64  // ID of the first message
	queue       chan streamMsg // messages to forward
	done        chan struct{}  // closed when forward ends
	responses   chan arrival   // nil until a response is intercepted; see RecvMsg

	mu      sync.Mutex
	appends []*kvv1.AppendEntriesRequest // guarded by mu; those without a response, the oldest first
}

// streamMsg is a message to forward, or the end of the stream.
type streamMsg struct {
	pending *pending
	msg     any // nil for the end
}

// errStopped ends the streams when the playground stops.
var errStopped = status.Error(codes.Unavailable, "the playground stopped")

// errLost ends a stream that has lost a message in either direction.
var errLost = status.Error(codes.Unavailable, "the connection broke: a message was lost")

func newStream(ctx context.Context, n *Network, e endpoints, method string) *stream {
	s := &stream{endpoints: e, n: n, method: method, queue: make(chan streamMsg, window), done: make(chan struct{})}
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	return s
}

// SendMsg sends a message. Only the first one can be lost at random, which breaks the stream: TCP
// never omits a part of a stream.
func (s *stream) SendMsg(msg any) error {
	if request, ok := msg.(*kvv1.AppendEntriesRequest); ok {
		s.mu.Lock()
		s.appends = append(s.appends, request)
		s.mu.Unlock()
	}
	first := !s.intercepted.Load()
	if first && (!s.n.active.Load() || s.to == "" || !s.n.spawn(s.forward)) {
		return s.ClientStream.SendMsg(msg)
	}
	s.intercepted.Store(true)
	m := describe(s.method, msg)
	m.From, m.To, m.Call = s.from, s.to, s.call.Load()
	p := s.n.send(m, first)
	s.call.Store(p.Call)
	return s.enqueue(streamMsg{p, msg})
}

// CloseSend ends the stream after the messages in flight.
func (s *stream) CloseSend() error {
	if !s.intercepted.Load() {
		return s.ClientStream.CloseSend()
	}
	_ = s.enqueue(streamMsg{}) // RecvMsg returns the error
	return nil
}

// enqueue waits for space in the queue. As in gRPC, io.EOF means that RecvMsg returns the error.
func (s *stream) enqueue(m streamMsg) error {
	select {
	case s.queue <- m:
	case <-s.done:
		s.discard(m.pending)
	}
	select {
	case <-s.done: // forward may have looked into the queue for the last time
		s.takeBack()
		return io.EOF
	default:
		return nil
	}
}

// takeBack takes the messages off their link that will not be forwarded.
func (s *stream) takeBack() {
	for {
		select {
		case m := <-s.queue:
			s.discard(m.pending)
		default:
			return
		}
	}
}

// discard takes a message off its link that nobody will receive. It may be nil.
func (s *stream) discard(p *pending) {
	if p != nil {
		s.n.giveUp(p)
	}
}

// forward forwards the delivered messages until the stream ends.
func (s *stream) forward() {
	defer s.takeBack()
	defer close(s.done)
	defer context.AfterFunc(s.n.ctx, func() { s.cancel(errStopped) })()
	for {
		select {
		case m := <-s.queue:
			err := s.forwardOne(m)
			if err != nil && !errors.Is(err, io.EOF) {
				s.cancel(err)
			}
			if err != nil || m.msg == nil {
				return
			}
		case <-s.ctx.Done():
			return
		case <-s.ClientStream.Context().Done():
			return
		}
	}
}

func (s *stream) forwardOne(m streamMsg) error {
	if m.msg == nil {
		return s.ClientStream.CloseSend()
	}
	select {
	case <-m.pending.delivered:
		return s.ClientStream.SendMsg(m.msg)
	case <-m.pending.lost:
		return errLost
	case <-s.ctx.Done():
	case <-s.ClientStream.Context().Done():
	}
	s.n.giveUp(m.pending)
	return io.EOF
}
