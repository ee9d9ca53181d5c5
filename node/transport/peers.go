package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/wire"
)

// peer is the connections to another node. There are three, because the calls on one share flow control and a write
// buffer: a snapshot would delay heartbeats.
type peer struct {
	address raft.ServerAddress
	pooled  *peerConn // for the pooled streams
	control *peerConn // for unary calls and those of Config.Register
	bulk    *peerConn // for snapshots

	appends  streamPool[kvv1.AppendEntriesRequest, kvv1.AppendEntriesResponse]
	confirms streamPool[kvv1.ConfirmRequest, kvv1.ConfirmResponse]

	idle sync.Mutex // held during an AppendEntries that has a commit index and no entries

	failure atomic.Pointer[dialFailure] // of the last attempt to connect; nil if it succeeded
	checked atomic.Bool                 // see checkReceiver
}

type dialFailure struct {
	at     time.Time
	reason string
}

func newDialFailure(reason string) *dialFailure { return &dialFailure{at: time.Now(), reason: reason} }

func (p *peer) close() {
	p.appends.close()
	p.confirms.close()
	for _, conn := range []*peerConn{p.pooled, p.control, p.bulk} {
		_ = conn.Close() // an error would only say that it is closed
	}
}

// peers holds the connections. They are made when first used.
type peers struct {
	cfg      Config
	process  process // this one
	contacts *contacts

	mu     sync.Mutex
	byID   map[raft.ServerID]*peer // guarded by mu
	closed bool                    // guarded by mu
}

// get returns the connections to a peer, whose address in the Raft configuration is given. A new address closes those to
// the old one. The error is raft.ErrTransportShutdown after close.
func (ps *peers) get(id raft.ServerID, address raft.ServerAddress) (*peer, error) {
	address = ps.contacts.address(id, address)
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.closed {
		return nil, raft.ErrTransportShutdown
	}
	old := ps.byID[id]
	if old != nil && old.address == address {
		return old, nil
	}
	p, err := ps.connect(id, address)
	if err != nil {
		return nil, err
	}
	if old != nil {
		old.close()
	}
	if ps.byID == nil {
		ps.byID = make(map[raft.ServerID]*peer)
	}
	ps.byID[id] = p
	return p, nil
}

// connected returns the connections to a peer if there are any, or nil.
func (ps *peers) connected(id raft.ServerID) *peer {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.byID[id]
}

func (ps *peers) connect(id raft.ServerID, address raft.ServerAddress) (*peer, error) {
	p := &peer{address: address}
	p.appends.open, p.confirms.open = kvv1.RaftClient.AppendEntries, kvv1.RaftClient.Confirm
	p.appends.clock, p.confirms.clock = ps.cfg.Clock, ps.cfg.Clock
	for _, conn := range []**peerConn{&p.pooled, &p.control, &p.bulk} {
		var err error
		if *conn, err = ps.dial(id, p); err != nil {
			return nil, err // the first one: the others have the same address and options
		}
	}
	return p, nil
}

// dial returns a connection for calls to a peer.
func (ps *peers) dial(id raft.ServerID, p *peer) (*peerConn, error) {
	opts := []grpc.DialOption{grpc.WithContextDialer(p.dial)}
	if ps.cfg.Guard != nil {
		cfg := ps.cfg.Guard.DialTLS(string(id))
		verify := cfg.VerifyConnection
		cfg.VerifyConnection = func(s tls.ConnectionState) error { return p.note(verify(s)) }
		opts = append(opts, grpc.WithTransportCredentials(credentials.NewTLS(cfg)))
	}
	conn, err := dial(string(p.address), ps.cfg.maxMessageBytes(), append(opts, ps.cfg.DialOptions...))
	if err != nil {
		return nil, err
	}
	return &peerConn{ClientConn: conn, metadata: []string{
		keyCluster, ps.cfg.ClusterID, keyFrom, string(ps.cfg.LocalID), keyProcess, string(ps.process), keyTo, string(id),
		kvv1.ProtocolKey, protocol,
	}}, nil
}

func (p *peer) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	return conn, p.note(err)
}

