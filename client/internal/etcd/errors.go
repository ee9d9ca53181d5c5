package etcd

import (
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kv/proto/kverr"
)

// failure is an error of etcd as one of ours.
type failure struct {
	etcd error
	ours *kverr.Error
	// advice, unless it is "", replaces what the shell advises for a kv cluster.
	advice string
}

const (
	loginAdvice = "Give -user NAME:PASSWORD, or set ETCDCTL_USER."
	sizeAdvice  = "etcd's --max-request-bytes sets the limit, by default 1.5 MiB."
	spaceAdvice = "To free space, `delete` keys without a condition and `compact`, then run `etcdctl defrag` and `etcdctl alarm disarm`."
)

// failures has the errors that have a counterpart. All others have an unknown outcome, unless their code rules that out.
var failures = []failure{
	{rpctypes.ErrGRPCEmptyKey, kverr.ErrEmptyKey, ""},
	{rpctypes.ErrGRPCKeyNotFound, kverr.ErrKeyNotFound, ""},
	{rpctypes.ErrGRPCDuplicateKey, kverr.ErrDuplicateKey, ""},
	{rpctypes.ErrGRPCTooManyOps, kverr.ErrTooManyOps, "etcd's --max-txn-ops sets the limit, by default 128."},
	{rpctypes.ErrGRPCRequestTooLarge, kverr.ErrTxnTooLarge, sizeAdvice},
	{rpctypes.ErrGRPCCompacted, kverr.ErrCompacted, ""},
	{rpctypes.ErrGRPCFutureRev, kverr.ErrFutureRevision, ""},
	{rpctypes.ErrGRPCLeaseNotFound, kverr.ErrLeaseNotFound, ""},
	{rpctypes.ErrGRPCLeaseExist, kverr.ErrLeaseExists, ""},
	{rpctypes.ErrGRPCLeaseTTLTooLarge, kverr.ErrInvalid.Withf("the time to live must be at most 285 years"), ""},
	{rpctypes.ErrGRPCMemberNotFound, kverr.ErrMemberNotFound, ""},
	{rpctypes.ErrGRPCBadLeaderTransferee, kverr.ErrNotVoter, ""},
	{rpctypes.ErrGRPCRequestTooManyRequests, kverr.ErrOverloaded, ""},
	{rpctypes.ErrGRPCNoLeader, kverr.ErrNoLeader, ""},
	{rpctypes.ErrGRPCNotLeader, kverr.ErrNotLeader, ""},
	{rpctypes.ErrGRPCNotSupportedForLearner, kverr.ErrNotLeader.Withf("a learner of etcd serves only stale reads"), ""},
	{rpctypes.ErrGRPCLeaderChanged, kverr.ErrLostLeadership.Withf("the leader changed before an answer came"), ""},
	{rpctypes.ErrGRPCTimeoutDueToLeaderFail, kverr.ErrLostLeadership, ""},
	{rpctypes.ErrGRPCTimeoutDueToConnectionLost, kverr.ErrLostConnection.Withf("the member lost its connection to the leader"), ""},
	{rpctypes.ErrGRPCTimeout, kverr.ErrTimeout.Withf("the request timed out in etcd"), ""},
	{rpctypes.ErrGRPCStopped, kverr.ErrShutdown, ""},
	// A member that finds its database too large only when it applies a write keeps the write, and reports this error.
	{rpctypes.ErrGRPCNoSpace, kverr.ErrQuota.WithOutcome(kverr.Unknown), spaceAdvice},
	{rpctypes.ErrGRPCPermissionDenied, kverr.ErrPermissionDenied, "`etcdctl user get NAME --detail` shows the permissions of a user."},
	{rpctypes.ErrGRPCUserEmpty, kverr.ErrUnauthenticated.Withf("etcd requires a user"), loginAdvice},
	{rpctypes.ErrGRPCAuthFailed, kverr.ErrUnauthenticated.Withf("etcd refuses the user or the password"), loginAdvice},
	{rpctypes.ErrGRPCInvalidAuthToken, kverr.ErrUnauthenticated.Withf("etcd refuses the token that it has issued"), "Check etcd's --auth-token and the clocks."},
	{rpctypes.ErrGRPCAuthOldRevision, kverr.ErrGrantsChanged, ""},
}

// is reports whether err is an error of etcd. Only its text is the same in all versions, and some wrap it.
func is(err, etcd error) bool {
	s, isStatus := status.FromError(err)
	_, isOurs := errors.AsType[*kverr.Error](err)
	return err != nil && isStatus && !isOurs && strings.HasSuffix(s.Message(), status.Convert(etcd).Message())
}

// translate returns an error of etcd as one of ours. Those of gRPC stay as they are.
func translate(err error) error {
	for _, f := range failures {
		switch {
		case !is(err, f.etcd):
		case f.advice == "":
			return f.ours
		default:
			return f.ours.WithCause(kverr.Advise(errors.New(status.Convert(f.etcd).Message()), f.advice))
		}
	}
	s, isStatus := status.FromError(err)
	_, isOurs := errors.AsType[*kverr.Error](err)
	if isStatus && !isOurs && strings.HasPrefix(s.Message(), "etcdserver: ") {
		switch s.Code() {
		case codes.Unavailable:
			return kverr.ErrLostConnection.Withf("%s", s.Message())
		case codes.Unknown, codes.DataLoss, codes.FailedPrecondition:
			return kverr.ErrInternal.Withf("%s", s.Message())
		}
	} else if isStatus && s.Message() == "raft proposal dropped" {
		return kverr.ErrNoLeader // during a transfer or an election; not appended to the log
	}
	return err
}
