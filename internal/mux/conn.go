// Package mux sends the Put, Get, Delete, Txn and KeepAlive calls of a process to one member over one gRPC
// stream. Calls that wait at the same time travel in one message, which costs a fraction of a unary
// call for each. Package client and the forwarding of package node share it; programs use package client.
package mux

import (
	"context"
	"strconv"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	kvv1 "kv/proto/kv/v1"
)

// Conn sends calls to one member. Its methods are safe for concurrent use.
type Conn struct {
	grpc    grpc.ClientConnInterface
	unary   bool
	ctx     context.Context // of the streams; ends with Close
	cancel  context.CancelFunc
	waiters sync.Pool // of *waiter

	streams sync.WaitGroup
	mu      sync.Mutex // guards what follows
	stream  *stream    // nil while none is open
}

// New returns a Conn over a gRPC connection, which must have a kverr.SentHandler. With unary, it
// sends each call as a unary one.
func New(cc grpc.ClientConnInterface, unary bool) *Conn {
	ctx, cancel := context.WithCancel(context.Background())
	return &Conn{grpc: cc, unary: unary, ctx: ctx, cancel: cancel, waiters: sync.Pool{New: func() any { return newWaiter() }}}
}

// Close cancels the stream and waits until it has ended.
func (c *Conn) Close() {
	c.mu.Lock()
	c.cancel()
	c.mu.Unlock()
	c.streams.Wait()
}

// Do sends a call and waits for its response, for timeout at most. Afterwards the caller owns the
// call again. sent reports whether the member may have received it. An error is one of gRPC, the
// member's own (*kverr.Error), or that of ctx.
func (c *Conn) Do(ctx context.Context, timeout time.Duration, call *Call) (sent bool, err error) {
	rest, sent, err := c.Start(ctx, timeout, timeout, call)
	if rest != nil {
		return rest(ctx)
	}
	return sent, err
}

// Start is Do for a caller that waits no longer than patience. If the call has not ended by then, it stays open, and
// Start returns only rest. The caller must call rest, on any goroutine, to get the results of Do. For a call that does
// not travel on the stream, Start returns at once, and rest also sends it.
func (c *Conn) Start(ctx context.Context, patience, timeout time.Duration, call *Call) (
	rest func(context.Context) (sent bool, err error), sent bool, err error,
) {
	if err := ctx.Err(); err != nil {
		return nil, false, err
	}
	if c.unary || call.message.SizeVT() > maxBatchBytes { // a member ends the stream if a message is too large for it
		return func(ctx context.Context) (bool, error) { return c.invoke(ctx, timeout, call) }, false, nil
	}
	call.waiter = c.waiters.Get().(*waiter)
	call.startTimer(patience, timeout)
	s, sent, err := c.carry(ctx, nil, timeout, call)
	if err != errOverdue {
		return nil, sent, err
	}
	return func(ctx context.Context) (bool, error) {
		_, sent, err := c.carry(ctx, s, timeout, call)
		return sent, err
	}, false, nil
}

// carry waits for a call that is on the stream s. It first puts the call on a stream if s is nil, and again if a stream
// breaks before the call was sent. With errOverdue it returns the stream that has the call.
func (c *Conn) carry(ctx context.Context, s *stream, timeout time.Duration, call *Call) (*stream, bool, error) {
	sent, err := false, errUnsent
	for ; err == errUnsent; s = nil {
		if s == nil {
			s = c.enqueue(call, timeout)
		}
		if s == nil {
			sent, err = false, context.Canceled
			break
		}
		if sent, err = s.await(ctx, call); err == errOverdue {
			return s, false, err
		}
	}
	call.timer.Stop()
	c.waiters.Put(call.waiter)
	call.waiter = nil
	return nil, sent, err
}

// enqueue puts a call on the open stream, and returns that stream. It returns nil once the Conn is closed.
func (c *Conn) enqueue(call *Call, timeout time.Duration) *stream {
	for {
		if s := c.open(); s == nil || s.add(call, timeout) {
			return s
		}
	}
}

// open returns the open stream, or begins one. It returns nil once the Conn is closed.
func (c *Conn) open() *stream {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stream == nil && c.ctx.Err() == nil {
		s := &stream{conn: c, wake: make(chan struct{}, 1), calls: make(map[uint64]*Call)}
		c.stream = s
		c.streams.Go(s.run)
	}
	return c.stream
}

// drop makes the next call begin another stream.
func (c *Conn) drop(s *stream) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stream == s {
		c.stream = nil
	}
}

// invoke sends a unary call.
func (c *Conn) invoke(ctx context.Context, timeout time.Duration, call *Call) (sent bool, err error) {
	kv := kvv1.NewKVClient(c.grpc)
	call.unary = true
	return Unary(ForCluster(ctx, call.Cluster), timeout, call.Obsolete, func(ctx context.Context) (err error) {
		switch r := call.message.Request.(type) {
		case *kvv1.Call_Put:
			call.Response, err = kv.Put(ctx, r.Put)
		case *kvv1.Call_Get:
			call.Response, err = kv.Get(ctx, r.Get)
		case *kvv1.Call_Delete:
			call.Response, err = kv.Delete(ctx, r.Delete)
		case *kvv1.Call_Txn:
			call.Response, err = kv.Txn(ctx, r.Txn)
		case *kvv1.Call_KeepAlive:
			req := &kvv1.KeepAliveLeaseRequest{Lease: r.KeepAlive}
			call.Response, err = kvv1.NewLeasesClient(c.grpc).KeepAliveLease(ctx, req)
		}
		return err
	})
}

// ForCluster returns a context whose unary calls and streams are refused by members of other
// clusters; the empty id is any. They also carry the client's protocol version.
func ForCluster(ctx context.Context, id string) context.Context {
	if id == "" {
		return metadata.AppendToOutgoingContext(ctx, kvv1.ProtocolKey, protocol)
	}
	return metadata.AppendToOutgoingContext(ctx, kvv1.ProtocolKey, protocol, "kv-cluster", id)
}

var protocol = strconv.Itoa(kvv1.ProtocolVersion)
