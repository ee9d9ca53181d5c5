package route

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/keepalive"

	"kv/internal/dial"
	"kv/internal/mux"
	"kv/proto/kverr"
	"kv/proto/wire"
)

const (
	// maxAnswerBytes bounds a message from a member, such as a page of a List.
	maxAnswerBytes = 64 << 20
	// streamWindow is how many bytes an answer may be ahead of its reader. With a fixed window gRPC
	// does not send pings to find the best one.
	streamWindow = 1 << 20
	// redialTimeout bounds the wait for a new connection to a member that has failed.
	redialTimeout = 100 * time.Millisecond
	// attemptDelay is how long a new connection may take before the next address is dialed as well:
	// the Connection Attempt Delay that RFC 8305, section 5, recommends.
	attemptDelay = 250 * time.Millisecond
	// An address that is silent for dialPatience counts as unreachable; see dial.Dialer. One that has
	// begun to answer has handshakeTimeout for all round trips of TLS and HTTP/2.
	dialPatience, handshakeTimeout = time.Second, 20 * time.Second
	// A connection with calls is pinged after pingAfter of silence, and closed after pingTimeout more.
	// gRPC allows a client no shorter pingAfter.
	pingAfter, pingTimeout = 10 * time.Second, 3 * time.Second
)

// pool has one connection for each address, which is made when it is first needed. A connection
// without requests is closed by gRPC after half an hour.
type pool struct {
	cfg        *Config
	members    *members
	keyVersion atomic.Uint64 // see useKey; changed under mu

	mu    sync.Mutex       // guards conns
	conns map[string]*conn // nil once the pool is closed
}

// conn is the connection to one address.
type conn struct {
	address  string
	grpc     *grpc.ClientConn
	mux      *mux.Conn
	renewals *mux.Conn // see mux.Call.Renews
	dialer   *dial.Dialer
	created  time.Time
	checked  atomic.Bool // see version.go
	// keyVersion is that of the pool when the connection was created.
	keyVersion uint64
}

// get returns the connection to an address.
func (p *pool) get(address string) (*conn, *kverr.Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.conns[address]
	if c != nil {
		return c, nil
	}
	if p.conns == nil {
		return nil, errClosed()
	}
	if p.cfg.Invalid != nil {
		return nil, p.cfg.Invalid
	}
	c, err := newConn(address, p.cfg, p.members)
	if err != nil {
		return nil, kverr.ErrInvalid.Withf("cannot connect to %q: %v", address, err)
	}
	c.keyVersion = p.keyVersion.Load()
	p.conns[address] = c
	return c, nil
}

func (p *pool) close() {
	p.mu.Lock()
	conns := p.conns
	p.conns = nil
	p.mu.Unlock()
	for _, c := range conns {
		c.close()
	}
}

func (c *conn) close() {
	_ = c.grpc.Close() // the only error is that it was closed before
	c.mux.Close()
	c.renewals.Close()
}

func newConn(address string, cfg *Config, m *members) (*conn, error) {
	d := &dial.Dialer{TLS: dial.ForClientPort(cfg.TLS), Patience: dialPatience, TCP: cfg.TCP}
	d.LookedUp = func(addresses []string) { m.noteLookup(address, addresses) }
	if name := m.seedOf(address); name != address && d.TLS != nil && d.TLS.ServerName == "" {
		d.TLS.ServerName, _, _ = net.SplitHostPort(name)
	}
	options := slices.Concat(d.Options(), []grpc.DialOption{
		grpc.WithStatsHandler(kverr.SentHandler{}),
		grpc.WithNoProxy(),              // proxies are for the web
		grpc.WithDisableServiceConfig(), // no retry rules from DNS
		grpc.WithDisableRetry(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxAnswerBytes), grpc.ForceCodecV2(wire.Codec{})),
		grpc.WithStaticStreamWindowSize(streamWindow),
		grpc.WithStaticConnWindowSize(streamWindow),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingAfter, Timeout: pingTimeout}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second},
			MinConnectTimeout: handshakeTimeout,
		}),
	})
	for _, option := range cfg.DialOptions {
		if network, ok := option.(dial.Network); ok {
			d.TCP = &dial.TCP{Network: network}
		} else {
			options = append(options, option)
		}
	}
	cc, err := grpc.NewClient(dial.Target(address), options...)
	if err != nil {
		return nil, err
	}
	return &conn{
		address: address, grpc: cc, dialer: d, created: time.Now(),
		mux: mux.New(cc, cfg.UnaryCalls), renewals: mux.New(cc, cfg.UnaryCalls),
	}, nil
}

