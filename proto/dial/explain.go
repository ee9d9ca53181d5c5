package dial

import (
	"cmp"
	"context"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	kvv1 "kv/proto/kv/v1"
)

// ExplainFirstFailure returns an option for one client. Until a server has answered that client, explain is called
// whenever the request for the status, with which a client begins, gets no connection. If explain returns an error,
// the request fails with that error instead.
func ExplainFirstFailure(explain func() error) grpc.DialOption {
	var hasAnswered atomic.Bool
	return grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, reply any,
		conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		err := invoke(ctx, method, req, reply, conn, options...)
		if status.Code(err) != codes.Unavailable {
			hasAnswered.Store(true)
		}
		if hasAnswered.Load() || method != kvv1.Cluster_Status_FullMethodName {
			return err
		}
		return cmp.Or(explain(), err)
	})
}
