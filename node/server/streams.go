package server

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"kv/internal/mux"
	"kv/node/auth"
	"kv/node/consensus"

	"kv/proto/kverr"
)

const (
	// streamIdleTime is how long a stream to a leader stays open without a call.
	streamIdleTime = time.Second
	// noDeadline is the timeout of a call whose client has set none.
	noDeadline = 24 * time.Hour
)

// errNeedsUnary is the error of a call that no stream has executed, and that must be sent as a unary one.
var errNeedsUnary = errors.New("the call cannot be sent on a stream")

// leaderStreams forwards writes and renewals of leases in batches, on KV.Stream of the leader's Raft port. The
// calls that wait here were admitted by the gate, which bounds their memory. It is safe for concurrent use.
type leaderStreams struct {
	consensus *consensus.Consensus

	mu      sync.Mutex
	streams map[streamKey]*leaderStream // guarded by mu
}

// streamKey identifies the calls that may share a stream.
type streamKey struct {
	leader consensus.Server
	term   uint64 // in a later term the leader may run another release
	user   uint64 // the metadata of the stream names the caller of all its calls
	renews bool   // the calls are renewals, and not writes
}

type leaderStream struct {
	// Guarded by leaderStreams.mu.
	calls int       // in flight, on the stream or not
	conn  *mux.Conn // nil until two calls have overlapped: a lone call has nothing to share a message with
	idle  *time.Timer
}

// send sends a call to the leader, on a stream if it can and otherwise by unary. sent reports whether the leader
// may have received it.
func (l *leaderStreams) send(ctx context.Context, leader consensus.Server, method string, req, resp proto.Message) (sent bool, err error) {
	call := mux.NewCall()
	defer call.Free()
	if call.Set(req) {
		key := streamKey{leader, l.consensus.Term(), auth.CallerOf(ctx).ID(), call.Renews()}
		s, conn := l.acquire(ctx, key)
		defer l.release(key, s)
		if conn != nil {
			if sent, err = s.do(ctx, conn, call, resp); err != errNeedsUnary {
				return sent, err
			}
		}
	}
	ctx, mark := kverr.WithSentMark(WithForwarded(ctx))
	err = l.consensus.Conn(leader).Invoke(ctx, method, req, resp)
	return mark.Sent(), err
}

func (s *leaderStream) do(ctx context.Context, conn *mux.Conn, call *mux.Call, resp proto.Message) (sent bool, err error) {
	timeout := noDeadline
	if deadline, ok := ctx.Deadline(); ok {
		timeout = max(time.Until(deadline), time.Millisecond)
	}
	if sent, err = conn.Do(ctx, timeout, call); err == nil {
		proto.Merge(resp, call.Response)
		return true, nil
	}
	// A leader ends its streams when it begins to stop and when grants change, but it still executes unary calls.
	if e := kverr.FromStatus(err); e.Outcome == kverr.NotDone && (e.Is(kverr.ErrStopping) || e.Is(kverr.ErrGrantsChanged)) {
		return false, errNeedsUnary
	}
	return sent, err
}

// acquire counts a call until release. It returns the stream's connection if there is one.
func (l *leaderStreams) acquire(ctx context.Context, key streamKey) (*leaderStream, *mux.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.streams[key]
	if s == nil {
		s = new(leaderStream)
		l.streams[key] = s
	}
	if s.calls++; s.calls > 1 && s.conn == nil {
		caller, _ := metadata.FromOutgoingContext(WithForwarded(ctx))
		s.conn = mux.New(leaderConn{l.consensus, key.leader, caller}, false)
		s.idle = time.AfterFunc(streamIdleTime, func() { l.closeIdle(key, s) })
	}
	return s, s.conn
}

func (l *leaderStreams) release(key streamKey, s *leaderStream) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch s.calls--; {
	case s.calls > 0:
	case s.conn == nil:
		delete(l.streams, key)
	default:
		s.idle.Reset(streamIdleTime)
	}
}

// closeIdle closes a stream unless it has calls. That is also the end of one to a former leader.
func (l *leaderStreams) closeIdle(key streamKey, s *leaderStream) {
	l.mu.Lock()
	idle := s.calls == 0 && l.streams[key] == s
	if idle {
		delete(l.streams, key)
	}
	l.mu.Unlock()
	if idle {
		s.conn.Close()
	}
}

// close ends the streams. A later call may open another one, which closeIdle ends.
func (l *leaderStreams) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.streams {
		if s.conn != nil {
			s.conn.Close()
		}
	}
}

// leaderConn makes calls to a leader in the name of a caller. It looks up the connection each time, because the
// leader's address may change.
type leaderConn struct {
	consensus *consensus.Consensus
	leader    consensus.Server
	caller    metadata.MD
}

// Invoke implements grpc.ClientConnInterface.
func (c leaderConn) Invoke(ctx context.Context, method string, req, resp any, options ...grpc.CallOption) error {
	return c.consensus.Conn(c.leader).Invoke(metadata.NewOutgoingContext(ctx, c.caller), method, req, resp, options...)
}

// NewStream implements grpc.ClientConnInterface.
func (c leaderConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	return c.consensus.Conn(c.leader).NewStream(metadata.NewOutgoingContext(ctx, c.caller), desc, method, options...)
}
