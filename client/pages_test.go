package client_test

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/client/internal/worldtest"
	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// listed returns the keys of a listing, and the error with which it has ended. It calls each with the number of keys so
// far.
func listed(l *client.Listing, each func(n int)) (keys []string, _ error) {
	for kv, err := range l.All() {
		if err != nil {
			return keys, err
		}
		keys = append(keys, kv.Key)
		each(len(keys))
	}
	return keys, nil
}

func reversed(keys []string) []string {
	keys = slices.Clone(keys)
	slices.Reverse(keys)
	return keys
}

// The listing is larger than what the connection buffers, so that the member has to wait for the receiver. It
// gives up after 30 s without progress, which it notices within 60 s.
const listedKeys, listedSize = 1000, 6 << 10

func TestListingGoesOn(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		c, ctx := w.Dial(), t.Context()
		all := w.Fill("k/", listedKeys, listedSize)
		for cause, interrupt := range map[string]func(){
			"slow receiver": func() { time.Sleep(70 * time.Second) },
			"restart":       func() { must.Do(w.Kill(ctx, "n1")); must.Do(w.Start(ctx, "n1")) },
		} {
			for name, tt := range map[string]struct {
				opts []client.ReadOption
				want []string
				more bool
			}{
				"all":      {nil, all, false},
				"reversed": {[]client.ReadOption{client.Reverse(), client.Limit(990)}, reversed(all)[:990], true},
				"limit":    {[]client.ReadOption{client.Limit(listedKeys), client.Stale()}, all, false},
				"member":   {[]client.ReadOption{client.Limit(950), client.At(w.Addresses()[0])}, all[:950], true},
			} {
				must.Get(w.Other.Delete(ctx, "k/00800+"))
				must.Get(c.Get(ctx, "k"))
				l := must.Get(c.List(ctx, "k/", tt.opts...))
				keys, err := listed(l, func(n int) {
					if n == 1 {
						must.Get(w.Other.Put(ctx, "k/00800+", nil)) // at a later revision than that of the listing
						interrupt()
					}
				})
				if err != nil || !slices.Equal(keys, tt.want) || l.More() != tt.more {
					t.Errorf("%s, %s: %d keys, more %t: %v", cause, name, len(keys), l.More(), err)
				}
			}
		}
	})
}

// Each key is the very next one after the key before it. On kv's API, each answer breaks off in the middle. On
// etcd's API, the keys need more than one request.
func TestListingSkipsNoKeyWhereItGoesOn(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		var want []string
		var puts []client.Op
		for i := range 100 {
			want = append(want, "k"+strings.Repeat("\x00", i))
			puts = append(puts, client.OpPut(want[i], nil))
		}
		must.Get(w.Other.Txn(t.Context(), client.Txn{Then: puts}))
		var options []client.Option
		if !w.Etcd {
			options = append(options, client.WithDialOptions(grpc.WithStreamInterceptor(breakLists)))
		}
		got, err := listed(must.Get(w.Dial(options...).List(t.Context(), "k")), func(int) {})
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("a listing must have each key once, but has %d of %d: %v", len(got), len(want), err)
		}
	})
}

func breakLists(
	ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string,
	open grpc.Streamer, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	stream, err := open(ctx, desc, cc, method, opts...)
	return &breakingList{ClientStream: stream}, err
}

// breakingList is a stream that breaks in the middle of the first page that has several keys.
type breakingList struct {
	grpc.ClientStream
	broken bool
}

func (s *breakingList) RecvMsg(m any) error {
	if s.broken {
		return client.ErrShutdown
	}
	err := s.ClientStream.RecvMsg(m)
	if page, _ := m.(*kvv1.ListResponse); len(page.GetKvs()) > 1 {
		page.Kvs, s.broken = page.Kvs[:len(page.Kvs)/2], true
	}
	return err
}

func TestListingThatCannotGoOn(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		c, ctx := w.Dial(), t.Context()
		w.Fill("k/", listedKeys, listedSize)
		keys, err := listed(must.Get(c.List(ctx, "k/")), func(n int) {
			if n == 1 {
				must.Get(w.Other.Put(ctx, "a", nil))
				must.Get(w.Other.Compact(ctx, must.Get(w.Other.Put(ctx, "a", nil)).Revision))
				time.Sleep(70 * time.Second)
			}
		})
		if !errors.Is(err, client.ErrCompacted) {
			t.Errorf("compacted: %d keys: %v", len(keys), err)
		}
	})
}

// Another cluster has the same keys at the same revision, and the caller has told the client to use that cluster.
func TestListingEndsWithItsCluster(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		m.script(func(m *member) { m.list = pages(m, 1, client.ErrShutdown) })
		c := newClient(t, []string{m.address})
		keys, err := listed(must.Get(c.List(t.Context(), "")), func(int) {
			m.stop()
			successor := newMemberAt(t, "n1", m.address)
			successor.script(func(m *member) { m.cluster, m.list = "new", pages(m, 1, nil) })
			c.Reconnect()
		})
		if len(keys) != 1 || !errors.Is(err, client.ErrClusterMismatch) {
			t.Errorf("%v: %v", keys, err)
		}
	})
}

