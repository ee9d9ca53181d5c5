// Package connlimit is a gRPC server that bounds what its callers can make it spend: connections and
// their file descriptors, new calls, and memory for requests that are still arriving and for answers
// that are not read. gRPC only limits the streams of a connection and the size of a message, so a
// single connection can take gigabytes. DESIGN.md has the reasons.
package connlimit

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/tap"
)

// Limits bounds what the callers of a server can make it spend. A zero field means the default.
type Limits struct {
	// Conns is the number of open connections. One more closes the connection that has been without
	// a call for the longest time; if all have calls, the new one is refused. Default: 8192, and at
	// most three eighths of the file descriptors that the process may open.
	Conns int
	// Bytes bounds what all connections hold together: calls, requests that have arrived in part,
	// and answers that were not sent yet. Beyond it, the connection that holds the most is closed.
	// Default: 512 MiB.
	Bytes int64
	// CallRate is the number of calls that a connection may begin per second, after a burst of as
	// many. Beyond it, the connection is read more slowly. Default: 20,000.
	CallRate int
	// SendTimeout bounds how long a message of a stream waits for the caller to read the ones before
	// it. Default: 30 s.
	SendTimeout time.Duration
}

func (l Limits) withDefaults() Limits {
	l.Conns = min(cmp.Or(l.Conns, 8192), maxFiles()/8*3)
	l.Bytes = cmp.Or(l.Bytes, 512<<20)
	l.CallRate = cmp.Or(l.CallRate, 20_000)
	l.SendTimeout = cmp.Or(l.SendTimeout, 30*time.Second)
	return l
}

// maxHeaderBytes bounds the headers of a call after decompression. gRPC's own bound is 16 MiB, which
// a caller can reach with a few kilobytes.
const maxHeaderBytes = 8 << 10

// Server is a grpc.Server within Limits. Services must be registered and listeners served through
// its own methods.
type Server struct {
	*grpc.Server
	limits     Limits
	maxMessage int64

	held atomic.Int64  // bytes of all connections
	uses atomic.Uint64 // orders the connections by their last use

	mu    sync.Mutex
	conns map[*conn]struct{} // guarded by mu
}

// NewServer makes a server that takes messages of up to maxMessage bytes and encodes all messages
// with codec.
func NewServer(l Limits, codec encoding.CodecV2, maxMessage int, options ...grpc.ServerOption) *Server {
	s := &Server{limits: l.withDefaults(), maxMessage: int64(maxMessage), conns: make(map[*conn]struct{})}
	s.Server = grpc.NewServer(append(slices.Clip(options),
		grpc.ForceServerCodecV2(messageCodec{codec}),
		grpc.MaxRecvMsgSize(maxMessage),
		grpc.MaxHeaderListSize(maxHeaderBytes),
		grpc.InTapHandle(countCall))...)
	return s
}

// countCall runs on the goroutine that reads the connection, before gRPC begins a call.
func countCall(ctx context.Context, _ *tap.Info) (context.Context, error) {
	connOf(ctx).begun++
	return ctx, nil
}

// Serve is grpc.Server's. It owns l.
func (s *Server) Serve(l net.Listener) error { return s.Server.Serve(&listener{l, s}) }

// Connections returns the number of open connections.
func (s *Server) Connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

// CloseConnections closes all connections. Stop alone waits for those that have not finished their handshake.
func (s *Server) CloseConnections() {
	s.mu.Lock()
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	for _, c := range conns {
		_ = c.Close()
	}
}

// RegisterService implements grpc.ServiceRegistrar.
func (s *Server) RegisterService(service *grpc.ServiceDesc, implementation any) {
	d := *service
	d.Methods = slices.Clone(d.Methods)
	for i := range d.Methods {
		d.Methods[i].Handler = unary(d.Methods[i].Handler)
	}
	d.Streams = slices.Clone(d.Streams)
	for i := range d.Streams {
		d.Streams[i].Handler = streaming(d.Streams[i].Handler, d.Streams[i].ClientStreams)
	}
	s.Server.RegisterService(&d, implementation)
}

// unary counts a unary call and its two messages. An interceptor would run only once the request has
// arrived.
func unary(handle grpc.MethodHandler) grpc.MethodHandler {
	return func(service any, ctx context.Context, receive func(any) error, interceptor grpc.UnaryServerInterceptor) (any, error) {
		c := connOf(ctx).begin()
		defer c.end()
		answer, err := handle(service, ctx, func(m any) error {
			in := incoming{message: m}
			if err := receive(&in); err != nil {
				return err
			}
			c.received(in.bytes, true)
			return nil
		}, interceptor)
		if err != nil {
			return nil, err
		}
		if messageSize(answer) < smallBytes {
			return answer, nil
		}
		r, err := reserve(ctx, c.conn, nil, answer)
		return &outgoing{message: answer, reserved: r}, err
	}
}

// streaming does the same for a call with streams.
func streaming(handle grpc.StreamHandler, clientStreams bool) grpc.StreamHandler {
	return func(service any, to grpc.ServerStream) error {
		c := connOf(to.Context()).begin()
		defer c.end()
		return handle(service, &stream{ServerStream: to, call: c, clientStreams: clientStreams, answers: semaphore.NewWeighted(maxUnsent)})
	}
}
