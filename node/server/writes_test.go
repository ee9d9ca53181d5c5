package server_test

import (
	"context"
	"io"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"kv/node/consensus"
	"kv/node/nodetest/testsched"
	"kv/node/server"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// The deadline of a put passes before or after the member has proposed it.
func TestWriteIsNotDoneOnlyIfItCannotBeProposedAnyMore(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		for proposed, want := range map[bool]kverr.Outcome{false: kverr.NotDone, true: kverr.Unknown} {
			var batch *consensus.Batch
			cfg := newMember().config()
			cfg.Propose = func(b *consensus.Batch) {
				batch = b
				if proposed {
					b.Claim(0)
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_, err := server.NewKV(*cfg, new(server.Gate)).Put(ctx, &kvv1.PutRequest{Key: []byte("k")})
			cancel()
			if err == nil || kverr.From(err).Outcome != want {
				t.Errorf("proposed is %t, so the outcome must be %v, but the error is %v", proposed, want, err)
			}
			if batch.Claim(0) {
				t.Error("a put can still be proposed after its call has ended")
			}
		}
	})
}

func TestForwardedWriteThatTimesOutHasAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		slowLeader := func(context.Context, string, proto.Message, proto.Message) error {
			time.Sleep(time.Second)
			return nil
		}
		_, stream := openStream(t, config{KV: newMember().config(), Forward: slowLeader})
		call := putCall(1, "k")
		call.TimeoutMs = 50
		sendCalls(t, stream, call)
		if e := failure(answers(t, stream, 1)[1]); !e.Is(kverr.ErrTimeout) || e.Outcome != kverr.Unknown {
			t.Errorf("the leader may still execute the put, but its outcome is %v: %v", e.Outcome, e)
		}
	})
}

// A client takes the error of a stream for that of each call without an answer. Here one such put was executed.
func TestBrokenStreamLeavesItsWritesUnknown(t *testing.T) {
	t.Parallel()
	cfg := newMember().config()
	s, _ := newServer(t, config{KV: cfg})
	for event, errs := range map[string]struct{ receive, send error }{
		"the next message is invalid": {receive: kverr.ErrInvalid},
		"the answer cannot be sent":   {receive: io.EOF, send: kverr.ErrOverloaded},
	} {
		first := true
		receive := func(m any) error {
			if !first {
				return errs.receive
			}
			first = false
			m.(*kvv1.StreamRequest).Calls = []*kvv1.Call{putCall(1, "k")}
			return nil
		}
		local := server.LocalStream{Ctx: t.Context(), Receive: receive, Send: func(any) error { return errs.send }}
		stream := &grpc.GenericServerStream[kvv1.StreamRequest, kvv1.StreamResponse]{ServerStream: local}
		if err := server.NewKV(*cfg, s.Gate()).Stream(stream); err == nil || kverr.From(err).Outcome != kverr.Unknown {
			t.Errorf("%s: the outcome of the stream's writes must be unknown, but the error is %v", event, err)
		}
	}
}