// The member that goes on with a stale listing has not yet applied its revision. A linearizable read waits for that.
func TestStaleListingGoesOnAtAMemberThatIsBehind(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		m.script(func(m *member) { m.list = pages(m, 1, client.ErrShutdown) })
		l := must.Get(newClient(t, []string{m.address}).List(t.Context(), "", client.Stale()))
		m.script(func(m *member) {
			m.list = func(stream kvv1.KV_ListServer) error {
				var asked kvv1.Consistency
				m.script(func(m *member) { asked = m.listed.GetConsistency() })
				if asked == kvv1.Consistency_CONSISTENCY_STALE {
					return client.ErrFutureRevision
				}
				return pages(m, 1, nil)(stream)
			}
		})
		if keys, err := listed(l, func(int) {}); len(keys) != 2 || err != nil {
			t.Errorf("%v: %v", keys, err)
		}
	})
}

func TestListingAtAMemberWaitsForItsRestart(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		m.script(func(m *member) { m.list = pages(m, 1, client.ErrShutdown) })
		l := must.Get(newClient(t, []string{m.address}).List(t.Context(), "", client.At(m.address)))
		m.stop()
		ended := make(chan error, 1)
		go func() { ended <- errorOf(listed(l, func(int) {})) }()
		time.Sleep(time.Second)
		if len(ended) > 0 {
			t.Fatalf("the listing has ended while its member was down: %v", <-ended)
		}
		time.Sleep(time.Millisecond / 2) // between two attempts of the client
		newMemberAt(t, "n1", m.address).script(func(m *member) { m.list = pages(m, 1, nil) })
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

func TestHistoryGoesOn(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		c, ctx := w.Dial(), t.Context()
		var want []uint64
		for range 60 {
			want = append(want, must.Get(w.Other.Put(ctx, "k", make([]byte, 100<<10))).Revision)
		}
		slices.Reverse(want)
		h := must.Get(c.History(ctx, "k", client.Limit(55)))
		var got []uint64
		for change, err := range h.All() {
			got = append(got, must.Get(change, err).KV.ModRevision)
			if len(got) == 1 {
				must.Get(w.Other.Put(ctx, "k", nil))
				must.Do(w.Kill(ctx, "n1"))
				must.Do(w.Start(ctx, "n1"))
			}
		}
		if !slices.Equal(got, want[:55]) || !h.More() {
			t.Errorf("got %v, more %t", got, h.More())
		}
	})
}

func TestListingWithoutProgressEnds(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		m.script(func(m *member) {
			m.list = func(stream kvv1.KV_ListServer) error {
				empty := &kvv1.ListResponse{Header: m.header()}
				empty.Header.Revision = 7
				return cmp.Or[error](stream.Send(empty), client.ErrShutdown)
			}
		})
		_, err := listed(must.Get(newClient(t, []string{m.address}).List(t.Context(), "")), func(int) {})
		if !errors.Is(err, client.ErrShutdown) {
			t.Error(err)
		}
	})
}

// The answer breaks off after the change at revision 9. The next answer lacks some of the revisions 2 to 8.
func TestInterruptedHistorySkipsNoChange(t *testing.T) {
	t.Parallel()
	type span struct{ oldest, newest uint64 }
	for want, second := range map[error]span{client.ErrFutureRevision: {2, 7}, client.ErrCompacted: {3, 9}} {
		testsched.Virtual(t, func(t *testing.T) {
			var resumed atomic.Bool
			m := newMember(t, "n1")
			page := func(s span) *kvv1.HistoryResponse {
				resp := &kvv1.HistoryResponse{Header: m.header(), OldestRevision: s.oldest}
				resp.Header.Revision = s.newest
				resp.Changes = []*kvv1.Change{{Kv: &kvv1.KeyValue{ModRevision: s.newest}}}
				return resp
			}
			m.script(func(m *member) {
				m.history = func(_ *kvv1.HistoryRequest, stream kvv1.KV_HistoryServer) error {
					if resumed.Swap(true) {
						return stream.Send(page(second))
					}
					return cmp.Or[error](stream.Send(page(span{2, 9})), client.ErrShutdown)
				}
			})
			var last error
			for _, err := range must.Get(newClient(t, []string{m.address}).History(t.Context(), "k")).All() {
				last = err
			}
			if !errors.Is(last, want) {
				t.Errorf("a history with a gap must end with %q, but ends with %v", want, last)
			}
		})
	}
}

// Without an error, a program would take the second iteration for a complete result.
func TestSecondIterationYieldsAnError(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		c, ctx := w.Dial(), t.Context()
		must.Get(c.Put(ctx, "k", nil))
		expectOneIteration(t, must.Get(c.List(ctx, "k")).All)
		if !w.Etcd {
			expectOneIteration(t, must.Get(c.History(ctx, "k")).All)
		}
	})
}

// expectOneIteration checks that a result yields its only item, and at the second iteration only ErrInvalid.
func expectOneIteration[T any](t *testing.T, all func() iter.Seq2[T, error]) {
	t.Helper()
	for i, want := range []error{nil, client.ErrInvalid} {
		var got []error
		for _, err := range all() {
			got = append(got, err)
		}
		if len(got) != 1 || !errors.Is(got[0], want) {
			t.Errorf("iteration %d yields %v, want [%v]", i+1, got, want)
		}
	}
}
