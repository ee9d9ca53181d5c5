package server

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// receive starts the calls of each message until the client closes its side or the stream refuses more
// (io.EOF), or the stream breaks.
func (s *callStream) receive() (err error) {
	defer s.gate.Recover(&err)
	for {
		m, err := s.stream.Recv()
		if errors.Is(err, kverr.ErrInvalid) { // the message cannot be decoded; earlier calls may be in flight
			return kverr.From(s.gate.Limits.explain(err)).WithOutcome(kverr.Unknown)
		}
		if err != nil {
			return err
		}
		calls := s.parse(m)
		s.gate.admit(s.ctx, m.GetClusterId(), calls...)
		if err := s.register(calls); err != nil {
			return err
		}
		s.guard(calls, func() { s.start(calls) })
	}
}

// parse returns the calls of a message, and cancels those that it cancels.
func (s *callStream) parse(m *kvv1.StreamRequest) []*call {
	now := time.Now()
	block := make([]call, len(m.GetCalls()))
	calls := make([]*call, 0, len(block))
	for i, r := range m.GetCalls() {
		c := &block[i]
		switch r := r.GetRequest().(type) {
		case *kvv1.Call_Put:
			c.request = r.Put
		case *kvv1.Call_Get:
			c.request = r.Get
		case *kvv1.Call_Delete:
			c.request = r.Delete
		case *kvv1.Call_Txn:
			c.request = r.Txn
		case *kvv1.Call_KeepAlive:
			c.request = &kvv1.KeepAliveLeaseRequest{Lease: r.KeepAlive}
		case *kvv1.Call_Cancel:
			s.cancel(m.GetCalls()[i].GetId())
			continue
		}
		c.id, c.deadline = r.GetId(), now.Add(timeoutOf(r))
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

// register adds the calls of a message to those in flight, and finishes those that it cannot add. An error ends the
// stream.
func (s *callStream) register(calls []*call) error {
	defer func() { s.gate.finish(s.ctx, calls...) }()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refusing {
		return io.EOF
	}
	for ; len(calls) > 0; calls = calls[1:] {
		c := calls[0]
		if c.id == 0 || s.calls[c.id] != nil { // an answer could not say which call it is for
			return kverr.ErrInvalid.Withf("the call ID %d is 0 or already in use", c.id).WithOutcome(kverr.Unknown)
		}
		s.calls[c.id] = c
		s.expireAt(c.deadline)
	}
	return nil
}

// start executes the calls of a message: writes, renewals, and reads of the same consistency together.
func (s *callStream) start(calls []*call) {
	var refused, stale, linearizable, writes, renewals []*call
	for _, c := range calls {
		get, _ := c.request.(*kvv1.GetRequest)
		_, renews := c.request.(*kvv1.KeepAliveLeaseRequest)
		switch {
		case c.err != nil:
			refused = append(refused, c)
		case c.forward:
			s.forward(c)
		case renews:
			renewals = append(renewals, c)
		case hasRange(c.request):
			s.scan(c)
		case c.rule.write:
			writes = append(writes, c)
		case get.GetConsistency() == kvv1.Consistency_CONSISTENCY_STALE:
			stale = append(stale, c)
		default:
			linearizable = append(linearizable, c)
		}
	}
	if len(refused) > 0 {
		s.done(refused)
	}
	if len(renewals) > 0 {
		s.spawn(renewals, func(ctx context.Context) { s.renew(ctx, renewals) })
	}
	if len(linearizable) > 0 {
		s.spawn(linearizable, func(ctx context.Context) { s.read(ctx, linearizable) })
	}
	if len(writes) > 0 {
		s.kv.write(writes, s.done)
	}
	if len(stale) > 0 {
		s.read(s.ctx, stale)
	}
}

func (s *callStream) read(ctx context.Context, calls []*call) {
	s.kv.read(ctx, calls)
	s.done(calls)
}

// renew renews the leases of calls, with one quorum round for all.
func (s *callStream) renew(ctx context.Context, calls []*call) {
	if s.kv.Renew == nil {
		failAll(calls, errUnknownRequest(calls[0].request))
		s.done(calls)
		return
	}
	leases := make([]uint64, len(calls))
	for i, c := range calls {
		leases[i] = c.request.(*kvv1.KeepAliveLeaseRequest).GetLease()
	}
	responses, errs := s.kv.Renew(ctx, leases)
	for i, c := range calls {
		c.response, c.err = responses[i], errs[i]
	}
	s.done(calls)
}

// scan executes a call with a range by itself, since it may have to wait for others.
func (s *callStream) scan(c *call) {
	alone := []*call{c}
	s.spawn(alone, func(ctx context.Context) {
		if c.rule.write {
			s.kv.writeAlone(ctx, c, s.done)
		} else {
			s.read(ctx, alone)
		}
	})
}

// forward sends a call to the leader. That costs a goroutine, but few calls take this way: the header of the answer
// tells the client who leads.
func (s *callStream) forward(c *call) {
	alone := []*call{c}
	s.spawn(alone, func(ctx context.Context) {
		if c.claim() {
			s.gate.forward(ctx, c)
			s.done(alone)
		}
	})
}

// spawn executes calls on a goroutine, with a context that ends when the last of them expires.
func (s *callStream) spawn(calls []*call, execute func(context.Context)) {
	last := slices.MaxFunc(calls, func(a, b *call) int { return a.deadline.Compare(b.deadline) })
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
		s.guard(calls, func() { execute(ctx) })
	})
}

// guard runs do, which executes calls. If it panics, those without an answer end with ErrInternal.
func (s *callStream) guard(calls []*call, do func()) {
	var panicked error
	defer func() {
		if panicked == nil {
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, c := range calls {
			if s.calls[c.id] == c {
				s.abort(c, panicked)
			}
		}
		s.notify()
	}()
	defer s.gate.Recover(&panicked)
	do()
}
