package kverr

import (
	"context"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/status"
)

// SentMark says whether the request of a call may have reached a handler. gRPC reports OutPayload right
// after it has passed the message to the writer of the connection. Before that no byte is on its way,
// and a unary handler does not start without its request. It does not start either if the server
// refuses the request for its size. So "not sent" proves "not done"; "sent" proves nothing.
type SentMark struct {
	sent     atomic.Bool
	answered atomic.Bool // an answer has begun to arrive
	refused  atomic.Bool // the server ended the call without an answer
}

// Sent reports whether the request may have reached a handler. It is safe for concurrent use.
func (m *SentMark) Sent() bool { return m.sent.Load() }

// Note sets the mark, for a sender of many requests in one message.
func (m *SentMark) Note(sent bool) { m.sent.Store(sent) }

type sentKey struct{}

// WithSentMark returns a context whose call sets the mark. Its connection needs a SentHandler.
func WithSentMark(ctx context.Context) (context.Context, *SentMark) {
	m := new(SentMark)
	return m.In(ctx), m
}

// In returns a context whose call sets the mark.
func (m *SentMark) In(ctx context.Context) context.Context {
	return context.WithValue(ctx, sentKey{}, m)
}

// SentMarkOf returns the mark that a call with ctx sets; nil for none.
func SentMarkOf(ctx context.Context) *SentMark {
	m, _ := ctx.Value(sentKey{}).(*SentMark)
	return m
}

// SentHandler is the stats.Handler of a client's connection that sets the marks.
type SentHandler struct{}

var _ stats.Handler = SentHandler{}

// TagRPC implements stats.Handler.
func (SentHandler) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context { return ctx }

// HandleRPC implements stats.Handler.
func (SentHandler) HandleRPC(ctx context.Context, s stats.RPCStats) {
	m := SentMarkOf(ctx)
	if m == nil {
		return
	}
	switch s := s.(type) {
	case *stats.Begin:
		// gRPC repeats a call only if the server has said that it did not process the first one
		// (GOAWAY or REFUSED_STREAM, RFC 9113 section 8.7).
		if s.IsTransparentRetryAttempt {
			m.sent.Store(false)
		}
	case *stats.OutPayload:
		m.sent.Store(true)
	case *stats.InHeader:
		m.answered.Store(true)
	case *stats.InTrailer:
		m.refused.Store(!m.answered.Load())
	case *stats.End:
		// Only this text tells the refusal by the server's gRPC library from an error of a handler without a detail.
		// etcd reports a full database with the same code, and may have kept the write.
		e := status.Convert(s.Error)
		if m.refused.Load() && e.Code() == codes.ResourceExhausted && len(e.Details()) == 0 &&
			strings.HasPrefix(e.Message(), "grpc: received message ") {
			m.sent.Store(false)
		}
	}
}

// TagConn implements stats.Handler.
func (SentHandler) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }

// HandleConn implements stats.Handler.
func (SentHandler) HandleConn(context.Context, stats.ConnStats) {}
