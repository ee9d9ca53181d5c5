package route

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Stream is an answer of many messages of type M. It is for one goroutine, except for Close.
type Stream[M any] struct {
	// Address is that of the member.
	Address string
	// First is the first message.
	First *M

	stream grpc.ClientStream
	cancel context.CancelFunc
	// beginWait is called before each wait for a message. It is nil if the stream waits for something to happen.
	beginWait func() (ended func(error))
	// withEnd is Router.WithEnd for the context of the stream.
	withEnd func(error) error
	// heard is called with the header of each message.
	heard func(*kvv1.Header)
}

// Open sends a request whose answer is a stream, and returns when the first message is there. The
// stream lives until ctx ends or Close is called.
func (r *Router) Open[M any](ctx context.Context, o Options, method string, req proto.Message) (*Stream[M], error) {
	q := request{Options: o.forMethod(method), send: func(attempt context.Context, c *conn) (answer, error) {
		return c.open[M](ctx, attempt, method, req)
	}}
	if err := r.run(ctx, &q); err != nil {
		return nil, err
	}
	s := q.answer.(*Stream[M])
	s.withEnd = func(err error) error { return r.WithEnd(ctx, err) }
	s.heard = func(h *kvv1.Header) {
		r.succession.heard(h)
		if o.At == "" {
			r.refreshMembers(s.Address, h, refreshAfterMessage)
		}
	}
	if !q.mayIdle {
		s.beginWait = func() func(error) { return r.beginWait(ctx, s.Address) }
	}
	if r.cfg.Etcd.Has(s.Address) { // a goroutine translates the stream, and may be waiting for the receiver
		stop := context.AfterFunc(r.ctx, s.cancel)
		context.AfterFunc(s.stream.Context(), func() { stop() })
	}
	return s, nil
}

// GetHeader returns the header of the first message.
func (s *Stream[M]) GetHeader() *kvv1.Header { return any(s.First).(Response).GetHeader() }

// open opens a stream that lives under ctx. Until its first message it also ends with the attempt.
func (c *conn) open[M any](ctx, attempt context.Context, method string, req proto.Message) (_ *Stream[M], err error) {
	if md, ok := metadata.FromOutgoingContext(attempt); ok {
		ctx = metadata.NewOutgoingContext(ctx, md)
	}
	ctx, cancel := context.WithCancel(kverr.SentMarkOf(attempt).In(ctx))
	stop := context.AfterFunc(attempt, cancel)
	defer func() {
		if err != nil {
			cancel()
			err = cmp.Or(attempt.Err(), err)
		}
	}()
	s := &Stream[M]{Address: c.address, First: new(M), cancel: cancel}
	if s.stream, err = c.grpc.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, method); err != nil {
		return nil, err
	}
	if err = s.stream.SendMsg(req); err != nil {
		return nil, err
	}
	if err = s.stream.CloseSend(); err != nil {
		return nil, err
	}
	if err = s.stream.RecvMsg(s.First); errors.Is(err, io.EOF) {
		return nil, kverr.ErrInternal.Withf("%s sent an empty answer", c.address)
	} else if err != nil {
		return nil, err
	}
	if !stop() {
		return nil, context.Canceled
	}
	return s, nil
}

// Recv returns the next message, and io.EOF after the last. If none comes within timeout, it closes
// the stream and returns ErrTimeout; 0 is no limit.
func (s *Stream[M]) Recv(timeout time.Duration) (_ *M, err error) {
	if s.beginWait != nil {
		waited := s.beginWait()
		defer func() { waited(err) }()
	}
	if timeout == 0 {
		timeout = math.MaxInt64
	}
	m, timer := new(M), time.AfterFunc(timeout, s.cancel)
	err = s.stream.RecvMsg(m)
	late := !timer.Stop()
	switch {
	case err == nil:
		s.heard(any(m).(Response).GetHeader())
		return m, nil
	case errors.Is(err, io.EOF):
		return nil, io.EOF
	case late:
		return nil, kverr.ErrTimeout.Withf("no message from %s in time", s.Address).WithOutcome(kverr.NotDone)
	default:
		return nil, s.withEnd(judge(err, true, true, nil))
	}
}

// Close ends the stream. It may be called at any time, from any goroutine and repeatedly.
func (s *Stream[M]) Close() { s.cancel() }

// Resume waits until a stream that has ended with err can be opened again, preferably at another
// address. It returns an error if there is no point in that, or when ctx or the Router ends.
func (r *Router) Resume(ctx context.Context, address string, err error, pause time.Duration) error {
	e := kverr.From(err)
	if ctx.Err() != nil || decide(Read, e) == giveUp {
		return r.WithEnd(ctx, e)
	}
	r.members.doubt(address)
	if e.Leader != nil {
		r.members.noteLeader(*e.Leader, "")
	}
	if err := r.wait(ctx, time.Time{}, max(e.RetryAfter, pause), nil); err == ErrClosed {
		return errClosed()
	} else if err != nil {
		return r.WithEnd(ctx, e)
	}
	return nil
}
