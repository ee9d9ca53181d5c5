package transport

import (
	"cmp"
	"context"
	"strings"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// The metadata of every call between nodes.
const (
	keyCluster = "kv-cluster" // the caller's cluster ID
	keyFrom    = "kv-from"    // the caller's server ID
	keyProcess = "kv-process" // the caller's process
	keyTo      = "kv-to"      // the server ID of the node that the caller expects at the address
)

// keyMayBeGone in the metadata says that the expected node may have left the cluster; see peer.mayBeGone.
const keyMayBeGone = "kv-may-be-gone"

// incoming returns a value of a call's metadata, "" for none.
func incoming(ctx context.Context, key string) string {
	if values := metadata.ValueFromIncomingContext(ctx, key); len(values) > 0 {
		return values[0]
	}
	return ""
}

// raftService is the beginning of the methods of the service Raft. Other calls are those of Config.Register.
var raftService = "/" + kvv1.Raft_ServiceDesc.ServiceName + "/"

func isRaftCall(method string) bool { return strings.HasPrefix(method, raftService) }

// Caller returns the member that makes a call to a Handler.
func Caller(ctx context.Context) raft.ServerID { return raft.ServerID(incoming(ctx, keyFrom)) }

// admit refuses calls from another cluster, from a member that is too old or a second process of one, and for
// another node. In an open cluster Join may
// name neither cluster nor receiver, because a new node knows neither.
func (t *Transport) admit(ctx context.Context, method string) error {
	cluster, from, to := incoming(ctx, keyCluster), incoming(ctx, keyFrom), incoming(ctx, keyTo)
	var err error
	switch {
	case from == "" && t.cfg.WrongPort != nil && !isRaftCall(method):
		err = t.cfg.WrongPort
	case method == kvv1.Logs_CompareLogs_FullMethodName: // for former members and other clusters, too
		if t.cfg.Guard != nil {
			err = t.cfg.Guard.CheckSender(ctx, from)
		}
		return kverr.ToStatus(err)
	case method != kvv1.Raft_Join_FullMethodName:
		err = t.checkMember(ctx, from)
	case t.cfg.Guard != nil: // a removed member learns of its removal by Join
		err = t.cfg.Guard.CheckSender(ctx, from)
	case cluster == "" && to == "":
		return nil
	}
	switch {
	case err != nil:
	case cluster != t.cfg.ClusterID:
		fromRemoved := t.cfg.Guard != nil && method == kvv1.Raft_Join_FullMethodName
		toRemoved := method == kvv1.Raft_Removed_FullMethodName || incoming(ctx, keyMayBeGone) != ""
		if !fromRemoved && !toRemoved { // neither shows that a cluster wants this node
			t.noteOtherCluster(cluster, from, to)
		}
		err = kverr.ErrClusterMismatch.Withf("this node belongs to cluster %s, but the request is for cluster %s", t.cfg.ClusterID, cluster)
	case method == kvv1.Raft_Identify_FullMethodName:
	case to != string(t.cfg.LocalID) && method != kvv1.Raft_Join_FullMethodName: // any member will do
		err = kverr.ErrWrongReceiver.Withf("this is node %s, but the request is for node %s", t.cfg.LocalID, to)
	default:
		if err = t.admitVersion(ctx, from); err == nil {
			err = t.admitProcess(raft.ServerID(from), process(incoming(ctx, keyProcess)))
		}
		err = cmp.Or(err, t.cfg.checkSuspended()) // last, so that a suspended node still learns who has moved
	}
	if err != nil {
		// The caller gets the error, and it may call many times a second.
		t.cfg.Logger.Debug("rejected a call", "method", method, "from", from, "error", err)
	}
	return kverr.ToStatus(err)
}

// checkMember returns an error unless a call has the certificate of the server ID that it names, and that is a member
// now. An open cluster checks nothing.
func (t *Transport) checkMember(ctx context.Context, id string) error {
	if t.cfg.Guard == nil {
		return nil
	}
	if err := t.cfg.Guard.CheckSender(ctx, id); err != nil {
		return err
	}
	return t.cfg.Guard.CheckMember(ctx)
}

// checkJoin lets the members of a secured cluster register only themselves. New nodes join with a token.
func (t *Transport) checkJoin(ctx context.Context, req *kvv1.JoinRequest) error {
	switch {
	case t.cfg.Guard == nil:
		return nil
	case req.GetClusterId() == "":
		return kverr.ErrUnauthenticated.Withf("a new member needs a token")
	}
	return t.cfg.Guard.CheckSender(ctx, req.GetMember().GetName()+"@"+req.GetMember().GetIncarnation())
}

func (t *Transport) admitUnary(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	if err := t.admit(ctx, info.FullMethod); err != nil {
		return nil, err
	}
	return handler(ctx, req)
}

func (t *Transport) admitStream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	if err := t.admit(stream.Context(), info.FullMethod); err != nil {
		return err
	}
	return handler(srv, stream)
}
