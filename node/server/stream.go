package server

import (
	"cmp"
	"context"
	"io"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// receive starts the calls of each message until the client closes its side or the stream refuses more
// (io.EOF), or the stream breaks.
func (s *callStream) receive() error {
	for {
		m, err := s.stream.Recv()
		if err != nil {
			return err
		}
		calls := s.parse(m)
		failed, admitted := s.admitCalls(m.GetClusterId(), calls)
		if err := s.register(failed, admitted); err != nil {
			return err
		}
		s.guard(admitted, func() { s.start(admitted) })
	}
}

// parse returns the calls of a message, and cancels those that it cancels.
func (s *callStream) parse(m *kvv1.StreamRequest) []*Call {
	now := time.Now()
	block := make([]Call, len(m.GetCalls()))
	calls := make([]*Call, 0, len(block))
	for i, r := range m.GetCalls() {
		c := &block[i]
		switch r := r.GetRequest().(type) {
		case *kvv1.Call_Put:
			c.Request = r.Put
		case *kvv1.Call_Get:
			c.Request = r.Get
		case *kvv1.Call_Delete:
			c.Request = r.Delete
		case *kvv1.Call_Txn:
			c.Request = r.Txn
		case *kvv1.Call_Cancel:
			s.cancel(m.GetCalls()[i].GetId())
			continue
		}
		c.id, c.caller, c.deadline = r.GetId(), s.caller, now.Add(timeoutOf(r))
		calls = append(calls, c)
	}
	return calls
}

// maxTimeout is the longest timeout of a call, and the one of a call without.
const maxTimeout = 24 * time.Hour

func timeoutOf(c *kvv1.Call) time.Duration {
	if ms := c.GetTimeoutMs(); ms > 0 && ms < uint64(maxTimeout.Milliseconds()) {
		return time.Duration(ms) * time.Millisecond
	}
	return maxTimeout
}

// admitCalls checks, counts and admits calls, as the interceptor does for unary ones.
func (s *callStream) admitCalls(cluster string, calls []*Call) (failed, admitted []*Call) {
	refusal := s.caller.Err()
	if cluster != "" && refusal == nil {
		refusal = s.checkCluster(cluster)
	}
	for _, c := range calls {
		c.rule, c.Err = s.Limits.rule(c.Request)
		s.Counts.add(c.rule.count)
		if c.Err = cmp.Or(refusal, c.Err); c.Err == nil {
			c.Err = s.caller.Authorize(c.Request)
		}
		if c.Err != nil {
			failed = append(failed, c)
			continue
		}
		c.size = c.Request.SizeVT()
		admitted = append(admitted, c)
	}
	refused, admitted := s.Admission.admitCalls(s.conn, admitted)
	return append(failed, refused...), admitted
}

// register adds the calls of a message to those in flight, and answers the failed ones. An error ends the
// stream.
func (s *callStream) register(failed, admitted []*Call) error {
	s.mu.Lock()
	if s.refusing {
		s.mu.Unlock()
		s.Admission.releaseCalls(s.conn, admitted)
		return io.EOF
	}
	for i, c := range slices.Concat(admitted, failed) {
		if c.id == 0 || s.calls[c.id] != nil {
			s.mu.Unlock()
			s.Admission.releaseCalls(s.conn, admitted[min(i, len(admitted)):]) // close releases the others
			// An answer could not say which call it is for.
			return kverr.ErrInvalid.Withf("the call ID %d is 0 or already in use", c.id).WithOutcome(kverr.Unknown)
		}
		s.calls[c.id] = c
		s.expireAt(c.deadline)
	}
	s.mu.Unlock()
	if len(failed) > 0 {
		s.done(failed)
	}
	return nil
}

// start executes the calls of a message: writes and reads of the same consistency together.
func (s *callStream) start(calls []*Call) {
	leads := s.Leads()
	var stale, linearizable, writes []*Call
	for _, c := range calls {
		get, _ := c.Request.(*kvv1.GetRequest)
		switch {
		case c.rule.leader && !leads:
			s.forward(c)
		case c.rule.write:
			writes = append(writes, c)
		case get.GetConsistency() == kvv1.Consistency_CONSISTENCY_STALE:
			stale = append(stale, c)
		default:
			linearizable = append(linearizable, c)
		}
	}
	if len(linearizable) > 0 {
		s.spawn(linearizable, func(ctx context.Context) { s.kv.read(ctx, linearizable) })
	}
	if len(writes) > 0 {
		if err := s.caller.ErrAtLeader(); err != nil {
			failAll(writes, err)
			s.done(writes)
		} else {
			s.kv.write(writes, s.done)
		}
	}
	if len(stale) > 0 {
		s.kv.read(s.ctx, stale)
		s.done(stale)
	}
}

// forward sends a call to the leader as a unary one. That costs more than a batch, but few calls take this
// way: the header of the answer tells the client who leads.
func (s *callStream) forward(c *Call) {
	s.spawn([]*Call{c}, func(ctx context.Context) {
		if c.claim() {
			method := methodOf(c.Request)
			c.Response = responseOf(method)
			c.Err = s.Forward(ctx, method, c.Request, c.Response)
		}
	})
}

// methodOf returns the unary method for a request.
func methodOf(req proto.Message) string {
	switch req.(type) {
	case *kvv1.PutRequest:
		return kvv1.KV_Put_FullMethodName
	case *kvv1.DeleteRequest:
		return kvv1.KV_Delete_FullMethodName
	default:
		return kvv1.KV_Txn_FullMethodName
	}
}

// spawn executes calls on a goroutine, with a context that ends when the last of them expires.
func (s *callStream) spawn(calls []*Call, execute func(context.Context)) {
	last := slices.MaxFunc(calls, func(a, b *Call) int { return a.deadline.Compare(b.deadline) })
	ctx, cancel := context.WithDeadline(s.ctx, last.deadline)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		cancel()
		return
	}
	if len(calls) == 1 {
		calls[0].cancel = cancel
	}
	s.spawns.Go(func() {
		defer cancel()
		s.guard(calls, func() {
			execute(ctx)
			s.done(calls)
		})
	})
}

// guard runs do, which executes calls. If it panics, those without an answer end with ErrInternal.
func (s *callStream) guard(calls []*Call, do func()) {
	defer func() {
		if p := recover(); p != nil {
			err := s.panicked(p)
			s.mu.Lock()
			for _, c := range calls {
				if s.calls[c.id] == c {
					s.abort(c, err)
				}
			}
			s.mu.Unlock()
			s.notify()
		}
	}()
	do()
}
