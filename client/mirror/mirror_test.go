//go:build slow

package mirror_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc"

	"kv/client"
	"kv/client/mirror"
	"kv/internal/test/must"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

func TestMain(m *testing.M) {
	testsched.UseMemoryDir()
	testsched.SkipSyncs()
	goleak.VerifyTestMain(m)
}

// world is a cluster in virtual time, with a mirror of the prefix a/.
type world struct {
	*playground.Cluster
	t      *testing.T
	writer *client.Client
	reader *client.Client // of the mirror
	mirror *mirror.Mirror
}

func inWorld(t *testing.T, nodes int, test func(t *testing.T, w *world)) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		w := &world{t: t, Cluster: must.Get(playground.Open(t.Context(), playground.Config{
			Nodes: nodes, FreePorts: true,
			Tune: func(cfg *node.Config) {
				cfg.Network, cfg.SegmentBytes = testsched.TCP(t).Network, testsched.SegmentBytes
			},
		}))}
		defer w.Close()
		options := []client.Option{client.WithDialOptions(testsched.DialOption(t)), client.WithTimeout(time.Minute)}
		w.writer = must.Get(client.Dial(w.Addresses(), options...))
		w.reader = must.Get(client.Dial(w.Addresses(), options...))
		defer w.writer.Close()
		defer w.reader.Close()
		w.write(put("a/1", "old"), put("b", "outside"))
		opening, cancel := context.WithCancel(t.Context())
		w.mirror = must.Get(mirror.Open(opening, w.reader, client.Prefix("a/")))
		defer w.mirror.Close()
		cancel()
		test(t, w)
	})
}

func put(key, value string) client.Op { return client.OpPut(key, []byte(value)) }

func (w *world) write(ops ...client.Op) (revision uint64) {
	return must.Get(w.writer.Txn(w.t.Context(), client.Txn{Then: ops})).Revision
}

func (w *world) wait(revision uint64) *mirror.Snapshot {
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	return must.Get(w.mirror.Wait(ctx, revision))
}

func (w *world) expect(s *mirror.Snapshot, want string) {
	w.t.Helper()
	var pairs []string
	for kv := range s.All() {
		pairs = append(pairs, fmt.Sprintf("%s=%s", kv.Key, kv.Value))
	}
	if got := strings.Join(pairs, " "); got != want || s.Len() != len(pairs) {
		w.t.Errorf("revision %d has %d keys, %q; want %q", s.Revision(), s.Len(), got, want)
	}
}

func TestSnapshotNeverChanges(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		first := w.mirror.Snapshot()
		kv, _ := first.Get("a/1")
		clear(kv.Value)
		for kv := range first.All() {
			clear(kv.Value)
		}
		second := w.wait(w.write(client.OpDelete("a/1"), put("a/3", "x"), put("a/2", "")))
		w.expect(w.wait(w.write(put("b", "still outside"))), "a/2= a/3=x")
		w.expect(w.wait(w.write(client.OpDeleteRange(client.Range{}))), "")
		w.expect(first, "a/1=old")
		w.expect(second, "a/2= a/3=x")
		if _, ok := second.Get("a/1"); ok {
			t.Error("Get finds a deleted key")
		}
	})
}

func TestSnapshotsJoinChanges(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		var seen []*mirror.Snapshot
		for s, err := range w.mirror.Snapshots(ctx) {
			if err != nil && !errors.Is(err, context.DeadlineExceeded) {
				t.Error(err)
			}
			if len(seen) == 0 {
				w.write(put("a/1", "new"))
				w.wait(w.write(put("a/2", "new")))
			}
			w.write(put("b", "outside"))
			seen = append(seen, s)
		}
		if len(seen) != 3 || seen[2] != nil {
			t.Fatalf("got %d snapshots, want two and an error", len(seen))
		}
		w.expect(seen[0], "a/1=old")
		w.expect(seen[1], "a/1=new a/2=new")
	})
}

func TestIsCurrentOnlyWithAMajority(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		expectCurrent := func(when string, want bool) {
			time.Sleep(10 * time.Second)
			for range 100 {
				if w.mirror.Current() != want || w.mirror.Err() != nil {
					t.Fatalf("%s: current is %t, with the error %v", when, !want, w.mirror.Err())
				}
				time.Sleep(100 * time.Millisecond)
			}
		}
		must.Get(0, w.Kill(t.Context(), "n1"))
		expectCurrent("with two members", true)
		must.Get(0, w.Break(fault.Fault{Kind: fault.Isolate, Node: "n2"}))
		expectCurrent("without a majority", false)
		w.expect(w.mirror.Snapshot(), "a/1=old")
		must.Get(w.Heal())
		expectCurrent("after the outage", true)
		w.expect(w.wait(w.write(put("a/1", "new"))), "a/1=new")
	})
}

