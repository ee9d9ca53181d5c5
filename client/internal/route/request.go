package route

import (
	"context"
	"errors"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/proto/dial"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/mux"
	"kv/proto/session"
)

// Options say where a request may go, and how often.
type Options struct {
	Kind Kind
	// ID is the request ID in a Write, which is filled in before each attempt.
	ID *kvv1.RequestID
	// At is the only member to ask, by name or client address; "" is any. If it cannot be reached,
	// the request fails at once.
	At string
	// Local: the member answers from its own state. Success does not show that the cluster has a
	// leader.
	Local bool
	// Timeout is the least time for the request if its context has no deadline.
	Timeout time.Duration
	// Attempt, if not 0, bounds each attempt in place of the whole request.
	Attempt time.Duration
	// DeletesMany: the Write may delete any number of keys. Unless the caller has set a limit, it gets its time again as long
	// as a member is applying the log.
	DeletesMany bool
}

// Response is a message that answers a request.
type Response interface {
	proto.Message
	GetHeader() *kvv1.Header
}

// request is what to send, and its progress. Either call or send is set.
type request struct {
	Options
	call *mux.Call // on the stream of its member
	send func(ctx context.Context, c *conn) (*kvv1.Header, error)

	method  string // of send, if it is a unary call
	address string // of the member At
	end     time.Time
	id      session.ID
	// sessions is the table of the Router when the request began, and so stands for its cluster.
	sessions *session.Table

	attempted func(address string, succeeded bool) // see Observer; nil for none
}

// Do sends a Put, Get, Delete or Txn.
func (r *Router) Do(ctx context.Context, o Options, call *mux.Call) error {
	q := request{Options: o, call: call}
	if observe, ok := ctx.Value(observerKey{}).(Observer); ok {
		q.attempted = observe(call.Message())
	}
	return r.run(ctx, &q)
}

// Invoke sends a unary request. method is its full name.
func (r *Router) Invoke(ctx context.Context, o Options, method string, req proto.Message, resp Response) error {
	return r.run(ctx, &request{Options: o, method: method, send: unary(method, req, resp)})
}

// Ask sends a unary request to one address, once. The answer is from the member's own state.
func (r *Router) Ask(ctx context.Context, address, method string, req proto.Message, resp Response) error {
	q := request{Options: Options{At: address, Local: true}, method: method, send: unary(method, req, resp)}
	timeout := r.cfg.Timeout
	if end, ok := ctx.Deadline(); ok {
		timeout = time.Until(end)
	}
	if e := r.attempt(ctx, address, &q, timeout); e != nil {
		return e
	}
	return nil
}

func unary(method string, req proto.Message, resp Response) func(context.Context, *conn) (*kvv1.Header, error) {
	return func(ctx context.Context, c *conn) (*kvv1.Header, error) {
		err := c.grpc.Invoke(ctx, method, req, resp)
		if status, ok := resp.(*kvv1.StatusResponse); ok && err == nil {
			err = c.checkStatus(status)
		}
		return resp.GetHeader(), err
	}
}

// run sends a request until an attempt succeeds, one fails for good, or the time is over.
func (r *Router) run(ctx context.Context, q *request) error {
	q.sessions = r.sessions.Load()
	if q.Attempt == 0 {
		q.end = time.Now().Add(max(q.Timeout, r.cfg.Timeout))
	}
	if end, ok := ctx.Deadline(); ok {
		q.end = end
	}
	if err := r.prepare(ctx, q); err != nil {
		return err
	}
	if q.Kind == Write && r.cfg.Etcd != nil && r.cfg.Etcd.HasCluster(r.members.clusterID()) {
		q.Kind = Once
	}
	if q.Kind == Write {
		if err := q.sessions.Begin(ctx, q.end, r.members.applied.Load(), &q.id); err != nil {
			return err
		}
		defer q.sessions.End(&q.id)
	}
	var a attempts
	e := r.try(ctx, q, &a)
	if e != nil && errors.Is(e, kverr.ErrWrongReceiver) && r.moved(ctx, q) {
		a = attempts{}
		e = r.try(ctx, q, &a)
	}
	for e != nil && r.deservesMoreTime(ctx, q, a.outcome(e)) {
		q.end, a = time.Now().Add(r.cfg.Timeout), attempts{unknown: true}
		e = r.try(ctx, q, &a)
	}
	if e != nil && q.At == "" {
		e = a.explainReplaced(e, r.members.clusterID())
		a.reportReplaced(ctx, e, r.members.clusterID())
	}
	if e != nil {
		return a.outcome(ofMember(e, q.At))
	}
	return nil
}

