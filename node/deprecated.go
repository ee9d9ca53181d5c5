package node

import (
	"cmp"
	"context"

	"kv/node/diag"
	"kv/node/server"
	kvv1 "kv/proto/kv/v1"
)

// Events holds the newest events of one member.
//
// Deprecated: Use diag.Events.
type Events = diag.Events

// NewEvents returns an empty record of a member.
//
// Deprecated: Use diag.NewEvents.
func NewEvents(member string) *diag.Events { return diag.NewEvents(member) }

// withoutDeprecated returns the configuration with its deprecated fields moved to their replacements.
func (c Config) withoutDeprecated() Config {
	c.Advertise, c.Clock = cmp.Or(c.Advertise, c.AdvertiseHost), cmp.Or(c.Clock, c.Patience)
	if c.DiskHook == nil {
		c.DiskHook = c.DiskGuard
	}
	return c
}

// ClusterID returns the ID of the node's cluster.
//
// Deprecated: Use Cluster.
func (n *Node) ClusterID() string { return n.identity().ClusterID }

// Header returns the header of a response from the node's current state.
//
// Deprecated: Use the header in Stats.
func (n *Node) Header() *kvv1.Header { return n.Stats().Status.GetHeader() }

// RunOut makes the election timer expire once.
//
// Deprecated: Use ExpireElectionTimer.
func (n *Node) RunOut(ctx context.Context) error { return n.ExpireElectionTimer(ctx) }

// The methods below make a call as a client without a certificate would, so a secured node refuses them.

// Put calls KV.Put.
//
// Deprecated: Use package client.
func (n *Node) Put(ctx context.Context, req *kvv1.PutRequest) (*kvv1.PutResponse, error) {
	return server.Do(ctx, n.server, kvv1.KVServer.Put, req)
}

// Get calls KV.Get.
//
// Deprecated: Use package client.
func (n *Node) Get(ctx context.Context, req *kvv1.GetRequest) (*kvv1.GetResponse, error) {
	return server.Do(ctx, n.server, kvv1.KVServer.Get, req)
}

// Delete calls KV.Delete.
//
// Deprecated: Use package client.
func (n *Node) Delete(ctx context.Context, req *kvv1.DeleteRequest) (*kvv1.DeleteResponse, error) {
	return server.Do(ctx, n.server, kvv1.KVServer.Delete, req)
}

// Txn calls KV.Txn.
//
// Deprecated: Use package client.
func (n *Node) Txn(ctx context.Context, req *kvv1.TxnRequest) (*kvv1.TxnResponse, error) {
	return server.Do(ctx, n.server, kvv1.KVServer.Txn, req)
}

// Revert calls KV.Revert.
//
// Deprecated: Use package client.
func (n *Node) Revert(ctx context.Context, req *kvv1.RevertRequest) (*kvv1.RevertResponse, error) {
	return server.Do(ctx, n.server, kvv1.KVServer.Revert, req)
}

// Compact calls KV.Compact.
//
// Deprecated: Use package client.
func (n *Node) Compact(ctx context.Context, req *kvv1.CompactRequest) (*kvv1.CompactResponse, error) {
	return server.Do(ctx, n.server, kvv1.KVServer.Compact, req)
}

// GrantLease calls Leases.GrantLease.
//
// Deprecated: Use package client.
func (n *Node) GrantLease(ctx context.Context, req *kvv1.GrantLeaseRequest) (*kvv1.GrantLeaseResponse, error) {
	return server.Do(ctx, n.server, kvv1.LeasesServer.GrantLease, req)
}

// KeepAliveLease calls Leases.KeepAliveLease.
//
// Deprecated: Use package client.
func (n *Node) KeepAliveLease(ctx context.Context, req *kvv1.KeepAliveLeaseRequest) (*kvv1.KeepAliveLeaseResponse, error) {
	return server.Do(ctx, n.server, kvv1.LeasesServer.KeepAliveLease, req)
}

// RevokeLease calls Leases.RevokeLease.
//
// Deprecated: Use package client.
func (n *Node) RevokeLease(ctx context.Context, req *kvv1.RevokeLeaseRequest) (*kvv1.RevokeLeaseResponse, error) {
	return server.Do(ctx, n.server, kvv1.LeasesServer.RevokeLease, req)
}

// ListLeases calls Leases.ListLeases.
//
// Deprecated: Use package client.
func (n *Node) ListLeases(ctx context.Context, req *kvv1.ListLeasesRequest) (*kvv1.ListLeasesResponse, error) {
	return server.Do(ctx, n.server, kvv1.LeasesServer.ListLeases, req)
}