func TestGoesOnAfterACompaction(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		var last uint64
		compact := sync.OnceFunc(func() {
			w.write(client.OpDelete("a/1"))
			last = w.write(put("a/2", "new"))
			must.Get(w.writer.Compact(t.Context(), last))
		})
		watchLate := func(
			ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string,
			open grpc.Streamer, opts ...grpc.CallOption,
		) (grpc.ClientStream, error) {
			if method == kvv1.KV_Watch_FullMethodName {
				compact()
			}
			return open(ctx, desc, cc, method, opts...)
		}
		late := w.reader.Clone(client.WithDialOptions(grpc.WithStreamInterceptor(watchLate)))
		defer late.Close()
		w.mirror = must.Get(mirror.Open(t.Context(), late, client.Prefix("a/")))
		defer w.mirror.Close()
		w.expect(w.wait(last), "a/2=new")
		w.expect(w.wait(w.write(put("a/3", "new"))), "a/2=new a/3=new")
	})
}

func TestOpenEndsIfNoMemberAcceptsTheWatch(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		c := w.interceptWatches(func(ctx context.Context) { <-ctx.Done() })
		defer c.Close()
		began := time.Now()
		_, err := mirror.Open(t.Context(), c, client.Prefix("a/"))
		timeout, _ := c.Timeout()
		if !errors.Is(err, client.ErrTimeout) || time.Since(began).Round(time.Second) != timeout {
			t.Errorf("after %v, Open returns %v", time.Since(began), err)
		}
	})
}

// The member is current here, but the client's link is too slow for the changes.
func TestIsNotCurrentWithALastingBacklog(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		var isFast atomic.Bool
		c := w.interceptWatches(func(context.Context) {
			if !isFast.Load() {
				time.Sleep(time.Second)
			}
		})
		defer c.Close()
		w.mirror = must.Get(mirror.Open(t.Context(), c, client.Prefix("a/")))
		defer w.mirror.Close()
		var last uint64
		for range 12 {
			last = w.write(put("a/1", strings.Repeat("x", 600_000)))
		}
		w.wait(last - 3)
		if err := w.mirror.WhyNotCurrent(); !errors.Is(err, mirror.ErrBehind) {
			t.Errorf("at revision %d of %d, the reason is %v", w.mirror.Snapshot().Revision(), last, err)
		}
		isFast.Store(true)
		w.wait(last)
		time.Sleep(2 * time.Second)
		if err := w.mirror.WhyNotCurrent(); err != nil {
			t.Errorf("with all changes: %v", err)
		}
	})
}

// interceptWatches returns a client that calls before whenever a watch is about to receive a message.
func (w *world) interceptWatches(before func(context.Context)) *client.Client {
	intercept := func(
		ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string,
		open grpc.Streamer, opts ...grpc.CallOption,
	) (grpc.ClientStream, error) {
		stream, err := open(ctx, desc, cc, method, opts...)
		if err == nil && method == kvv1.KV_Watch_FullMethodName {
			stream = interceptedStream{stream, func() { before(ctx) }}
		}
		return stream, err
	}
	return w.reader.Clone(client.WithDialOptions(grpc.WithStreamInterceptor(intercept)))
}

type interceptedStream struct {
	grpc.ClientStream
	before func()
}

func (s interceptedStream) RecvMsg(m any) error {
	s.before()
	return s.ClientStream.RecvMsg(m)
}

func TestEndIsVisible(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		closed := must.Get(mirror.Open(t.Context(), w.reader, client.Prefix("a/")))
		closed.Close()
		w.reader.Close()
		for m, want := range map[*mirror.Mirror]error{closed: mirror.ErrClosed, w.mirror: client.ErrClosed} {
			_, err := m.Wait(t.Context(), 1000)
			<-m.Done()
			if !errors.Is(err, want) || !errors.Is(m.Err(), want) || m.Current() {
				t.Errorf("Wait returns %v and Err %v, want %v; current: %t", err, m.Err(), want, m.Current())
			}
			w.expect(m.Snapshot(), "a/1=old")
		}
	})
}
