package server_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"kv/node/consensus"
	"kv/node/fsm"
	"kv/node/server"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// adapter sends a put or a get to a server in one of the ways that there are.
type adapter func(t *testing.T, s *server.Server, cc *grpc.ClientConn, c *kvv1.Call) error

var adapters = map[string]adapter{
	"unary": func(t *testing.T, _ *server.Server, cc *grpc.ClientConn, c *kvv1.Call) error {
		if c.GetPut() != nil {
			return asError(send(newContext(t), cc, kvv1.KV_Put_FullMethodName, c.GetPut()))
		}
		return asError(send(newContext(t), cc, kvv1.KV_Get_FullMethodName, c.GetGet()))
	},
	"stream": func(t *testing.T, _ *server.Server, cc *grpc.ClientConn, c *kvv1.Call) error {
		stream, err := kvv1.NewKVClient(cc).Stream(newContext(t))
		if err != nil {
			return err
		}
		sendCalls(t, stream, c)
		m, err := stream.Recv()
		if err != nil {
			return kverr.FromStatus(err)
		}
		a := m.GetAnswers()[0]
		if err := errors.Join(stream.CloseSend(), drain(t, stream)); err != nil || a.GetFailure() == nil { // its calls are finished
			return err
		}
		return failure(a)
	},
	"direct": func(t *testing.T, s *server.Server, _ *grpc.ClientConn, c *kvv1.Call) (err error) {
		if c.GetPut() != nil {
			_, err = s.Do(newContext(t), kvv1.KVServer.Put, c.GetPut())
		} else {
			_, err = s.Do(newContext(t), kvv1.KVServer.Get, c.GetGet())
		}
		return err
	},
}

func asError(e *kverr.Error) error {
	if e == nil {
		return nil
	}
	return e
}

// Whatever way a request takes, it has the same result and is counted once. Only writes count as failed writes.
func TestAdaptersAgree(t *testing.T) {
	t.Parallel()
	put, get := putCall(1, "k"), getCall(1, "k", 0)
	overloaded := func(cfg *config) { cfg.Admission = server.NewAdmission(server.Bounds{Requests: -1}, nil) }
	follows := func(cfg *config) {
		cfg.Forward = func(context.Context, string, proto.Message, proto.Message) error { return kverr.ErrNoQuorum }
	}
	// The result is not one of a put, and arrives on a goroutine that the server has not started.
	wrongResult := func(cfg *config) {
		cfg.KV.Propose = func(b *consensus.Batch) {
			b.Claim(0)
			go b.Done([]fsm.Result{{Err: fsm.ErrConflict}}, nil)
		}
	}
	for name, tt := range map[string]struct {
		call *kvv1.Call
		tune func(*config)
		want error
	}{
		"put":               {put, func(*config) {}, nil},
		"invalid put":       {putCall(1, ""), func(*config) {}, kverr.ErrEmptyKey},
		"overloaded put":    {put, overloaded, kverr.ErrOverloaded},
		"overloaded get":    {get, overloaded, kverr.ErrOverloaded},
		"forwarded put":     {put, follows, kverr.ErrNoQuorum},
		"get at a follower": {get, follows, nil},
		"panic in a result": {put, wrongResult, kverr.ErrInternal},
	} {
		for way, do := range adapters {
			t.Run(name+"/"+way, func(t *testing.T) {
				var failedWrites atomic.Uint64
				cfg := config{KV: newMember().config(), WriteFailed: func(error) { failedWrites.Add(1) }, Logger: slog.New(slog.DiscardHandler)}
				tt.tune(&cfg)
				s, cc := newServer(t, cfg)
				if err := do(t, s, cc, tt.call); !errors.Is(err, tt.want) {
					t.Fatalf("got %v, want %v", err, tt.want)
				}
				counts := s.Gate().Counts
				if n := counts.Message(); n.GetPuts()+n.GetGets() != 1 {
					t.Errorf("counted %v", n)
				}
				if tt.want != nil && counts.Failures()[kverr.From(tt.want).Reason] != 1 {
					t.Errorf("counted the failures %v", counts.Failures())
				}
				if n := failedWrites.Load(); n > 1 || (n == 1) != (tt.want != nil && tt.call.GetPut() != nil) {
					t.Errorf("counted %d failed writes", n)
				}
			})
		}
	}
}

// The member that has received a write from a client counts it, not the leader.
func TestForwardedWritesAreNotCountedAgain(t *testing.T) {
	t.Parallel()
	s, _ := newServer(t, config{Backend: echo{}, WriteFailed: func(err error) { t.Errorf("counted %v", err) }})
	if err := send(newContext(t), raftPort(t, s), kvv1.KV_Put_FullMethodName, &kvv1.PutRequest{Key: []byte("k")}); err == nil || err.Text != "Put" {
		t.Fatal(err)
	}
	if n := s.Gate().Counts.Message().GetPuts(); n != 0 {
		t.Errorf("counted %d puts", n)
	}
}

func TestPanicInTheChecksOfAStream(t *testing.T) {
	t.Parallel()
	var log syncBuffer
	s, cc := newServer(t, config{KV: newMember().config(), Logger: slog.New(slog.NewTextHandler(&log, nil))})
	s.Gate().ClusterID = func() string { panic("of a check") }
	stream, err := kvv1.NewKVClient(cc).Stream(newContext(t))
	if err == nil {
		err = stream.Send(&kvv1.StreamRequest{ClusterId: "c", Calls: []*kvv1.Call{putCall(1, "k")}})
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := drain(t, stream); !errors.Is(err, kverr.ErrInternal) || !strings.Contains(log.String(), "of a check") {
		t.Errorf("the stream ends with %v; the log has %q", err, log.String())
	}
}
