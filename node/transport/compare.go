package transport

import (
	"context"
	"net"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"kv/internal/dial"
	"kv/node/auth"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// CompareLogs sends a summary of this member's log to whichever node runs at the address of the member id. Errors:
// those of the function CompareLogs.
func (t *Transport) CompareLogs(
	ctx context.Context, id raft.ServerID, address string, own *kvv1.LogSummary,
) (*kvv1.CompareLogsResponse, error) {
	var keyring *auth.Keyring
	if t.cfg.Guard != nil {
		keyring = t.cfg.Guard.Keyring
	}
	// For interceptors. The cluster stays unnamed: an unrelated node at the address of a former member must not
	// conclude that this cluster takes it for a member.
	ctx = metadata.AppendToOutgoingContext(ctx, keyCluster, "", keyTo, string(id))
	return CompareLogs(ctx, t.cfg.TCP, keyring, address, own, t.cfg.DialOptions...)
}

// CompareLogs sends a summary to the node at an address, on a new connection. keyring is nil in an open cluster. With
// it, the node must have the certificate of the member that its own summary names; it may still be no member.
// Errors: kverr.ErrNotKV, kverr.ErrClusterMismatch, kverr.ErrUntrusted, and those of a call.
func CompareLogs(
	ctx context.Context, tcp *dial.TCP, keyring *auth.Keyring, address string, own *kvv1.LogSummary,
	extra ...grpc.DialOption,
) (*kvv1.CompareLogsResponse, error) {
	options := []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		return tcp.Dial(ctx, address, handshakeTimeout)
	})}
	var answerer atomic.Pointer[auth.Peer]
	if keyring != nil {
		security := keyring.ClientTLS(func(p auth.Peer) bool {
			answerer.Store(&p)
			return true
		})
		options = append(options, grpc.WithTransportCredentials(credentials.NewTLS(security)))
	}
	conn, err := newConn(address, defaultBytes, append(options, extra...))
	if err != nil {
		return nil, kverr.ErrInvalid.WithCause(err)
	}
	defer func() { _ = conn.Close() }()
	ctx = metadata.AppendToOutgoingContext(ctx, keyFrom, own.GetMember())
	resp, err := kvv1.NewLogsClient(conn).CompareLogs(ctx, &kvv1.CompareLogsRequest{Summary: own})
	if err != nil {
		return nil, betweenNodes(err)
	}
	if p, member := answerer.Load(), resp.GetSummary().GetMember(); keyring != nil && (p == nil || !p.Is(member)) {
		return nil, kverr.ErrUntrusted.Withf("the node at %s lacks the certificate of %.100q", address, member)
	}
	return resp, nil
}

// CompareLogs implements kvv1.LogsServer.
func (s *service) CompareLogs(ctx context.Context, in *kvv1.CompareLogsRequest) (*kvv1.CompareLogsResponse, error) {
	cfg := &s.t.cfg
	if cfg.CompareLogs == nil {
		return kvv1.UnimplementedLogsServer{}.CompareLogs(ctx, in)
	}
	if in.GetSummary().GetMember() != string(Caller(ctx)) { // admit has checked the caller's certificate
		return nil, kverr.ToStatus(kverr.ErrUntrusted.Withf("the summary is not that of the caller"))
	}
	resp, err := cfg.CompareLogs(ctx, in.GetSummary())
	return resp, kverr.ToStatus(err)
}
