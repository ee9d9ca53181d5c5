package etcd

import (
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kv/proto/kverr"
	"kv/proto/wire"
)

// etcdErrors maps our reasons to etcd's errors. etcd's clients compare the text.
var etcdErrors = map[string]error{
	kverr.ErrEmptyKey.Reason:         rpctypes.ErrGRPCEmptyKey,
	kverr.ErrKeyNotFound.Reason:      rpctypes.ErrGRPCKeyNotFound,
	kverr.ErrDuplicateKey.Reason:     rpctypes.ErrGRPCDuplicateKey,
	kverr.ErrTooManyOps.Reason:       rpctypes.ErrGRPCTooManyOps,
	kverr.ErrKeyTooLarge.Reason:      rpctypes.ErrGRPCRequestTooLarge,
	kverr.ErrValueTooLarge.Reason:    rpctypes.ErrGRPCRequestTooLarge,
	kverr.ErrTxnTooLarge.Reason:      rpctypes.ErrGRPCRequestTooLarge,
	kverr.ErrCompacted.Reason:        rpctypes.ErrGRPCCompacted,
	kverr.ErrFutureRevision.Reason:   rpctypes.ErrGRPCFutureRev,
	kverr.ErrQuota.Reason:            rpctypes.ErrGRPCNoSpace,
	kverr.ErrOverloaded.Reason:       rpctypes.ErrGRPCRequestTooManyRequests,
	kverr.ErrLeaseNotFound.Reason:    rpctypes.ErrGRPCLeaseNotFound,
	kverr.ErrLeaseExists.Reason:      rpctypes.ErrGRPCLeaseExist,
	kverr.ErrPermissionDenied.Reason: rpctypes.ErrGRPCPermissionDenied,
	kverr.ErrMemberNotFound.Reason:   rpctypes.ErrGRPCMemberNotFound,
	kverr.ErrUnsafeRemoval.Reason:    rpctypes.ErrGRPCUnhealthy,
	kverr.ErrNotVoter.Reason:         rpctypes.ErrGRPCBadLeaderTransferee,

	kverr.ErrNoLeader.Reason:       rpctypes.ErrGRPCNoLeader,
	kverr.ErrNotLeader.Reason:      rpctypes.ErrGRPCNoLeader,
	kverr.ErrTransferring.Reason:   rpctypes.ErrGRPCNoLeader,
	kverr.ErrUnreachable.Reason:    rpctypes.ErrGRPCNoLeader,
	kverr.ErrWaiting.Reason:        rpctypes.ErrGRPCNoLeader,
	kverr.ErrNoQuorum.Reason:       rpctypes.ErrGRPCTimeout,
	kverr.ErrTimeout.Reason:        rpctypes.ErrGRPCTimeout,
	kverr.ErrLostLeadership.Reason: rpctypes.ErrGRPCLeaderChanged,
	kverr.ErrLostConnection.Reason: rpctypes.ErrGRPCTimeoutDueToConnectionLost,
	kverr.ErrStopping.Reason:       rpctypes.ErrGRPCStopped,
	kverr.ErrShutdown.Reason:       rpctypes.ErrGRPCStopped,
	kverr.ErrCanceled.Reason:       rpctypes.ErrGRPCCanceled,
}

// toEtcd returns an error as a status. One that etcd does not have keeps its own code and text.
func toEtcd(err error) error {
	if _, isStatus := status.FromError(err); isStatus && !errors.As(err, new(*kverr.Error)) {
		return err // nil, or from rpctypes or gRPC
	}
	if errors.Is(err, wire.ErrTooDeep) || errors.Is(err, wire.ErrTooManyElements) {
		return rpctypes.ErrGRPCTooManyOps
	}
	e := kverr.From(err)
	if known := etcdErrors[e.Reason]; known != nil {
		return known
	}
	if e.Is(kverr.ErrClusterMismatch) { // so that the client tries another endpoint
		return status.Error(codes.Unavailable, "kv: "+e.Error())
	}
	return status.Error(e.Code, "kv: "+e.Error())
}

// alternatives has advice for the unsupported methods, by the prefix of their names.
var alternatives = map[string]string{
	"Snapshot":     "use `kv backup FILE`",
	"Downgrade":    "use `kv backup` and `kv restore`",
	"MemberAdd":    "start the new member with `kv node -join ADDRESS`",
	"MemberUpdate": "restart the member with `kv node -advertise-raft ADDRESS`",
	"AuthEnable":   "create a secured cluster with `kv node -bootstrap -secure`",
	"AuthDisable":  "use `kv backup`, and `kv restore` into an open cluster",
	"User":         "use `kv user add`, `kv user set`, `kv user remove` and `kv user list`",
	"Role":         "grant prefixes to users with `kv user set`",
}

// unsupported returns the error of a method that kv does not have, and nil for the others.
func unsupported(method string) error {
	for prefix, alternative := range alternatives {
		if strings.HasPrefix(method, prefix) {
			return status.Errorf(codes.Unimplemented, "kv does not support %s: %s", method, alternative)
		}
	}
	return nil
}
