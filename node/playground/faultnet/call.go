package faultnet

import (
	"context"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	kvv1 "kv/proto/kv/v1"
)

// DialOptions returns the interceptors that pass the calls of a node to others through the network.
func (n *Network) DialOptions(from string) []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			c := call{n: n, from: from, method: method, request: req}
			c.receiver = func() string { return n.receiver(ctx, cc) }
			c.invoke = func(ctx context.Context, reply any) error { return invoke(ctx, method, req, reply, cc, opts...) }
			return c.run(ctx, req, reply)
		}),
		grpc.WithChainStreamInterceptor(func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			if desc.ClientStreams && desc.ServerStreams && !overlaps(ctx, method) {
				s := &callStream{n: n, from: from, to: n.receiver(ctx, cc), method: method}
				s.open = func(ctx context.Context) (grpc.ClientStream, error) { return open(ctx, desc, cc, method, opts...) }
				return s.begin(ctx)
			}
			s := newStream(ctx, n, endpoints{from, n.receiver(ctx, cc)}, method)
			inner, err := open(s.ctx, desc, cc, method, opts...)
			if err != nil {
				s.cancel(nil)
				return nil, err
			}
			s.ClientStream, s.single = inner, !desc.ServerStreams
			return s, nil
		}),
	}
}

// overlaps reports whether the requests of a stream do not wait for the response to the last one.
func overlaps(ctx context.Context, method string) bool {
	md, _ := metadata.FromOutgoingContext(ctx)
	return method == kvv1.KV_Stream_FullMethodName || len(md.Get(kvv1.PipelineKey)) > 0
}

// receiver returns the name of the node that a call goes to, "" if it is unknown. The calls of a
// node that has no cluster yet have only an address.
func (n *Network) receiver(ctx context.Context, cc *grpc.ClientConn) string {
	md, _ := metadata.FromOutgoingContext(ctx)
	if to := md.Get("kv-to"); len(to) > 0 && to[0] != "" {
		name, _, _ := strings.Cut(to[0], "@")
		return name
	}
	return n.cfg.NameAt(strings.TrimPrefix(cc.Target(), "passthrough:///"))
}

// call is a request and its response.
type call struct {
	n                *Network
	from, to, method string        // to is set when the network first intercepts a message
	receiver         func() string // returns to
	invoke           func(ctx context.Context, reply any) error
	request          any // also if a callStream has sent it before run
	// beganBeforeHold is set for a heartbeat that began while the link of its response was not held.
	beganBeforeHold bool
	hasEnded        bool // of a heartbeat; guarded by n.mu
}

// run makes the call. The network may intercept the response without having intercepted the
// request, if a fault or a watch has begun in between. req is nil if the request was sent before.
func (c *call) run(ctx context.Context, req, reply any) error {
	var request *pending
	answered := sync.OnceFunc(func() {
		if request != nil && request.answered != nil {
			close(request.answered)
		}
	})
	defer answered()
	if req != nil && c.intercepted(false) {
		m := describe(c.method, req)
		m.From, m.To = c.from, c.to
		request = c.n.send(m, true)
		if err := c.n.wait(ctx, request); err != nil {
			return err
		}
	}
	err := c.invoke(ctx, reply)
	if err != nil && len(status.Convert(err).Details()) == 0 {
		return err // gRPC returned it, not the receiver
	}
	if c.intercepted(true) {
		response := c.n.send(c.response(request, reply, err), true)
		answered()
		if c.beganBeforeHold {
			c.n.passHold(request, response)
		}
		if lost := c.n.wait(ctx, response); lost != nil {
			return lost
		}
	}
	return err
}

// intercepted reports whether the request, or the response, has to pass a link now. A link that only
// holds messages shows those of Raft. Calls that look up members pass: every prompt of the shell lists
// them, and a member that restarted is identified before its first call is served.
func (c *call) intercepted(response bool) bool {
	if !c.n.active.Load() {
		return false
	}
	if c.to == "" && c.receiver != nil {
		c.to = c.receiver()
	}
	from, to := c.from, c.to
	if response {
		from, to = to, from
	}
	if c.to == "" || c.to == c.from {
		return false
	}
	switch c.method {
	case kvv1.Cluster_Members_FullMethodName, kvv1.Raft_Identify_FullMethodName, kvv1.Logs_CompareLogs_FullMethodName:
	default:
		return true
	}
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	l := c.n.link(from, to)
	return !l.held || l.cut
}

// response describes the response to a request, which is nil if it was not intercepted.
func (c *call) response(request *pending, reply any, err error) Message {
	m := describeResponse(c.method, c.request, reply)
	if err != nil {
		m.Reason, m.fields = status.Convert(err).Message(), nil
		m.Text = "error: " + m.Reason
	}
	m.From, m.To = c.to, c.from
	if request != nil {
		m.Call = request.Call
	}
	return m
}

// noticeLoss is when a sender that is still waiting learns of a loss, as it would from TCP.
const noticeLoss = 5 * time.Second

// wait waits until a message is delivered. After a loss the sender waits until its timeout, or noticeLoss. While the
// clock is paused it gets an error at once, because that timeout never comes.
func (n *Network) wait(ctx context.Context, p *pending) error {
	lost := p.lost
	var changed <-chan struct{}
	var noticed <-chan time.Time
	for {
		select {
		case <-p.delivered:
			return nil
		case <-ctx.Done():
			n.giveUp(p)
			return status.FromContextError(ctx.Err()).Err()
		case <-lost:
			lost, noticed = nil, time.After(noticeLoss)
		case <-noticed:
			return status.Error(codes.DeadlineExceeded, "a message was lost")
		case <-changed:
		}
		var paused bool
		if paused, changed = n.clock.State(); paused {
			return status.Error(codes.DeadlineExceeded, "a message was lost")
		}
	}
}
