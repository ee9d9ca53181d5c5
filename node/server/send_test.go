package server_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// streams answers lists, histories and watches with endless streams, and reports the error that ends each.
type streams struct {
	kvv1.UnimplementedKVServer
	ended chan error
}

// forever sends messages until send fails, and then one more.
func forever[Resp any](s *streams, m *Resp, send func(*Resp) error) error {
	for {
		if err := send(m); err != nil {
			s.ended <- err
			return send(m)
		}
	}
}

func (s *streams) List(_ *kvv1.ListRequest, to grpc.ServerStreamingServer[kvv1.ListResponse]) error {
	return forever(s, &kvv1.ListResponse{Kvs: []*kvv1.KeyValue{{Value: make([]byte, 1<<20)}}}, to.Send)
}

func (s *streams) History(_ *kvv1.HistoryRequest, to grpc.ServerStreamingServer[kvv1.HistoryResponse]) error {
	return forever(s, &kvv1.HistoryResponse{}, to.Send)
}

func (s *streams) Watch(_ *kvv1.WatchRequest, to grpc.ServerStreamingServer[kvv1.WatchResponse]) error {
	return forever(s, &kvv1.WatchResponse{Header: &kvv1.Header{Member: "n1"}}, to.Send)
}

func (s *streams) Put(context.Context, *kvv1.PutRequest) (*kvv1.PutResponse, error) {
	return &kvv1.PutResponse{}, nil
}

// drain reads to the end and returns the error that it ends with.
func drain[Resp any](t *testing.T, stream grpc.ServerStreamingClient[Resp]) error {
	t.Helper()
	for {
		if _, err := stream.Recv(); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return kverr.FromStatus(err)
		}
	}
}

// opened returns a function that reads a new stream to its end.
func opened[Resp any](t *testing.T) func(grpc.ServerStreamingClient[Resp], error) func() error {
	return func(stream grpc.ServerStreamingClient[Resp], err error) func() error {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return func() error { return drain(t, stream) }
	}
}

func TestUnreadStreamTimesOut(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(t *testing.T, kv kvv1.KVClient) func() error{
		"list": func(t *testing.T, kv kvv1.KVClient) func() error {
			return opened[kvv1.ListResponse](t)(kv.List(newContext(t), &kvv1.ListRequest{}))
		},
		"history": func(t *testing.T, kv kvv1.KVClient) func() error {
			return opened[kvv1.HistoryResponse](t)(kv.History(newContext(t), &kvv1.HistoryRequest{Key: []byte("k")}))
		},
		"watch": func(t *testing.T, kv kvv1.KVClient) func() error {
			return opened[kvv1.WatchResponse](t)(kv.Watch(newContext(t), &kvv1.WatchRequest{}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				b := &streams{ended: make(chan error, 1)}
				_, cc := newServer(t, config{Backend: b, SendTimeout: 300 * time.Millisecond})
				kv := kvv1.NewKVClient(cc)
				rest := open(t, kv)
				select {
				case err := <-b.ended:
					if !errors.Is(err, kverr.ErrTimeout) {
						t.Errorf("ended with %v", err)
					}
				case <-newContext(t).Done():
					t.Fatal("the stream did not end")
				}
				if _, err := kv.Put(newContext(t), &kvv1.PutRequest{Key: []byte("k")}); err != nil {
					t.Errorf("another request on the connection: %v", err)
				}
				var e *kverr.Error
				err := rest()
				if !errors.As(err, &e) || !errors.Is(e, kverr.ErrTimeout) || e.Outcome != kverr.NotDone ||
					!strings.Contains(e.Text, "did not read the answer for 300ms") {
					t.Errorf("the reader gets %v", err)
				}
			})
		})
	}
}

// A Send that waits for the receiver ends when the receiver cancels the stream.
func TestCanceledStreamEndsSend(t *testing.T) {
	t.Parallel()
	b := &streams{ended: make(chan error, 1)}
	_, cc := newServer(t, config{Backend: b, SendTimeout: time.Hour})
	ctx, cancel := context.WithCancel(newContext(t))
	stream, err := kvv1.NewKVClient(cc).List(ctx, &kvv1.ListRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); err != nil {
		t.Fatal(err)
	}
	cancel()
	select {
	case err := <-b.ended:
		if errors.Is(err, kverr.ErrTimeout) {
			t.Errorf("ended with %v", err)
		}
	case <-newContext(t).Done():
		t.Fatal("the stream did not end")
	}
}
