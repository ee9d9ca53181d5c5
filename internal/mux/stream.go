package mux

import (
	"context"
	"errors"
	"io"
	"runtime"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// maxInFlight is how many batches may be without an answer. Calls that wait meanwhile go into
	// the next batch together: that, and no timer, makes batches large under load. A batch counts
	// until its first answer, so that a slow call does not hold up the next batch.
	maxInFlight = 2
	// maxInFlightTime is how long a batch counts at most. So the longer answers take, the more batches
	// are under way, and no call waits for the round trip of another.
	maxInFlightTime = 2 * time.Millisecond
)

// stream is an open stream. When it breaks, the next call begins another.
type stream struct {
	conn *Conn
	wake chan struct{} // of the sender; buffered by one

	mu       sync.Mutex // guards all below
	lastID   uint64
	queue    []*batch         // to be sent
	inFlight []*batch         // sent, without an answer yet
	calls    map[uint64]*Call // sent, without an answer yet
	answered bool             // the member has answered a call
	ended    bool
}

// errUnsent is the error of a call that the next stream may carry.
var errUnsent = errors.New("the stream broke before the call was sent")

// add queues a call. It reports false if the stream has ended.
func (s *stream) add(c *Call, timeout time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return false
	}
	s.lastID++
	c.message.Id, c.batch, c.sent, c.err = s.lastID, nil, false, nil
	s.last(c.Cluster).add(c, timeout)
	s.notify()
	return true
}

// last returns the batch that is being filled for a cluster. s.mu is held.
func (s *stream) last(cluster string) *batch {
	if n := len(s.queue); n > 0 && !s.queue[n-1].full() && s.queue[n-1].cluster == cluster {
		return s.queue[n-1]
	}
	b := &batch{cluster: cluster, data: *buffers.Get(0)}
	s.queue = append(s.queue, b)
	return b
}

func (s *stream) notify() { wait.Nudge(s.wake) }

// await waits for the end of a call, its timer or ctx. It reports whether the member may have
// received the call. After errOverdue the call is still on the stream.
func (s *stream) await(ctx context.Context, c *Call) (sent bool, err error) {
	for err == nil {
		select {
		case <-c.done:
			return c.sent, c.err
		case <-ctx.Done():
			err = ctx.Err()
		case <-c.timer.C:
			err = c.checkTime()
		}
	}
	if err == errOverdue {
		return false, err
	}
	if !s.cancel(c) { // it ended at the same moment
		<-c.done
		return c.sent, c.err
	}
	return c.sent, err
}

// cancel takes a call off the stream. It reports false if the call is ending by itself.
func (s *stream) cancel(c *Call) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.ended || c.batch == nil:
		return false
	case s.calls[c.message.Id] == c:
		delete(s.calls, c.message.Id)
		s.last(c.Cluster).cancel(c.message.Id)
		s.notify()
		return true
	case c.batch.sent.IsZero():
		c.batch.remove(c)
		return true
	default:
		return false
	}
}

// run opens the stream and uses it until it breaks.
func (s *stream) run() {
	ctx, cancel := context.WithCancel(s.conn.ctx)
	defer cancel()
	ctx, mark := kverr.WithSentMark(ForCluster(ctx, "")) // each call names its cluster
	stream, err := s.conn.grpc.NewStream(ctx, &streamDesc, kvv1.KV_Stream_FullMethodName, grpc.ForceCodecV2(codec{}))
	if err == nil {
		broken := make(chan struct{})
		go func() {
			defer close(broken)
			err = s.receive(stream)
		}()
		s.send(stream, mark, broken)
		<-broken // answers that have arrived count
	}
	s.conn.drop(s)
	s.end(err)
}

var streamDesc = grpc.StreamDesc{StreamName: "Stream", ServerStreams: true, ClientStreams: true}

// send sends the queue until the stream breaks.
func (s *stream) send(stream grpc.ClientStream, mark *kverr.SentMark, broken <-chan struct{}) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		m, wait := s.next(time.Now())
		if m == nil {
			if wait > 0 {
				timer.Reset(wait)
			}
			select {
			case <-s.wake:
				s.gather()
			case <-timer.C:
			case <-broken:
				return
			}
			continue
		}
		mark.Note(false)
		if err := stream.SendMsg(m); err != nil {
			if !mark.Sent() {
				s.unsend(m)
			}
			return
		}
	}
}

// gather lets goroutines run that are about to call, such as those that have just received their
// answers: their calls go into the same message. A lone call does not wait.
func (s *stream) gather() {
	added := func() uint64 {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.lastID
	}
	for before, now := uint64(0), added(); now != before; {
		runtime.Gosched()
		before, now = now, added()
	}
}

// next returns the message to send now. If there is none, it returns how long to wait for it unless
// an answer comes first, 0 if the queue is empty.
func (s *stream) next(now time.Time) (*batch, time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.queue) > 0 && len(s.queue[0].data) == 0 { // all its calls were canceled
		s.queue = s.queue[1:]
	}
	if len(s.queue) == 0 {
		return nil, 0
	}
	s.inFlight = slices.DeleteFunc(s.inFlight, func(m *batch) bool { return m.answered || now.Sub(m.sent) >= maxInFlightTime })
	if len(s.inFlight) == maxInFlight {
		return nil, maxInFlightTime - now.Sub(s.inFlight[0].sent)
	}
	m := s.queue[0]
	s.queue = s.queue[1:]
	if len(m.calls) == 0 {
		return m, 0 // cancellations have no answer
	}
	m.sent, s.inFlight = now, append(s.inFlight, m)
	for _, c := range m.calls {
		c.sent = true
		s.calls[c.message.Id] = c
	}
	m.calls = nil
	return m, 0
}

// unsend notes that a message was not sent after all.
func (s *stream) unsend(m *batch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.calls {
		if c.batch == m {
			c.sent = false
		}
	}
}

// receive ends calls with their answers until the stream breaks, and returns why.
func (s *stream) receive(stream grpc.ClientStream) error {
	var r answers
	var answered []*Call
	for {
		if err := stream.RecvMsg(&r); err != nil {
			return err
		}
		answered = s.match(&r, answered[:0])
		// The callers take s.mu for their next calls, so it is not held here.
		for i, c := range answered {
			if c != nil {
				c.end(c.finish(&r.all[i], r.header))
			}
		}
		r.buffer.Free()
		clear(answered)
	}
}

// match takes the calls of the answers off the stream, and appends them to calls. One that was
// canceled is nil.
func (s *stream) match(r *answers, calls []*Call) []*Call {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answered = true
	for i := range r.all {
		c := s.calls[r.all[i].ID]
		if c != nil {
			delete(s.calls, c.message.Id)
			c.batch.answered = true
		}
		calls = append(calls, c)
	}
	if len(s.queue) > 0 {
		s.notify()
	}
	return calls
}

// end ends the stream, and its calls with the error that broke it.
func (s *stream) end(err error) {
	if err == nil || errors.Is(err, io.EOF) { // no member ends a stream like that
		err = kverr.ErrLostConnection
	}
	unsent := err
	if e, _ := status.FromError(err); s.answered && len(e.Details()) == 0 && e.Code() != codes.Canceled {
		unsent = errUnsent // the member did not say why it ended the stream
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = true
	for _, m := range s.queue {
		for _, c := range m.calls {
			c.end(unsent)
		}
	}
	for _, c := range s.calls {
		if c.sent {
			c.end(err)
		} else {
			c.end(unsent)
		}
	}
}

func (c *Call) end(err error) {
	c.err = err
	c.done <- struct{}{}
}
