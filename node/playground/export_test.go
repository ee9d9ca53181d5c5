package playground

import (
	"context"

	"google.golang.org/grpc"
)

// OpenOnce keeps gRPC from opening a stream again that a stopping member has refused. gRPC would hold a sync.Mutex
// while it dials, and a sender that waits for that mutex stops the virtual clock.
var OpenOnce = grpc.WithChainStreamInterceptor(func(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn,
	method string, open grpc.Streamer, options ...grpc.CallOption,
) (grpc.ClientStream, error) {
	stream, err := open(ctx, desc, conn, method, options...)
	if err == nil {
		stream.Context() // as grpc.ClientStream documents, this call turns retries off
	}
	return stream, err
})