// moved finds the new address of the member that was asked by name. It reports false if there is
// none.
func (r *Router) moved(ctx context.Context, q *request) bool {
	if _, err := r.Members(ctx); err != nil {
		return false
	}
	address, ok := r.members.find(q.At)
	ok = ok && address != q.address
	q.address = address
	return ok
}

// prepare finds out what the first attempt needs: the cluster, or the address of the member to ask, and
// for a write an applied index. With that index (RequestID.opened) the store can tell a new session from
// one that it has forgotten. Every answer has it, but there may have been none yet.
func (r *Router) prepare(ctx context.Context, q *request) (err error) {
	if q.At == "" {
		if e := r.identify(ctx, q); e != nil {
			return e
		}
		return nil
	}
	if strings.Contains(q.At, ":") { // no name of a member does
		q.At = dial.Address(q.At)
	}
	if q.address, err = r.resolve(ctx, q.At); err == nil && q.Kind == Write && r.members.applied.Load() == 0 {
		err = r.Invoke(ctx, Options{At: q.address, Local: true}, kvv1.Cluster_Status_FullMethodName, new(kvv1.StatusRequest), new(kvv1.StatusResponse))
	}
	return err
}

// try makes attempts until one decides about the request. If it ends between two attempts, the
// error sums up all of them.
func (r *Router) try(ctx context.Context, q *request, a *attempts) *kverr.Error {
	for {
		if e := r.outdated(q); e != nil {
			return e
		}
		left := a.left(r.addresses(q))
		if len(left) == 0 {
			if e := r.endRound(ctx, q, a); e != nil {
				return e
			}
			continue
		}
		address := left[0]
		if a.answered() && r.lateLookup(ctx, address) { // that member may serve it in the next round
			a.fail(address, kverr.ErrUnreachable.Withf("no answer from DNS"), tryNext)
			if err := q.over(ctx); err != nil {
				return a.gaveUp(err)
			}
			continue
		}
		if len(left) > 1 && r.pool.isConnecting(address) {
			address = r.pool.race(ctx, q.end, left)
		}
		e := r.attempt(ctx, address, q, q.timeout(len(left) > 1))
		if e == nil {
			return nil
		}
		if err := q.over(ctx); err != nil && (e.Outcome != kverr.NotDone || isCutShort(e)) {
			if e.Outcome == kverr.NotDone && len(a.failures) > 0 {
				return a.gaveUp(err) // earlier failures say more
			}
			return e
		}
		next := decide(q.Kind, e)
		r.cfg.Logger.Debug("attempt", "address", address, "error", e)
		a.fail(address, e, next)
		if r.exhausted(q, a) {
			return e
		}
		switch next {
		case giveUp:
			return e
		case tryNext, skipAddress:
			// The address counts as tried.
		case backOff:
			if err := r.backOff(ctx, q, a, e); err != nil {
				return err
			}
		case renewSession:
			if a.unknown { // with another request ID, the write could be executed twice
				return e
			}
			q.sessions.Renew(&q.id, e.AppliedIndex)
			if err := r.backOff(ctx, q, a, e); err != nil {
				return err
			}
		}
	}
}

// exhausted reports whether a request has had all its attempts.
func (r *Router) exhausted(q *request, a *attempts) bool {
	return q.Attempt == 0 && r.cfg.MaxAttempts > 0 && a.count >= r.cfg.MaxAttempts
}

// backOff waits after an attempt that has failed with e, and begins another round.
func (r *Router) backOff(ctx context.Context, q *request, a *attempts, e *kverr.Error) *kverr.Error {
	if err := r.wait(ctx, q.end, max(e.RetryAfter, a.pause()), nil); err != nil {
		return a.gaveUp(err)
	}
	a.restart()
	return nil
}