// Status calls Cluster.Status.
//
// Deprecated: Use package client.
func (n *Node) Status(ctx context.Context, req *kvv1.StatusRequest) (*kvv1.StatusResponse, error) {
	return server.Do(ctx, n.server, kvv1.ClusterServer.Status, req)
}

// AddMember calls Cluster.AddMember.
//
// Deprecated: Use package client.
func (n *Node) AddMember(ctx context.Context, req *kvv1.AddMemberRequest) (*kvv1.AddMemberResponse, error) {
	return server.Do(ctx, n.server, kvv1.ClusterServer.AddMember, req)
}

// RemoveMember calls Cluster.RemoveMember.
//
// Deprecated: Use package client.
func (n *Node) RemoveMember(ctx context.Context, req *kvv1.RemoveMemberRequest) (*kvv1.RemoveMemberResponse, error) {
	return server.Do(ctx, n.server, kvv1.ClusterServer.RemoveMember, req)
}

// TransferLeadership calls Cluster.TransferLeadership.
//
// Deprecated: Use package client.
func (n *Node) TransferLeadership(ctx context.Context, req *kvv1.TransferLeadershipRequest) (*kvv1.TransferLeadershipResponse, error) {
	return server.Do(ctx, n.server, kvv1.ClusterServer.TransferLeadership, req)
}

// Invite calls Cluster.Invite.
//
// Deprecated: Use package client.
func (n *Node) Invite(ctx context.Context, req *kvv1.InviteRequest) (*kvv1.InviteResponse, error) {
	return server.Do(ctx, n.server, kvv1.ClusterServer.Invite, req)
}

// StateHash calls Cluster.StateHash.
//
// Deprecated: Use package client.
func (n *Node) StateHash(ctx context.Context, req *kvv1.StateHashRequest) (*kvv1.StateHashResponse, error) {
	return server.Do(ctx, n.server, kvv1.ClusterServer.StateHash, req)
}

// Snapshot calls Cluster.Snapshot.
//
// Deprecated: Use package client.
func (n *Node) Snapshot(ctx context.Context, req *kvv1.SnapshotRequest) (*kvv1.SnapshotResponse, error) {
	return server.Do(ctx, n.server, kvv1.ClusterServer.Snapshot, req)
}

// LogEntries calls Cluster.LogEntries.
//
// Deprecated: Use package client.
func (n *Node) LogEntries(ctx context.Context, req *kvv1.LogEntriesRequest) (*kvv1.LogEntriesResponse, error) {
	return server.Do(ctx, n.server, kvv1.ClusterServer.LogEntries, req)
}

// Trace calls Cluster.Trace.
//
// Deprecated: Use package client.
func (n *Node) Trace(ctx context.Context, req *kvv1.TraceRequest) (*kvv1.TraceResponse, error) {
	return server.Do(ctx, n.server, kvv1.ClusterServer.Trace, req)
}

// Settings calls Cluster.Settings.
//
// Deprecated: Use package client.
func (n *Node) Settings(ctx context.Context, req *kvv1.SettingsRequest) (*kvv1.SettingsResponse, error) {
	return server.Do(ctx, n.server, kvv1.ClusterServer.Settings, req)
}

// List calls KV.List.
//
// Deprecated: Use package client.
func (n *Node) List(ctx context.Context, req *kvv1.ListRequest, send func(*kvv1.ListResponse) error) error {
	return server.DoStream(ctx, n.server, kvv1.KVServer.List, req, send)
}

// History calls KV.History.
//
// Deprecated: Use package client.
func (n *Node) History(ctx context.Context, req *kvv1.HistoryRequest, send func(*kvv1.HistoryResponse) error) error {
	return server.DoStream(ctx, n.server, kvv1.KVServer.History, req, send)
}

// Watch calls KV.Watch.
//
// Deprecated: Use package client.
func (n *Node) Watch(ctx context.Context, req *kvv1.WatchRequest, send func(*kvv1.WatchResponse) error) error {
	return server.DoStream(ctx, n.server, kvv1.KVServer.Watch, req, send)
}

// Events calls Cluster.Events.
//
// Deprecated: Use package client.
func (n *Node) Events(ctx context.Context, req *kvv1.EventsRequest, send func(*kvv1.EventsResponse) error) error {
	return server.DoStream(ctx, n.server, kvv1.ClusterServer.Events, req, send)
}