// redial dials again now if the last dial has failed. Until its back-off is over, gRPC would return
// that old failure, but a member that the caller has named may have started since.
func (c *conn) redial(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, redialTimeout)
	defer cancel()
	if c.grpc.GetState() == connectivity.Connecting {
		c.grpc.WaitForStateChange(ctx, connectivity.Connecting) // that dial is old as well
	}
	if c.grpc.GetState() == connectivity.TransientFailure {
		c.grpc.ResetConnectBackoff()
		c.grpc.WaitForStateChange(ctx, connectivity.TransientFailure)
	}
}

// isConnecting reports whether a request to address would have to wait for its connection.
func (p *pool) isConnecting(address string) bool {
	c, err := p.get(address)
	if err != nil {
		return false
	}
	state := c.grpc.GetState()
	return state == connectivity.Idle || state == connectivity.Connecting
}

// race returns the address whose connection opens first, or the first address if that fails or the
// time is over. Each address is dialed attemptDelay after the one before it, or as soon as that has
// failed. So a paused process, which accepts connections but never answers, delays a request only
// shortly. No request is sent, so this is safe for writes.
func (p *pool) race(ctx context.Context, end time.Time, addresses []string) string {
	delay := attemptDelay
	if !end.IsZero() {
		delay = min(delay, time.Until(end)/time.Duration(len(addresses)))
		var stop context.CancelFunc
		ctx, stop = context.WithDeadline(ctx, end)
		defer stop()
	}
	var dials sync.WaitGroup
	defer dials.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	type result struct {
		address string
		open    bool
	}
	results := make(chan result, len(addresses))
	next := time.NewTimer(0)
	defer next.Stop()
	dialed := 0
	for {
		select {
		case <-next.C:
			if dialed == len(addresses) {
				continue
			}
			address := addresses[dialed]
			dialed++
			dials.Go(func() { results <- result{address, p.connect(ctx, address)} })
			next.Reset(delay)
		case r := <-results:
			if r.open || r.address == addresses[0] {
				return r.address
			}
			next.Reset(0)
		}
	}
}

// Connect waits until the connection to an address is open or has failed, or the time of a request is over. A short
// timeout of the next request then need not cover the lookup and the handshake.
func (r *Router) Connect(ctx context.Context, address string) {
	ctx, ended := r.untilCutoff(ctx, new(request))
	defer ended(kverr.ErrUnreachable) // an open connection is not yet an answer
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.cfg.Timeout)
		defer cancel()
	}
	if c, e := r.pool.get(address); e == nil && r.members.mismatchError() != nil {
		r.followDNS(ctx, c)
	}
	r.pool.connect(ctx, address)
}

// connect waits until the connection to address is open. It reports false if that fails or ctx
// ends.
func (p *pool) connect(ctx context.Context, address string) bool {
	c, err := p.get(address)
	if err != nil {
		return false
	}
	for {
		switch state := c.grpc.GetState(); state {
		case connectivity.Ready:
			return true
		case connectivity.Idle, connectivity.Connecting:
			c.grpc.Connect()
			if !c.grpc.WaitForStateChange(ctx, state) {
				return false
			}
		default:
			return false
		}
	}
}