// addresses returns the addresses that a request may go to, the best first.
func (r *Router) addresses(q *request) []string {
	if q.At != "" {
		return []string{q.address}
	}
	return r.members.order()
}

// timeout bounds an attempt. A paused member neither answers nor breaks the connection, so a
// request that may be sent again spends at most half of its time on one member if there are others.
func (q *request) timeout(others bool) time.Duration {
	switch left := time.Until(q.end); {
	case q.Attempt > 0:
		return q.Attempt
	case others && q.Kind != Once:
		return left / 2
	default:
		return left
	}
}

// over returns why the time of a request is over, or nil.
func (q *request) over(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if !q.end.IsZero() && time.Until(q.end) <= 0 {
		return context.DeadlineExceeded
	}
	return nil
}

// endRound waits for the next round after one in which no address served the request. It returns an
// error if there is to be none.
func (r *Router) endRound(ctx context.Context, q *request, a *attempts) *kverr.Error {
	if q.Attempt > 0 {
		if e := a.replaced(r.members.clusterID()); e != nil {
			return e
		}
	}
	if !a.useful || r.exhausted(q, a) || q.At != "" && a.best == nil || q.Attempt == 0 && a.unreachableFor(r.cfg.ConnectTimeout) {
		return a.sum()
	}
	if err := r.waitWithOthers(ctx, q.end, a.pause()); err != nil {
		return a.gaveUp(err)
	}
	a.restart()
	return nil
}

// attempt sends a request to an address once, and learns from the answer.
func (r *Router) attempt(ctx context.Context, address string, q *request, timeout time.Duration) *kverr.Error {
	c, e := r.pool.get(address)
	if e != nil {
		return e
	}
	if q.At != "" {
		c.redial(ctx)
	}
	q.report(address, false)
	header, sent, err := r.send(ctx, c, q, max(timeout, 1))
	if err == nil {
		err = r.answered(address, header)
	}
	if err == nil && q.Local && q.At != address && q.At != "" && header.GetMember() != q.At {
		err = kverr.ErrWrongReceiver.Withf("%s answers at the address of %s", header.GetMember(), q.At)
	}
	if err == nil {
		if !q.Local {
			r.waiters.wake()
		}
		q.report(address, true)
		return nil
	}
	if r.ctx.Err() != nil && !sent {
		return errClosed()
	}
	e = r.unlessMoved(ctx, c, judge(err, q.Kind == Read, sent, r.problem(c)))
	if e.Leader != nil {
		r.members.noteLeader(*e.Leader)
	}
	if next := decide(q.Kind, e); e.Outcome != kverr.NotDone || next != giveUp && next != backOff {
		r.members.doubt(address)
	}
	return e
}

// send reports whether the member may have received the request.
func (r *Router) send(ctx context.Context, c *conn, q *request, timeout time.Duration) (h *kvv1.Header, sent bool, err error) {
	if !c.checked.Load() && !r.cfg.Anonymous && q.method != kvv1.Cluster_Status_FullMethodName {
		began := time.Now()
		if err := c.check(ctx, timeout); err != nil {
			return nil, false, err
		}
		timeout = max(timeout-time.Since(began), 1)
	}
	if q.Kind == Write {
		q.id.Fill(q.ID)
	}
	cluster := r.members.clusterID()
	if q.sessions != nil { // after the line above, so that cluster is not the successor of that of q
		if e := r.outdated(q); e != nil {
			return nil, false, e
		}
	}
	var obsolete func(time.Time) bool
	if r.followsLeader(q) {
		obsolete = r.obsolete
	}
	if q.call != nil {
		q.call.Cluster, q.call.Obsolete = cluster, obsolete
		if sent, err = r.calls(c).Do(ctx, timeout, q.call); err == nil {
			h = q.call.Response.(Response).GetHeader()
		}
		return h, sent, err
	}
	sent, err = mux.Unary(mux.ForCluster(ctx, cluster), timeout, obsolete, func(ctx context.Context) (err error) {
		h, err = q.send(ctx, c)
		return err
	})
	return h, sent, err
}
