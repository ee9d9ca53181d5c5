package server

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc"

	"kv/internal/wait"
	"kv/node/auth"
	"kv/node/connlimit"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// callStream is an open stream of KV.Stream. The handler's goroutine sends (run) and another one receives
// (receive). Calls end on goroutines of their own, or of consensus.
type callStream struct {
	gate   *Gate
	kv     *KV
	stream grpc.BidiStreamingServer[kvv1.StreamRequest, kvv1.StreamResponse]
	ctx    context.Context // ends with the stream
	end    context.CancelFunc
	wake   chan struct{}  // of run; buffered by one
	spawns sync.WaitGroup // the goroutines of reads and forwarded calls

	mu       sync.Mutex       // guards what follows
	calls    map[uint64]*call // in flight, by ID
	answered []*call          // to be sent
	unheld   int              // bytes of their results that held does not count yet
	held     []func()         // release functions of connlimit.Hold
	deadline *time.Timer      // fires soon after the first deadline of calls
	next     time.Time        // when deadline fires; zero if it does not
	// refusing: no further call is started. closed: no further answer is sent.
	refusing, closed bool
}

func newCallStream(kv *KV, stream grpc.BidiStreamingServer[kvv1.StreamRequest, kvv1.StreamResponse]) *callStream {
	entered, _ := stream.Context().Value(gateKey{}).(*Gate)
	s := &callStream{
		gate: cmp.Or(entered, kv.gate), kv: kv, stream: stream,
		wake: make(chan struct{}, 1), calls: make(map[uint64]*call), deadline: time.NewTimer(time.Hour),
	}
	s.deadline.Stop()
	s.ctx, s.end = context.WithCancel(stream.Context())
	return s
}

// run sends answers until the stream breaks, or the client has closed its side and has all answers. When
// the server begins to shut down or the caller's rights change, it answers the calls in flight and returns why.
func (s *callStream) run() error {
	defer s.close()
	received := make(chan error, 1)
	go func() { received <- s.receive() }()
	rights, stop := auth.CallerOf(s.ctx).Watch(context.Background())
	defer stop()
	stopping, revoked := s.gate.Stopping.Done(), rights.Done()
	var end error
	for {
		select {
		case <-s.wake:
		case <-s.deadline.C:
			s.expire(time.Now())
		case err := <-received:
			if !errors.Is(err, io.EOF) {
				return err
			}
			s.refuse()
		case <-stopping:
			s.refuse()
			stopping, end = nil, kverr.ErrStopping
		case <-revoked:
			s.refuse()
			revoked, end = nil, context.Cause(rights)
		case <-s.ctx.Done():
			return s.ctx.Err()
		}
		if err := s.flush(); err != nil {
			return err
		}
		if s.finished() {
			return end
		}
	}
}

func (s *callStream) notify() { wait.Nudge(s.wake) }

// refuse starts no further calls.
func (s *callStream) refuse() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refusing = true
}

// finished closes a stream that refuses calls and has answered all.
func (s *callStream) finished() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = s.refusing && len(s.calls) == 0 && len(s.answered) == 0
	return s.closed
}

// close abandons the calls in flight, and waits for the goroutines of the stream.
func (s *callStream) close() {
	s.mu.Lock()
	s.closed, s.refusing = true, true
	left := s.answered
	for _, c := range s.calls {
		left = append(left, s.drop(c))
	}
	s.answered = nil
	s.deadline.Stop()
	s.mu.Unlock()
	s.gate.finish(s.ctx, left...)
	s.end()
	s.spawns.Wait()
}

// holdBytes is the step in which waiting answers are counted as memory of the connection. A client that sends calls but
// reads no answers could otherwise fill the memory with refusals.
const holdBytes = 32 << 10

// done queues the answers of calls that have ended, for run to send. Those that were aborted or dropped get none.
func (s *callStream) done(calls []*call) {
	var late []*call
	s.mu.Lock()
	for _, c := range calls {
		switch {
		case s.calls[c.id] == c:
			delete(s.calls, c.id)
			s.answered = append(s.answered, c)
			s.unheld += c.resultBytes()
		case c.dropped && c.rule.write && c.err != nil && !s.gate.raftPort:
			late = append(late, c)
		}
	}
	if s.unheld >= holdBytes {
		s.held, s.unheld = append(s.held, connlimit.Hold(s.ctx, s.unheld)), 0
	}
	s.mu.Unlock()
	s.notify()
	for _, c := range late { // they were finished before their result was known
		s.gate.WriteFailed(c.err)
	}
}

// abort ends a call with an error although it may still be executed. s.mu is held.
func (s *callStream) abort(c *call, err error) {
	delete(s.calls, c.id)
	s.answered = append(s.answered, c.standIn(err))
}

// drop abandons a call without an answer, and returns what is to be finished in its place. s.mu is held.
func (s *callStream) drop(c *call) *call {
	delete(s.calls, c.id)
	c.dropped = true
	c.abandon()
	return c.standIn(nil)
}

// cancel drops a call that its client has canceled.
func (s *callStream) cancel(id uint64) {
	s.mu.Lock()
	c := s.calls[id]
	if c != nil {
		c = s.drop(c)
	}
	s.mu.Unlock()
	if c != nil {
		s.gate.finish(s.ctx, c)
		s.notify() // it may have been the last one
	}
}

// deadlineSlack is how late a call may expire, so that not each needs a wake-up of its own.
const deadlineSlack = 5 * time.Millisecond

// expireAt makes the timer fire soon after a deadline. s.mu is held.
func (s *callStream) expireAt(deadline time.Time) {
	if deadline = deadline.Add(deadlineSlack); s.next.IsZero() || deadline.Before(s.next) {
		s.next = deadline
		s.deadline.Reset(time.Until(deadline))
	}
}

// expire ends the calls whose deadline has passed.
func (s *callStream) expire(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.next = time.Time{}
	for _, c := range s.calls {
		if c.deadline.After(now) {
			s.expireAt(c.deadline)
		} else {
			s.abort(c, c.timeout())
		}
	}
}

// maxAnswerBytes closes a message of answers. A single answer may be larger.
const maxAnswerBytes = 1 << 20

// flush sends the answers that are ready.
func (s *callStream) flush() error {
	s.mu.Lock()
	calls, held := s.answered, s.held
	s.answered, s.held, s.unheld = nil, nil, 0
	s.mu.Unlock()
	for _, release := range held {
		defer release()
	}
	defer s.gate.finish(s.ctx, calls...)
	for len(calls) > 0 {
		m := &kvv1.StreamResponse{Header: s.kv.Header(0)}
		for size := 0; len(calls) > 0 && size < maxAnswerBytes; calls = calls[1:] {
			a := calls[0].answer()
			size += a.SizeVT()
			m.Answers = append(m.Answers, a)
		}
		if err := s.stream.Send(m); err != nil {
			return kverr.From(err).WithOutcome(kverr.Unknown) // the client does not know how its calls ended
		}
	}
	return nil
}