// note keeps the result of an attempt to connect, and returns it.
func (p *peer) note(err error) error {
	if err == nil {
		p.failure.Store(nil)
		return nil
	}
	reason := err
	for cause := err; cause != nil; cause = errors.Unwrap(cause) {
		reason = cause // the last one is without the address
	}
	p.failure.Store(newDialFailure(reason.Error()))
	return err
}

// Unreachable returns the members that this node has tried to connect to lately and could not.
func (t *Transport) Unreachable() (all []*kvv1.UnreachableMember) {
	t.peers.mu.Lock()
	defer t.peers.mu.Unlock()
	for id, p := range t.peers.byID {
		if f := p.failure.Load(); f != nil && time.Since(f.at) < 5*t.cfg.ElectionTimeout {
			all = append(all, &kvv1.UnreachableMember{Name: nameOf(id), Address: string(p.address), Reason: f.reason})
		}
	}
	slices.SortFunc(all, func(a, b *kvv1.UnreachableMember) int { return strings.Compare(a.GetName(), b.GetName()) })
	return all
}

func (ps *peers) close() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.closed = true
	for _, p := range ps.byID {
		p.close()
	}
	ps.byID = nil
}

// notConnected turns the error of get into one of the dictionary.
func notConnected(err error) *kverr.Error {
	if errors.Is(err, raft.ErrTransportShutdown) {
		return kverr.ErrStopping.WithCause(err)
	}
	return kverr.ErrUnreachable.WithCause(err)
}

// dial returns a connection, which its first call opens. The passthrough scheme leaves names to the dialer: gRPC's own
// resolver would ask DNS again only after 30 s.
func dial(address string, maxMessageBytes int, extra []grpc.DialOption) (*grpc.ClientConn, error) {
	opts := []grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithNoProxy(),
		grpc.WithConnectParams(connectParams),
		grpc.WithKeepaliveParams(clientKeepalive),
		grpc.WithIdleTimeout(idleTimeout),
		grpc.WithStaticStreamWindowSize(window),
		grpc.WithStaticConnWindowSize(window),
		grpc.WithDefaultCallOptions(
			grpc.ForceCodecV2(wire.Codec{}),
			grpc.MaxCallRecvMsgSize(maxMessageBytes),
			grpc.MaxCallSendMsgSize(maxMessageBytes)),
	}
	conn, err := grpc.NewClient("passthrough:///"+address, append(opts, extra...)...)
	if err != nil {
		return nil, fmt.Errorf("dial %q: %w", address, err)
	}
	return conn, nil
}

// window is the flow control window of a connection and of each of its calls, in bytes. With a fixed one gRPC does not
// measure the best, for which it would send a ping with every message.
const window = 8 << 20

// connectParams let a healed partition be noticed within a second (0.8 s and 20 % jitter). gRPC's own delay grows to
// two minutes.
var connectParams = grpc.ConnectParams{
	Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 800 * time.Millisecond},
	MinConnectTimeout: time.Second,
}

// clientKeepalive detects dead connections. grpc-go allows no pings more often than every 10 s, but Timeout is also the
// connection's TCP_USER_TIMEOUT: on Linux, heartbeats without acknowledgement break it after 2 s.
var clientKeepalive = keepalive.ClientParameters{
	Time:                10 * time.Second,
	Timeout:             2 * time.Second,
	PermitWithoutStream: true,
}

// serverKeepalive detects them from the other side, where 2 s are allowed.
var serverKeepalive = keepalive.ServerParameters{
	Time:    2 * time.Second,
	Timeout: 2 * time.Second,
}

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
	metadata []string // keys and values
}

// Invoke makes a unary call.
func (c *peerConn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	return c.ClientConn.Invoke(metadata.AppendToOutgoingContext(ctx, c.metadata...), method, args, reply, opts...)
}

// NewStream begins a streaming call.
func (c *peerConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	return c.ClientConn.NewStream(metadata.AppendToOutgoingContext(ctx, c.metadata...), desc, method, opts...)
}

// failedConn fails every call with err.
type failedConn struct{ err error }

func (c failedConn) Invoke(context.Context, string, any, any, ...grpc.CallOption) error {
	return kverr.ToStatus(c.err)
}

func (c failedConn) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, kverr.ToStatus(c.err)
}
