package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc/metadata"

	"kv/internal/dial"
	"kv/node/replication"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// network implements replication.Network.
type network struct{ t *Transport }

func (n network) Context() context.Context { return n.t.calls.context() }

func (n network) Link(id raft.ServerID, address raft.ServerAddress, wait time.Duration) (replication.Link, error) {
	timeout := cmp.Or(wait, n.t.cfg.HeartbeatTimeout)
	c := call{name: "identify", id: id, target: address, timeout: timeout, wait: wait > 0}
	p, err := n.t.reach(c)
	if err != nil {
		return nil, err
	}
	return link{n.t, id, p}, n.t.checkReceiver(c, p)
}

func (n network) RequestVote(id raft.ServerID, address raft.ServerAddress, r *kvv1.RequestVoteRequest) (*kvv1.RequestVoteResponse, error) {
	c := call{name: "request vote", id: id, target: address, timeout: n.t.cfg.ElectionTimeout}
	return n.t.invoke(c, kvv1.RaftClient.RequestVote, r)
}

func (n network) RequestPreVote(id raft.ServerID, address raft.ServerAddress, r *kvv1.RequestPreVoteRequest) (*kvv1.RequestPreVoteResponse, error) {
	// On a slow network the handshakes take longer than a new leader may wait for the answer to its first heartbeat.
	p, err := n.t.peers.get(id, address)
	if err != nil {
		return nil, err
	}
	p.pooled.Connect()
	c := call{name: "request pre-vote", id: id, target: address, timeout: n.t.cfg.ElectionTimeout}
	return n.t.invoke(c, kvv1.RaftClient.RequestPreVote, r)
}

func (n network) TimeoutNow(id raft.ServerID, address raft.ServerAddress, r *kvv1.TimeoutNowRequest) (*kvv1.TimeoutNowResponse, error) {
	c := call{name: "timeout now", id: id, target: address, timeout: n.t.cfg.ElectionTimeout, mark: new(kverr.SentMark)}
	c.withHeartbeats = true // a new connection may be blocked, or take longer than the call may
	resp, err := n.t.invoke(c, kvv1.RaftClient.TimeoutNow, r)
	if err != nil && !c.mark.Sent() {
		return nil, fmt.Errorf("%w: %w", replication.ErrNotSent, err)
	}
	return resp, err
}

// link implements replication.Link.
type link struct {
	t  *Transport
	id raft.ServerID
	to *peer
}

func (l link) Signal(ctx context.Context, r *kvv1.AppendEntriesRequest) (*kvv1.AppendEntriesResponse, error) {
	c := call{name: "heartbeat", id: l.id, target: l.to.address, timeout: l.t.cfg.HeartbeatTimeout}
	return l.to.signals.call(ctx, l.t.calls.context(), l.to.pooled, c, r)
}

func (l link) Append(ctx context.Context, r *kvv1.AppendEntriesRequest, timeout time.Duration) (*kvv1.AppendEntriesResponse, error) {
	c := call{name: "append entries", id: l.id, target: l.to.address, timeout: timeout, wait: true}
	return l.to.appends.call(ctx, l.t.calls.context(), l.to.bulk, c, r)
}

func (l link) Pipeline(ctx context.Context) (replication.Stream, error) {
	stream, err := kvv1.NewRaftClient(l.to.bulk).AppendEntries(metadata.AppendToOutgoingContext(ctx, kvv1.PipelineKey, "1"))
	if err != nil {
		return nil, err
	}
	// This turns off gRPC's own retry, during which Recv holds a mutex that Send needs, and so stops virtual time. The
	// replicator opens another pipeline.
	stream.Context()
	return stream, nil
}

func (l link) Snapshot(ctx context.Context, h *kvv1.SnapshotHeader, data io.Reader, progress func()) (*kvv1.InstallSnapshotResponse, error) {
	c := call{name: "install snapshot", id: l.id, target: l.to.address}
	stream, err := kvv1.NewRaftClient(l.to.bulk).InstallSnapshot(ctx)
	if err != nil {
		return nil, callError(ctx, c, err)
	}
	err = sendChunks(h, data, func(m *kvv1.InstallSnapshotRequest) error {
		defer progress()
		return stream.Send(m)
	})
	if err != nil && !errors.Is(err, io.EOF) { // io.EOF: the receiver has answered already
		return nil, callError(ctx, c, err)
	}
	out, err := stream.CloseAndRecv()
	if err != nil {
		return nil, callError(ctx, c, err)
	}
	return out, nil
}

func (l link) Reset() { l.to.bulk.reset() }

func (l link) Redial() bool {
	for _, conn := range []*peerConn{l.to.pooled, l.to.control, l.to.bulk} {
		dial.EndBackoff(conn.ClientConn)
	}
	ctx, cancel := l.t.cfg.Clock.WithTimeout(l.t.calls.context(), l.t.cfg.HeartbeatTimeout)
	defer cancel()
	return l.to.pooled.awaitReady(ctx)
}
