// Package connlimit is a gRPC server that bounds what its callers can make it spend: connections and
// their file descriptors, new calls, and memory for requests that are still arriving and for answers
// that are not read. gRPC only limits the streams of a connection and the size of a message, so a
// single connection can take gigabytes. DESIGN.md has the reasons.
package connlimit

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/tap"

	"kv/node/bounds"
	"kv/proto/kverr"
)

// Limits bounds what the callers of a server can make it spend. A zero field means the default.
type Limits struct {
	// Conns is the number of open connections. One more closes the connection that has been without
	// a call for the longest time; if all have calls, the new one is refused. Default: 8192, and at
	// most three eighths of the file descriptors that the process may open.
	Conns int
	// Bytes bounds what all connections hold together: calls, requests that have arrived in part,
	// and small answers that were not sent yet. Beyond it, the connection that holds the most is closed.
	// Larger answers wait while a quarter of it is unsent. Default: 512 MiB.
	Bytes int64
	// CallRate is the number of calls that a connection may begin per second, after a burst of as
	// many. Beyond it, the connection is read more slowly. Default: 20,000.
	CallRate int
	// SendTimeout bounds how long a message of a stream waits for the caller to read the ones before
	// it. While memory is short, a caller that does not read loses its connection after a sixth of that.
	// Default: 30 s.
	SendTimeout time.Duration
	// Logger gets a warning for each connection that the server closes or refuses. Default: none.
	Logger *slog.Logger
}

func (l Limits) withDefaults() Limits {
	l.Conns = min(cmp.Or(l.Conns, 8192), connsOf(maxFiles()))
	l.Bytes = cmp.Or(l.Bytes, bounds.Held)
	l.CallRate = cmp.Or(l.CallRate, 20_000)
	l.SendTimeout = cmp.Or(l.SendTimeout, 30*time.Second)
	l.Logger = cmp.Or(l.Logger, slog.New(slog.DiscardHandler))
	return l
}

// connsOf returns the share of a port in the file descriptors of the process.
func connsOf(files int) int { return files / 8 * 3 }

func (l Limits) stallTimeout() time.Duration { return l.SendTimeout / 6 }

// maxHeaderBytes bounds the headers of a call after decompression. gRPC's own bound is 16 MiB, which
// a caller can reach with a few kilobytes.
const maxHeaderBytes = 8 << 10

// Server is a grpc.Server within Limits. Services must be registered and listeners served through
// its own methods.
type Server struct {
	*grpc.Server
	limits     Limits
	maxMessage int64
	log        *bounds.Logger

	held        atomic.Int64     // bytes of all connections
	reserving   sync.Mutex       // makes Reserve atomic
	large, huge *budget          // of the messages that wait to be sent, except small ones
	uses        atomic.Uint64    // orders the connections by their last use
	refused     chan struct{}    // has an element for each open connection beyond Limits.Conns
	told        chan *time.Timer // closes one of those whose client has got its error

	mu       sync.Mutex // guards what follows
	conns    map[*conn]struct{}
	stopping bool               // CloseExpendable was called
	shortage time.Time          // see noteShortage
	observed map[*conn]progress // nil unless closeStalled is due
}

// NewServer makes a server that takes messages of up to maxMessage bytes and encodes all messages
// with codec, which must write protobuf. The bytes fields of a response must not change after it was sent.
func NewServer(l Limits, codec encoding.CodecV2, maxMessage int, options ...grpc.ServerOption) *Server {
	l = l.withDefaults()
	places := min(max(l.Conns/8, 2), 64)
	s := &Server{
		limits: l, maxMessage: int64(maxMessage), log: bounds.NewLogger(l.Logger),
		large: newBudget(bounds.Unsent(l.Bytes)), huge: newBudget(bounds.Unsent(l.Bytes)),
		refused: make(chan struct{}, places), told: make(chan *time.Timer, 2*places), conns: make(map[*conn]struct{}),
	}
	s.Server = grpc.NewServer(append(slices.Clip(options),
		grpc.ForceServerCodecV2(messageCodec{codec, make(chan struct{}, runtime.GOMAXPROCS(0))}),
		grpc.MaxRecvMsgSize(maxMessage),
		grpc.MaxHeaderListSize(maxHeaderBytes),
		grpc.InTapHandle(countCall))...)
	return s
}

// countCall runs on the goroutine that reads its frames, before gRPC begins a call.
func countCall(ctx context.Context, _ *tap.Info) (context.Context, error) {
	connOf(ctx).begun.Add(1)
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

// MaxConnections returns the limit of Connections.
func (s *Server) MaxConnections() int { return s.limits.Conns }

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
		if err := Refusal(ctx); err != nil {
			return nil, toStatus(err)
		}
		c := connOf(ctx).begin()
		defer c.end()
		answer, err := handle(service, ctx, func(m any) error {
			in := incoming{message: m}
			if err := receive(&in); err != nil {
				return err
			}
			c.received(in.bytes, true)
			return in.err
		}, interceptor)
		if err != nil {
			return nil, toStatus(err)
		}
		size := messageSize(answer)
		if size < smallBytes {
			return answer, nil
		}
		r, err := reserve(ctx, c.conn, nil, answer, size)
		return &outgoing{message: answer, reserved: r}, err
	}
}

// streaming does the same for a call with streams.
func streaming(handle grpc.StreamHandler, clientStreams bool) grpc.StreamHandler {
	return func(service any, to grpc.ServerStream) error {
		if err := Refusal(to.Context()); err != nil {
			return toStatus(err)
		}
		c := connOf(to.Context()).begin()
		defer c.end()
		answers := semaphore.NewWeighted(bounds.StreamUnsent)
		return toStatus(handle(service, &stream{ServerStream: to, call: c, clientStreams: clientStreams, answers: answers}))
	}
}

// toStatus converts the errors of this package, which a service may return as they are.
func toStatus(err error) error {
	if _, ok := errors.AsType[*kverr.Error](err); ok {
		return kverr.ToStatus(err)
	}
	return err
}
