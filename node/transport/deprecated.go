package transport

import (
	"context"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/internal/replication"
)

// Without Config.Replicator, a Transport makes one from the functions of its Config, and is a raft.Transport itself.

var (
	_ raft.Transport   = (*Transport)(nil)
	_ raft.WithPreVote = (*Transport)(nil)
)

// Follower is what the leader of a term knows of another node.
//
// Deprecated: it serves only a Transport without Config.Replicator.
type Follower replication.Progress

// ownReplicator returns the replicator for a Config without one.
func ownReplicator(c *Config) *replication.Replicator {
	return replication.New(replication.Config{
		ID: c.LocalID, Address: raft.ServerAddress(c.Advertise), Member: configMember{c}, Log: c.Log,
		HeartbeatTimeout: c.HeartbeatTimeout, MaxAppendBytes: c.MaxAppendBytes, Clock: c.Clock, Observer: observerOf(c.Observer),
	})
}

// configMember implements replication.Member with the optional functions of a Config.
type configMember struct{ c *Config }

func (m configMember) Leader() (uint64, raft.ServerID) {
	if m.c.Leader == nil {
		return 0, ""
	}
	return m.c.Leader()
}

func (m configMember) Address(id raft.ServerID) raft.ServerAddress { return m.c.Address(id) }

func (m configMember) DiskError() error {
	if m.c.Gate == nil {
		return nil
	}
	return m.c.Gate()
}

func (m configMember) Durable(upTo uint64) uint64 {
	if m.c.Durable == nil {
		return upTo
	}
	return m.c.Durable(upTo)
}

func (m configMember) Applied() uint64 {
	if m.c.Applied == nil {
		return 0
	}
	return m.c.Applied()
}

func (m configMember) Received(r *raft.AppendEntriesRequest) {
	if m.c.Received != nil {
		m.c.Received(r)
	}
}

func (m configMember) Candidate(id string, lastIndex, lastTerm uint64) string {
	if m.c.Candidate == nil {
		return id
	}
	return m.c.Candidate(id, lastIndex, lastTerm)
}

// Consumer implements raft.Transport.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) Consumer() <-chan raft.RPC { return t.replicator.Consumer() }

// LocalAddr implements raft.Transport.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) LocalAddr() raft.ServerAddress { return t.replicator.LocalAddr() }

// EncodePeer implements raft.Transport.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) EncodePeer(id raft.ServerID, addr raft.ServerAddress) []byte {
	return t.replicator.EncodePeer(id, addr)
}

// DecodePeer implements raft.Transport.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) DecodePeer(addr []byte) raft.ServerAddress { return t.replicator.DecodePeer(addr) }

// SetHeartbeatHandler implements raft.Transport. It does nothing.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) SetHeartbeatHandler(h func(raft.RPC)) { t.replicator.SetHeartbeatHandler(h) }

// AppendEntriesPipeline implements raft.Transport. It returns raft.ErrPipelineReplicationNotSupported.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	return t.replicator.AppendEntriesPipeline(id, target)
}

// AppendEntries implements raft.Transport. After a success args.Entries end with the last entry that the follower has
// confirmed.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	return t.replicator.AppendEntries(id, target, args, resp)
}

// InstallSnapshot implements raft.Transport.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	return t.replicator.InstallSnapshot(id, target, args, resp, data)
}

// RequestVote implements raft.Transport.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return t.replicator.RequestVote(id, target, args, resp)
}

// RequestPreVote implements raft.WithPreVote.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return t.replicator.RequestPreVote(id, target, args, resp)
}

// TimeoutNow implements raft.Transport.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return t.replicator.TimeoutNow(id, target, args, resp)
}

// Campaign makes the local Raft start an election at once. It returns when Raft has the request, or with the error of ctx
// or Config.Gate.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) Campaign(ctx context.Context) error { return t.replicator.Campaign(ctx) }

// Appended tells the transport that Config.Log has new entries.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) Appended() { t.replicator.Appended() }

// Committed tells the followers, if this node leads, that all entries up to index are committed.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) Committed(index uint64) { t.replicator.Committed(index) }

// Follower returns what the leader of term, this node, knows of another node.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) Follower(id raft.ServerID, term uint64) Follower {
	return Follower(t.replicator.Progress(id, term))
}

// Pace returns how closely log entries may follow each other on their way to a follower. It is zero if one message waits
// for the answer to the last.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) Pace(id raft.ServerID) time.Duration { return t.replicator.Pace(id) }

// LastHeartbeat returns when the last heartbeat of a current leader arrived, zero for never.
//
// Deprecated: it serves only a Transport without Config.Replicator.
func (t *Transport) LastHeartbeat() time.Time { return t.replicator.LastHeartbeat() }
