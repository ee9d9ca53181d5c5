package route

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/internal/mux"
	kvv1 "kv/proto/kv/v1"
)

// Response is a message that answers a request.
type Response interface {
	proto.Message
	GetHeader() *kvv1.Header
}

// Do sends a Put, Get, Delete, Txn or KeepAlive.
func (r *Router) Do(ctx context.Context, o Options, call *mux.Call) error {
	q := request{Options: o, call: call}
	if observe, ok := ctx.Value(observerKey{}).(Observer); ok && !call.Renews() {
		q.attempted = observe(call.Message())
	}
	if err := r.run(ctx, &q); err != nil {
		return err
	}
	call.Response = q.answer.(Response)
	return nil
}

// Invoke sends a unary request. method is its full name. M is the type of the response, which is nil after an error.
func (r *Router) Invoke[M any](ctx context.Context, o Options, method string, req proto.Message) (*M, error) {
	q := request{Options: o.forMethod(method), send: unary[M](method, req)}
	if err := r.run(ctx, &q); err != nil {
		return nil, err
	}
	return any(q.answer).(*M), nil
}

// Ask sends a unary request to one address, once. The answer is from the member's own state.
func (r *Router) Ask(ctx context.Context, address, method string, req proto.Message, resp Response) (err error) {
	q := request{Options: Options{At: address, Local: true}.forMethod(method), end: time.Now().Add(r.cfg.Timeout)}
	q.send = func(ctx context.Context, c *conn) (answer, error) { return resp, c.invoke(ctx, method, req, resp) }
	if end, ok := ctx.Deadline(); ok {
		q.end = end
	}
	defer r.beginWait(ctx, "")(nil) // the caller asks several addresses, so the failure of one says little
	ctx, asked := r.untilCutoff(ctx, &q)
	defer func() { asked(err) }()
	q.chosen = address
	ended, _ := r.attempt(ctx, &q, 0)
	if e := r.conclude(ctx, &q, ended); e != nil {
		return e
	}
	return nil
}

// unary returns the sender of a request whose response is an M.
func unary[M any](method string, req proto.Message) sender {
	return func(ctx context.Context, c *conn) (answer, error) {
		resp := any(new(M)).(Response)
		return resp, c.invoke(ctx, method, req, resp)
	}
}

func (c *conn) invoke(ctx context.Context, method string, req proto.Message, resp Response) error {
	err := c.grpc.Invoke(ctx, method, req, resp)
	if status, ok := resp.(*kvv1.StatusResponse); ok && err == nil {
		err = c.checkStatus(status)
	}
	return err
}
