package client

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/client/internal/route"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// inspect asks one member about itself, by name or client address, or any member for "".
func (c *Client) inspect[M any](ctx context.Context, member, method string, req proto.Message) (*M, error) {
	return c.router.Invoke[M](ctx, route.Options{At: member, Local: true}, method, req)
}

// slowBytesPerSecond is how fast a busy member reads, writes or sends its data, as LiveBytes counts it.
const slowBytesPerSecond = 4 << 20

// invokeOnAllData is Router.Invoke for a request whose work grows with the member's data, and that cannot
// report its progress. So its timeout grows with the data, too.
func (c *Client) invokeOnAllData[M any](
	ctx context.Context, o route.Options, method string, req proto.Message,
) (*M, error) {
	if _, ok := ctx.Deadline(); !ok {
		s, err := c.Status(ctx, o.At)
		if err != nil {
			return nil, kverr.From(err).WithOutcome(NotDone)
		}
		o.Timeout = max(o.Timeout, c.cfg.Timeout) + time.Duration((s.LiveBytes+s.HistoryBytes)/slowBytesPerSecond)*time.Second
	}
	return c.router.Invoke[M](ctx, o, method, req)
}

// Log returns entries of a member's own log, committed or not. Errors: those of Status, and
// ErrWaiting.
func (c *Client) Log(ctx context.Context, member string, req *kvv1.LogEntriesRequest) (*kvv1.LogEntriesResponse, error) {
	return c.inspect[kvv1.LogEntriesResponse](ctx, member, kvv1.Cluster_LogEntries_FullMethodName, req)
}

// Settings returns the settings of a member. Errors: those of Status.
func (c *Client) Settings(ctx context.Context, member string) (*kvv1.SettingsResponse, error) {
	return c.inspect[kvv1.SettingsResponse](ctx, member,
		kvv1.Cluster_Settings_FullMethodName, new(kvv1.SettingsRequest))
}

// CheckPeers returns what a member finds at the addresses of its -peers, which may take a second. The result is nil
// for a member without -peers. Errors: those of Status.
func (c *Client) CheckPeers(ctx context.Context, member string) (*kvv1.PeerCheck, error) {
	req := &kvv1.StatusRequest{CheckPeers: true}
	resp, err := c.inspect[kvv1.StatusResponse](ctx, member, kvv1.Cluster_Status_FullMethodName, req)
	return resp.GetPeers(), err
}

// CheckLinks has a member try the Raft ports and the client ports of the other members with some names. That takes up
// to 8 s if a port is silent. A member that has less time reports the port as silent shortly before the call would
// time out.
//
// The result lacks the ports that the member could not try.
// A member serves four such calls at a time. A further call waits up to 1 s for its turn, or gets an empty result.
// Errors: those of Status.
func (c *Client) CheckLinks(ctx context.Context, member string, others []string) ([]*kvv1.LinkCheck, error) {
	req := &kvv1.StatusRequest{CheckLinks: others}
	resp, err := c.inspect[kvv1.StatusResponse](ctx, member, kvv1.Cluster_Status_FullMethodName, req)
	return resp.GetLinks(), err
}

// Trace makes a member forget its recorded steps and record each step of its log entries for d, at
// most a minute. With 0 it returns the steps that were recorded. Recording costs the member some
// microseconds for each entry. Errors: those of Log.
func (c *Client) Trace(ctx context.Context, member string, d time.Duration) (*kvv1.TraceResponse, error) {
	return c.inspect[kvv1.TraceResponse](ctx, member,
		kvv1.Cluster_Trace_FullMethodName, &kvv1.TraceRequest{BeginMs: uint64(d.Milliseconds())})
}

// StateHash returns the hash of a member's state after the log entry at index, or after the last
// one that it has applied for 0. It waits for an entry in the future. Members that have applied the
// same entries have the same hash. Without a deadline it has a second more for each 4 MiB of data.
// Errors: those of Log.
func (c *Client) StateHash(ctx context.Context, member string, index uint64) (*kvv1.StateHashResponse, error) {
	return c.invokeOnAllData[kvv1.StateHashResponse](ctx, route.Options{At: member, Local: true},
		kvv1.Cluster_StateHash_FullMethodName, &kvv1.StateHashRequest{Index: index})
}

// Snapshot makes a member take a snapshot and truncate its log to the newest keep entries, or to
// the entries after the snapshot if those are more. 0 keeps as many as the member does by itself.
// Without a deadline it has at least 15 s, and a second more for each 4 MiB of data; the member
// finishes the snapshot in any case. Errors: ErrNothingNew, and those of Log.
func (c *Client) Snapshot(ctx context.Context, member string, keep uint64) (*kvv1.SnapshotResponse, error) {
	// Another member may have the address by now, and would truncate its own log. The status finds the right address.
	if member != "" {
		if _, err := c.Status(ctx, member); err != nil {
			return nil, kverr.From(err).WithOutcome(NotDone)
		}
	}
	o := route.Options{Kind: route.Once, At: member, Local: true, Timeout: membershipTimeout}
	return c.invokeOnAllData[kvv1.SnapshotResponse](ctx, o,
		kvv1.Cluster_Snapshot_FullMethodName, &kvv1.SnapshotRequest{KeepEntries: keep})
}
