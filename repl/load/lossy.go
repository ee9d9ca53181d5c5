package load

import (
	"context"
	"time"

	"kv/internal/wait"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// LoseAnswers makes a client lose answers: the cluster handles the request, but the connection breaks
// before the answer arrives, so the client repeats the request. Its session must then keep the cluster
// from doing anything twice.
//
// lose decides for each response message whether it is lost, and after how long the client notices. It is
// called by several goroutines at once. The result is for client.WithDialOptions.
func LoseAnswers(lose func() (after time.Duration, lost bool)) []grpc.DialOption {
	// answered is called with each answer, and returns the error that replaces it.
	answered := func(ctx context.Context) error {
		after, lost := lose()
		if !lost {
			return nil
		}
		if !wait.Sleep(ctx, after) {
			return status.FromContextError(ctx.Err()).Err()
		}
		return status.Error(codes.Unavailable, "the connection broke before the answer arrived")
	}
	return []grpc.DialOption{
		grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			if err := call(ctx, method, req, reply, cc, opts...); err != nil {
				return err
			}
			return answered(ctx)
		}),
		grpc.WithChainStreamInterceptor(func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			s, err := open(ctx, desc, cc, method, opts...)
			if err != nil {
				return nil, err
			}
			return lossyStream{s, answered}, nil
		}),
	}
}

type lossyStream struct {
	grpc.ClientStream
	answered func(context.Context) error
}

// RecvMsg implements grpc.ClientStream.
func (s lossyStream) RecvMsg(m any) error {
	if err := s.ClientStream.RecvMsg(m); err != nil {
		return err
	}
	return s.answered(s.Context())
}
