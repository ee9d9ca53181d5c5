package node

import (
	"cmp"
	"context"

	"google.golang.org/protobuf/proto"

	"kv/node/diag"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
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

// callSelf makes a unary call. Its errors are those of package kverr.
func callSelf[Resp proto.Message](ctx context.Context, n *Node, method string, req proto.Message) (none Resp, _ error) {
	resp, err := n.server.Call(ctx, method, req)
	if err != nil {
		return none, kverr.FromStatus(err)
	}
	return resp.(Resp), nil
}

// streamSelf makes a call with many responses. Its errors are those of send and of package kverr.
func streamSelf[Resp proto.Message](ctx context.Context, n *Node, method string, req proto.Message, send func(Resp) error) error {
	var sendErr error
	err := n.server.CallStream(ctx, method, req, func(m any) error {
		sendErr = send(m.(Resp))
		return sendErr
	})
	if err == nil || sendErr != nil {
		return sendErr
	}
	return kverr.FromStatus(err)
}

// Put calls KV.Put.
//
// Deprecated: Use package client.
func (n *Node) Put(ctx context.Context, req *kvv1.PutRequest) (*kvv1.PutResponse, error) {
	return callSelf[*kvv1.PutResponse](ctx, n, kvv1.KV_Put_FullMethodName, req)
}

// Get calls KV.Get.
//
// Deprecated: Use package client.
func (n *Node) Get(ctx context.Context, req *kvv1.GetRequest) (*kvv1.GetResponse, error) {
	return callSelf[*kvv1.GetResponse](ctx, n, kvv1.KV_Get_FullMethodName, req)
}

// Delete calls KV.Delete.
//
// Deprecated: Use package client.
func (n *Node) Delete(ctx context.Context, req *kvv1.DeleteRequest) (*kvv1.DeleteResponse, error) {
	return callSelf[*kvv1.DeleteResponse](ctx, n, kvv1.KV_Delete_FullMethodName, req)
}

// Txn calls KV.Txn.
//
// Deprecated: Use package client.
func (n *Node) Txn(ctx context.Context, req *kvv1.TxnRequest) (*kvv1.TxnResponse, error) {
	return callSelf[*kvv1.TxnResponse](ctx, n, kvv1.KV_Txn_FullMethodName, req)
}

// Revert calls KV.Revert.
//
// Deprecated: Use package client.
func (n *Node) Revert(ctx context.Context, req *kvv1.RevertRequest) (*kvv1.RevertResponse, error) {
	return callSelf[*kvv1.RevertResponse](ctx, n, kvv1.KV_Revert_FullMethodName, req)
}

// Compact calls KV.Compact.
//
// Deprecated: Use package client.
func (n *Node) Compact(ctx context.Context, req *kvv1.CompactRequest) (*kvv1.CompactResponse, error) {
	return callSelf[*kvv1.CompactResponse](ctx, n, kvv1.KV_Compact_FullMethodName, req)
}

// GrantLease calls Leases.GrantLease.
//
// Deprecated: Use package client.
func (n *Node) GrantLease(ctx context.Context, req *kvv1.GrantLeaseRequest) (*kvv1.GrantLeaseResponse, error) {
	return callSelf[*kvv1.GrantLeaseResponse](ctx, n, kvv1.Leases_GrantLease_FullMethodName, req)
}

// KeepAliveLease calls Leases.KeepAliveLease.
//
// Deprecated: Use package client.
func (n *Node) KeepAliveLease(ctx context.Context, req *kvv1.KeepAliveLeaseRequest) (*kvv1.KeepAliveLeaseResponse, error) {
	return callSelf[*kvv1.KeepAliveLeaseResponse](ctx, n, kvv1.Leases_KeepAliveLease_FullMethodName, req)
}

// RevokeLease calls Leases.RevokeLease.
//
// Deprecated: Use package client.
func (n *Node) RevokeLease(ctx context.Context, req *kvv1.RevokeLeaseRequest) (*kvv1.RevokeLeaseResponse, error) {
	return callSelf[*kvv1.RevokeLeaseResponse](ctx, n, kvv1.Leases_RevokeLease_FullMethodName, req)
}

// ListLeases calls Leases.ListLeases.
//
// Deprecated: Use package client.
func (n *Node) ListLeases(ctx context.Context, req *kvv1.ListLeasesRequest) (*kvv1.ListLeasesResponse, error) {
	return callSelf[*kvv1.ListLeasesResponse](ctx, n, kvv1.Leases_ListLeases_FullMethodName, req)
}

// Status calls Cluster.Status.
//
// Deprecated: Use package client.
func (n *Node) Status(ctx context.Context, req *kvv1.StatusRequest) (*kvv1.StatusResponse, error) {
	return callSelf[*kvv1.StatusResponse](ctx, n, kvv1.Cluster_Status_FullMethodName, req)
}

// AddMember calls Cluster.AddMember.
//
// Deprecated: Use package client.
func (n *Node) AddMember(ctx context.Context, req *kvv1.AddMemberRequest) (*kvv1.AddMemberResponse, error) {
	return callSelf[*kvv1.AddMemberResponse](ctx, n, kvv1.Cluster_AddMember_FullMethodName, req)
}

// RemoveMember calls Cluster.RemoveMember.
//
// Deprecated: Use package client.
func (n *Node) RemoveMember(ctx context.Context, req *kvv1.RemoveMemberRequest) (*kvv1.RemoveMemberResponse, error) {
	return callSelf[*kvv1.RemoveMemberResponse](ctx, n, kvv1.Cluster_RemoveMember_FullMethodName, req)
}

// TransferLeadership calls Cluster.TransferLeadership.
//
// Deprecated: Use package client.
func (n *Node) TransferLeadership(ctx context.Context, req *kvv1.TransferLeadershipRequest) (*kvv1.TransferLeadershipResponse, error) {
	return callSelf[*kvv1.TransferLeadershipResponse](ctx, n, kvv1.Cluster_TransferLeadership_FullMethodName, req)
}

// Invite calls Cluster.Invite.
//
// Deprecated: Use package client.
func (n *Node) Invite(ctx context.Context, req *kvv1.InviteRequest) (*kvv1.InviteResponse, error) {
	return callSelf[*kvv1.InviteResponse](ctx, n, kvv1.Cluster_Invite_FullMethodName, req)
}

// StateHash calls Cluster.StateHash.
//
// Deprecated: Use package client.
func (n *Node) StateHash(ctx context.Context, req *kvv1.StateHashRequest) (*kvv1.StateHashResponse, error) {
	return callSelf[*kvv1.StateHashResponse](ctx, n, kvv1.Cluster_StateHash_FullMethodName, req)
}

// Snapshot calls Cluster.Snapshot.
//
// Deprecated: Use package client.
func (n *Node) Snapshot(ctx context.Context, req *kvv1.SnapshotRequest) (*kvv1.SnapshotResponse, error) {
	return callSelf[*kvv1.SnapshotResponse](ctx, n, kvv1.Cluster_Snapshot_FullMethodName, req)
}

// LogEntries calls Cluster.LogEntries.
//
// Deprecated: Use package client.
func (n *Node) LogEntries(ctx context.Context, req *kvv1.LogEntriesRequest) (*kvv1.LogEntriesResponse, error) {
	return callSelf[*kvv1.LogEntriesResponse](ctx, n, kvv1.Cluster_LogEntries_FullMethodName, req)
}

// Trace calls Cluster.Trace.
//
// Deprecated: Use package client.
func (n *Node) Trace(ctx context.Context, req *kvv1.TraceRequest) (*kvv1.TraceResponse, error) {
	return callSelf[*kvv1.TraceResponse](ctx, n, kvv1.Cluster_Trace_FullMethodName, req)
}

// Settings calls Cluster.Settings.
//
// Deprecated: Use package client.
func (n *Node) Settings(ctx context.Context, req *kvv1.SettingsRequest) (*kvv1.SettingsResponse, error) {
	return callSelf[*kvv1.SettingsResponse](ctx, n, kvv1.Cluster_Settings_FullMethodName, req)
}

// List calls KV.List.
//
// Deprecated: Use package client.
func (n *Node) List(ctx context.Context, req *kvv1.ListRequest, send func(*kvv1.ListResponse) error) error {
	return streamSelf(ctx, n, kvv1.KV_List_FullMethodName, req, send)
}

// History calls KV.History.
//
// Deprecated: Use package client.
func (n *Node) History(ctx context.Context, req *kvv1.HistoryRequest, send func(*kvv1.HistoryResponse) error) error {
	return streamSelf(ctx, n, kvv1.KV_History_FullMethodName, req, send)
}

// Watch calls KV.Watch.
//
// Deprecated: Use package client.
func (n *Node) Watch(ctx context.Context, req *kvv1.WatchRequest, send func(*kvv1.WatchResponse) error) error {
	return streamSelf(ctx, n, kvv1.KV_Watch_FullMethodName, req, send)
}

// Events calls Cluster.Events.
//
// Deprecated: Use package client.
func (n *Node) Events(ctx context.Context, req *kvv1.EventsRequest, send func(*kvv1.EventsResponse) error) error {
	return streamSelf(ctx, n, kvv1.Cluster_Events_FullMethodName, req, send)
}
