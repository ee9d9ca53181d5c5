package transport

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"

	"kv/internal/dial"
	"kv/node/auth"
	"kv/node/replication"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/wire"
)

// newConn returns a connection, which its first call opens.
func newConn(address string, maxMessageBytes int, extra []grpc.DialOption) (*grpc.ClientConn, error) {
	opts := []grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithNoProxy(),
		grpc.WithConnectParams(connectParams),
		grpc.WithKeepaliveParams(clientKeepalive(handshakeTimeout)),
		grpc.WithIdleTimeout(idleTimeout),
		grpc.WithStaticStreamWindowSize(window),
		grpc.WithStaticConnWindowSize(window),
		grpc.WithDefaultCallOptions(
			grpc.ForceCodecV2(wire.Codec{}),
			grpc.MaxCallRecvMsgSize(maxMessageBytes),
			grpc.MaxCallSendMsgSize(maxMessageBytes)),
	}
	conn, err := grpc.NewClient(dial.Target(address), append(opts, extra...)...)
	if err != nil {
		return nil, fmt.Errorf("dial %q: %w", address, err)
	}
	return conn, nil
}

// window is the flow control window of a connection and of each of its calls, in bytes. With a fixed one gRPC does not
// measure the best, for which it would send a ping with every message.
const window = 8 << 20

// connectParams let a healed partition be noticed within a second (0.8 s and 20 % jitter). gRPC's own delay grows to
// two minutes. The timeout is for the handshakes of TLS and HTTP/2; peers.dial has a shorter one for that of TCP.
var connectParams = grpc.ConnectParams{
	Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 800 * time.Millisecond},
	MinConnectTimeout: handshakeTimeout,
}

// clientKeepalive detects dead connections. grpc-go allows no pings more often than every 10 s, but the timeout is also
// the connection's TCP_USER_TIMEOUT: on Linux, heartbeats without acknowledgement break it after that time.
func clientKeepalive(timeout time.Duration) keepalive.ClientParameters {
	return keepalive.ClientParameters{Time: 10 * time.Second, Timeout: timeout, PermitWithoutStream: true}
}

// deadAfter returns how long a connection may leave a ping or a packet unanswered.
func (c Config) deadAfter() time.Duration { return 2 * max(c.HeartbeatTimeout, time.Second) }

// bulkDeadAfter is that time for the connection of entries and snapshots, where a ping may wait behind a full window. Its
// calls notice a dead connection sooner, and reset it.
var bulkDeadAfter = replication.TimeToSend(window)

// keepalivePolicy allows the pings of clientKeepalive.
var keepalivePolicy = keepalive.EnforcementPolicy{
	MinTime:             time.Second,
	PermitWithoutStream: true,
}

// idleTimeout closes connections without calls, such as those to a removed member. The next call opens them again.
const idleTimeout = time.Minute

// peerConn is a connection to a peer. It adds the metadata to the context of each call before any interceptor runs.
type peerConn struct {
	*grpc.ClientConn
	metadata []string                 // keys and values
	guard    *auth.Guard              // nil in an open cluster
	named    bool                     // the address has a name, not an IP address
	socket   atomic.Pointer[net.Conn] // the last one that was opened
}

// reset closes the socket and discards what it has not sent; gRPC opens another.
func (c *peerConn) reset() {
	socket := c.socket.Swap(nil)
	if socket == nil {
		return
	}
	if tcp, ok := (*socket).(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	_ = (*socket).Close()
}

// awaitReady connects if necessary, and reports whether calls can be made before ctx ends.
func (c *peerConn) awaitReady(ctx context.Context) bool {
	for state := c.GetState(); state != connectivity.Ready; state = c.GetState() {
		c.Connect()
		if !c.WaitForStateChange(ctx, state) {
			return false
		}
	}
	return true
}

// resetIfMisdirected resets the connection if err says that it may lead to another node than the peer. The next one
// looks up the name again.
func (c *peerConn) resetIfMisdirected(err error) {
	if err == nil {
		return
	}
	e := kverr.FromStatus(err)
	if e.Is(kverr.ErrWrongReceiver) || e.Is(kverr.ErrClusterMismatch) || e.Is(kverr.ErrUntrusted) || e.Is(kverr.ErrNotKV) {
		c.reset()
	}
}

// prepare returns the context and the options of a call.
func (c *peerConn) prepare(ctx context.Context, method string, opts []grpc.CallOption) (context.Context, []grpc.CallOption) {
	own := isRaftCall(method) || method == kvv1.Reads_ReadIndex_FullMethodName
	if c.named && own { // the errors of a forwarded call may be about its client
		opts = append(slices.Clip(opts), grpc.OnFinish(c.resetIfMisdirected))
	}
	if c.guard != nil && isRaftCall(method) { // not for ReadIndex: a leader knows all members
		ctx = c.guard.Keyring.ShowAdmission(ctx)
	}
	return metadata.AppendToOutgoingContext(ctx, c.metadata...), opts
}

// Invoke makes a unary call.
func (c *peerConn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	ctx, opts = c.prepare(ctx, method, opts)
	return c.ClientConn.Invoke(ctx, method, args, reply, opts...)
}

// NewStream begins a streaming call.
func (c *peerConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	ctx, opts = c.prepare(ctx, method, opts)
	return c.ClientConn.NewStream(ctx, desc, method, opts...)
}

// failedConn fails every call with err.
type failedConn struct{ err error }

func (c failedConn) Invoke(context.Context, string, any, any, ...grpc.CallOption) error {
	return kverr.ToStatus(c.err)
}

func (c failedConn) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, kverr.ToStatus(c.err)
}
