package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kv/client"
	"kv/client/internal/worldtest"
	"kv/internal/test/must"
	"kv/proto/fault"
)

// On etcd's API, the client translates each request and the member translates it back. So these tests check both
// translations, without an etcd.

// Each field of the key has another number. Each condition compares it with a lower, the same and a higher operand.
func TestConditionsDecideAlikeOnBothAPIs(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		ctx, c := t.Context(), w.Dial()
		lease := must.Get(c.GrantID(ctx, 9, time.Hour)).ID
		for range 3 {
			must.Get(c.Put(ctx, "k", []byte("7"), client.WithLease(lease)))
		}
		fields := map[client.Field]uint64{
			client.FieldCreateRevision: 2, client.FieldVersion: 3, client.FieldModRevision: 4,
			client.FieldValue: 7, client.FieldLease: 9,
		}
		for relation, results := range map[client.Relation][3]bool{
			client.Equal:          {false, true, false},
			client.NotEqual:       {true, false, true},
			client.Less:           {false, false, true},
			client.LessOrEqual:    {false, true, true},
			client.Greater:        {true, false, false},
			client.GreaterOrEqual: {true, true, false},
		} {
			for field, actual := range fields {
				if w.Etcd && field == client.FieldValue && relation == client.GreaterOrEqual {
					continue // etcd has no such condition
				}
				for i, want := range results {
					condition := client.Compare{Key: "k", Field: field, Relation: relation}
					if operand := actual - 1 + uint64(i); field == client.FieldValue {
						condition.Value = fmt.Append(nil, operand)
					} else {
						condition.Number = operand
					}
					expectCondition(t, c, condition, want)
				}
			}
		}
		noKeys := client.Compare{Range: new(client.Prefix("")), Field: client.FieldVersion, Relation: client.Equal}
		expectCondition(t, c, noKeys, false)
	})
}

// expectCondition checks a condition between two true ones, in a transaction and in a nested one.
func expectCondition(t *testing.T, c *client.Client, condition client.Compare, want bool) {
	t.Helper()
	conditions := []client.Compare{client.Absent("none"), condition, client.Absent("none")}
	nested := []client.Op{client.OpTxn(client.Txn{If: conditions})}
	got := must.Get(c.Txn(t.Context(), client.Txn{If: conditions, Then: nested, Else: nested}))
	if inner := got.Results[0].Txn.Succeeded; got.Succeeded != want || inner != want {
		t.Errorf("the condition %+v must be %t, but is %t, and %t when nested", condition, want, got.Succeeded, inner)
	}
}

func TestWritesChangeOnlyWhatWasAskedFor(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		ctx, c := t.Context(), w.Dial()
		lease := must.Get(c.Grant(ctx, time.Hour)).ID
		first := must.Get(c.Put(ctx, "k", []byte("v"), client.WithLease(lease))).Revision
		must.Get(c.Put(ctx, "k", nil, client.KeepValue(), client.KeepLease()))
		for what, err := range map[string]error{
			"a put if absent":               errorOf(c.Put(ctx, "k", nil, client.IfAbsent())),
			"a put at an old revision":      errorOf(c.Put(ctx, "k", nil, client.IfRevision(first))),
			"a deletion at an old revision": errorOf(c.Delete(ctx, "k", client.IfRevision(first))),
		} {
			if !errors.Is(err, client.ErrConflict) {
				t.Errorf("%s must be a conflict, but has the error %v", what, err)
			}
		}
		never := []client.Compare{client.Absent("k")}
		must.Get(c.Txn(ctx, client.Txn{If: never, Then: []client.Op{client.OpDelete("k")}}))
		for _, without := range []client.Range{{To: "k"}, {To: "\x00"}, {From: "k\x00"}, client.Prefix("j")} {
			must.Get(c.DeleteRange(ctx, without))
		}
		got := must.Get(c.Get(ctx, "k")).KV
		if got == nil || string(got.Value) != "v" || got.Lease != lease || got.Version != 2 {
			t.Errorf("the key must have kept its value and its lease, but is %+v", got)
		}
		if old := must.Get(c.Get(ctx, "k", client.AtRevision(first))).KV; old.Version != 1 {
			t.Errorf("a read at the first revision returns %+v", old)
		}
	})
}

func TestLeaseLastsForItsTTLAndIsNotRenewedAfterwards(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		const ttl = 2500 * time.Millisecond // etcd has whole seconds
		ctx, c := t.Context(), w.Dial()
		lease := must.Get(c.Grant(ctx, ttl)).ID
		must.Get(c.Put(ctx, "k", nil, client.WithTTL(ttl)))
		exact := must.Get(w.Other.Grant(ctx, ttl)).ID
		if promised := must.Get(c.KeepAlive(ctx, exact)).TTL; promised > ttl {
			t.Errorf("a renewal promises %v for a lease of %v", promised, ttl)
		}
		time.Sleep(ttl - 100*time.Millisecond)
		if must.Get(c.Get(ctx, "k")).KV == nil {
			t.Error("a key has ended before its TTL")
		}
		if _, err := c.LeaseInfo(ctx, lease); err != nil {
			t.Errorf("a lease has ended before its TTL: %v", err)
		}
		time.Sleep(time.Second)
		if _, err := c.KeepAlive(ctx, lease); !errors.Is(err, client.ErrLeaseNotFound) {
			t.Errorf("the renewal of an expired lease must fail, but has the error %v", err)
		}
	})
}

func TestWatchHasEachChangeOrReportsTheCompaction(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		ctx, c := within(t, 10*time.Second), w.Dial()
		first := must.Get(c.Put(ctx, "k", nil)).Revision
		must.Get(c.Delete(ctx, "k"))
		must.Get(c.Put(ctx, "k", nil))
		last := must.Get(c.Delete(ctx, "k")).Revision
		// replay returns the changes up to the last revision as text.
		replay := func(opts ...client.WatchOption) (string, error) {
			opts = append(opts, client.FromRevision(first), client.Progress(time.Second))
			watch, err := c.WatchKey(ctx, "k", opts...)
			if err != nil {
				return "", err
			}
			var seen []string
			for got, err := range watch.All() {
				if err != nil {
					return "", err
				}
				for _, change := range got.Changes {
					kind := "put "
					if change.Deleted {
						kind = "delete "
					}
					seen = append(seen, fmt.Sprint(kind, change.KV.ModRevision))
				}
				if got.Revision == last {
					break
				}
			}
			return strings.Join(seen, ", "), nil
		}
		for want, opts := range map[string][]client.WatchOption{
			"put 2, delete 3, put 4, delete 5": nil,
			"put 2, put 4":                     {client.WithoutDeletes()},
			"delete 3, delete 5":               {client.WithoutPuts()},
		} {
			if got, err := replay(opts...); got != want {
				t.Errorf("a watch must have each change once: got %q, %v, want %q", got, err, want)
			}
		}
		must.Get(c.Compact(ctx, last))
		if got, err := replay(); !errors.Is(err, client.ErrCompacted) {
			t.Errorf("a watch must report that its changes were compacted: got %q, %v", got, err)
		}
	})
}

// n1 is cut off while it leads, so it cannot know whether its state is still current.
func TestReadsAreLinearizableUnlessAskedOtherwise(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 2, nil, func(t *testing.T, w *worldtest.World) {
		ctx, c := t.Context(), w.Dial()
		must.Get(c.Put(ctx, "k", nil))
		must.Do(w.Break(fault.Fault{Kind: fault.Isolate, Node: "n1"}))
		must.Get(c.Get(ctx, "k", client.Stale()))

		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		var reads sync.WaitGroup
		for method, read := range map[string]func() error{
			"Get":      func() error { return errorOf(c.Get(ctx, "k")) },
			"List":     func() error { return errorOf(c.List(ctx, "k")) },
			"History":  func() error { return errorOf(c.History(ctx, "k")) },
			"WatchKey": func() error { return errorOf(c.WatchKey(ctx, "k")) },
			"Txn":      func() error { return errorOf(c.Txn(ctx, client.Txn{Then: []client.Op{client.OpGet("k")}})) },
			"BackupState": func() error {
				_, _, err := w.Other.BackupState(ctx)
				return err
			},
		} {
			reads.Go(func() {
				if read() == nil {
					t.Errorf("%s has succeeded without a majority, so its result may be stale", method)
				}
			})
		}
		reads.Wait()
	})
}

// etcd sends each page as the answer to a request of its own. Another program deletes the keys after the first one.
func TestPagesOfAListAreOfOneRevision(t *testing.T) {
	t.Parallel()
	worldtest.OnEtcdAPI(t, func(t *testing.T, w *worldtest.World) {
		const keys = 100
		w.Fill("k/", keys, 1)
		c := w.DialWithAnswers(func(req any) error {
			if _, isPage := req.(*pb.RangeRequest); isPage {
				must.Get(w.Other.DeleteRange(t.Context(), client.Prefix("k/")))
			}
			return nil
		})
		listed := 0
		for _, err := range must.Get(c.List(t.Context(), "k/")).All() {
			must.Do(err)
			listed++
		}
		if listed != keys {
			t.Errorf("a list must show one revision, but has %d of its %d keys", listed, keys)
		}
	})
}

// A real etcd may report each of these errors for a write that it has executed. It has no request IDs.
func TestWriteThatEtcdMayHaveExecutedIsNotRepeated(t *testing.T) {
	t.Parallel()
	worldtest.OnEtcdAPI(t, func(t *testing.T, w *worldtest.World) {
		var failure error
		c := w.DialWithAnswers(func(req any) error {
			if _, writes := req.(*pb.TxnRequest); writes {
				return failure
			}
			return nil
		})
		for _, failure = range []error{
			rpctypes.ErrGRPCTimeout, rpctypes.ErrGRPCTimeoutDueToLeaderFail, rpctypes.ErrGRPCTimeoutDueToConnectionLost,
			rpctypes.ErrGRPCLeaderChanged, rpctypes.ErrGRPCStopped, rpctypes.ErrGRPCNoSpace, rpctypes.ErrGRPCUnhealthy,
			rpctypes.ErrGRPCCorrupt, status.Error(codes.Unavailable, "connection reset"),
		} {
			key := failure.Error()
			_, err := c.Put(t.Context(), key, nil, client.WithTTL(time.Hour))
			if outcome := client.OutcomeOf(err); outcome != client.Unknown {
				t.Errorf("after %q, the outcome must be unknown, but is %v", failure, outcome)
			}
			if got := must.Get(w.Other.Get(t.Context(), key)).KV; got == nil || got.Version != 1 {
				t.Errorf("after %q, the put must be neither repeated nor undone, but the key is %+v", failure, got)
			}
		}
	})
}

// etcd executes each kind of write, but the answer is lost.
func TestNoKindOfWriteIsRepeatedOnEtcd(t *testing.T) {
	t.Parallel()
	worldtest.OnEtcdAPI(t, func(t *testing.T, w *worldtest.World) {
		ctx, executed := t.Context(), 0
		c := w.DialWithAnswers(func(req any) error {
			switch req.(type) {
			case *pb.PutRequest, *pb.DeleteRangeRequest, *pb.TxnRequest, *pb.CompactionRequest,
				*pb.LeaseGrantRequest, *pb.LeaseRevokeRequest:
				if executed++; executed == 1 {
					return status.Error(codes.Unavailable, "connection reset")
				}
			}
			return nil
		})
		lease := must.Get(w.Other.Grant(ctx, time.Hour)).ID
		revision := must.Get(w.Other.Put(ctx, "k", nil)).Revision
		txn := client.Txn{Then: []client.Op{client.OpPut("k", nil)}}
		for method, write := range map[string]func() error{
			"Put":         func() error { return errorOf(c.Put(ctx, "k", nil)) },
			"Delete":      func() error { return errorOf(c.Delete(ctx, "k")) },
			"DeleteRange": func() error { return errorOf(c.DeleteRange(ctx, client.Prefix("k"))) },
			"Txn":         func() error { return errorOf(c.Txn(ctx, txn)) },
			"Compact":     func() error { return errorOf(c.Compact(ctx, revision)) },
			"Grant":       func() error { return errorOf(c.Grant(ctx, time.Hour)) },
			"GrantID":     func() error { return errorOf(c.GrantID(ctx, 99, time.Hour)) },
			"Revoke":      func() error { return errorOf(c.Revoke(ctx, lease)) },
		} {
			executed = 0
			if err := write(); executed != 1 || client.OutcomeOf(err) != client.Unknown {
				t.Errorf("%s must be sent once and have an unknown outcome, but has %d executions and the error %v",
					method, executed, err)
			}
		}
	})
}

// etcd sends a large revision in fragments. Each one takes so long here that notices of progress come between them.
func TestWatchOfEtcdKeepsARevisionWhole(t *testing.T) {
	t.Parallel()
	worldtest.OnEtcdAPI(t, func(t *testing.T, w *worldtest.World) {
		const keys = 2
		ctx := within(t, time.Minute)
		for i := range keys {
			must.Get(w.Other.Put(ctx, fmt.Sprint("k", i), make([]byte, 600<<10)))
		}
		c := w.Dial(client.WithDialOptions(grpc.WithStreamInterceptor(slowFragments)))
		watch := must.Get(c.Watch(ctx, client.Prefix("k"), client.WatchPrev(), client.Progress(time.Second)))
		deleted := must.Get(w.Other.DeleteRange(ctx, client.Prefix("k"))).Revision
		for got, err := range watch.All() {
			must.Do(err)
			if got.Revision < deleted {
				continue
			}
			if len(got.Changes) != keys {
				t.Errorf("a watch has reported a revision with %d of its %d changes", len(got.Changes), keys)
			}
			break
		}
	})
}

func slowFragments(
	ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string,
	open grpc.Streamer, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	stream, err := open(ctx, desc, cc, method, opts...)
	return slowEvents{stream}, err
}

// slowEvents delays each of etcd's responses that has events.
type slowEvents struct{ grpc.ClientStream }

func (s slowEvents) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if resp, _ := m.(*pb.WatchResponse); len(resp.GetEvents()) > 0 {
		time.Sleep(2 * time.Second)
	}
	return err
}

func TestWatchLeavesAMemberThatIsCutOff(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 3, nil, func(t *testing.T, w *worldtest.World) {
		ctx := within(t, 30*time.Second)
		watch := must.Get(w.Dial().WatchKey(ctx, "k"))
		must.Do(w.Break(fault.Fault{Kind: fault.Isolate, Node: watch.Member}))
		must.Get(w.Other.Put(ctx, "k", nil))
		for _, err := range watch.All() {
			if err != nil {
				t.Errorf("a watch has missed a change, because it has stayed at a member without a leader: %v", err)
			}
			break
		}
	})
}

// An old etcd answers a request for progress with its newest revision, even if it has not sent all events before it.
func TestWatchTrustsNoProgressOfAnOldEtcd(t *testing.T) {
	t.Parallel()
	worldtest.OnEtcdAPI(t, func(t *testing.T, w *worldtest.World) {
		for version, want := range map[string]bool{"3.4.30": false, "3.4.31": true, "3.5.12": false, "3.5.13": true} {
			c := w.Dial(withEtcdVersion(version))
			watch := must.Get(c.WatchKey(within(t, time.Second), "k", client.Progress(200*time.Millisecond)))
			newest, trusted := must.Get(w.Other.Put(t.Context(), "other", nil)).Revision, false
			for got := range watch.All() {
				trusted = trusted || got.Revision == newest
			}
			if trusted != want {
				t.Errorf("a watch trusts the progress of etcd %s: %t, want %t", version, trusted, want)
			}
		}
	})
}

// withEtcdVersion replaces the version in the status of etcd's API.
func withEtcdVersion(version string) client.Option {
	return client.WithDialOptions(grpc.WithUnaryInterceptor(func(
		ctx context.Context, method string, req, resp any, cc *grpc.ClientConn,
		invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
	) error {
		err := invoke(ctx, method, req, resp, cc, opts...)
		if answer, ok := resp.(*pb.StatusResponse); ok {
			answer.Version = version
		}
		return err
	}))
}

func TestCompactionHidesWhatItsRevisionHasReplaced(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		ctx, c := t.Context(), w.Dial()
		must.Get(c.Put(ctx, "k", []byte("leaked")))
		fresh := must.Get(c.Put(ctx, "k", []byte("fresh"))).Revision
		must.Get(c.Put(ctx, "k", []byte("later")))
		must.Get(c.Compact(ctx, fresh))
		var values []string
		for change, err := range must.Get(c.History(ctx, "k")).All() {
			values = append(values, string(must.Get(change, err).KV.Value))
		}
		if !slices.Equal(values, []string{"later", "fresh"}) {
			t.Errorf("the history has %q", values)
		}
		if _, err := c.Revert(ctx, "k", fresh-1); !errors.Is(err, client.ErrCompacted) {
			t.Errorf("a revert to the hidden version: %v", err)
		}
		watch := must.Get(c.WatchKey(ctx, "k", client.FromRevision(fresh), client.WatchPrev()))
		for changes, err := range watch.All() {
			if first := must.Get(changes, err).Changes[0]; first.KV.ModRevision != fresh || first.Prev != nil {
				t.Errorf("a watch from the compaction begins with %+v", first)
			}
			break
		}
	})
}

// On etcd's API, the client searches for a deleted key in batches of 128 revisions. The key here exists for a single
// revision, near the border between two batches.
func TestHistorySkipsNoShortLivedKey(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		ctx, c := t.Context(), w.Dial()
		put := must.Get(c.Put(ctx, "k", nil)).Revision
		must.Get(c.Delete(ctx, "k"))
		for age := 2; age <= 130; age++ {
			must.Get(c.Put(ctx, "other", nil))
			if age < 127 {
				continue
			}
			var got []uint64
			for change, err := range must.Get(c.History(ctx, "k")).All() {
				got = append(got, must.Get(change, err).KV.ModRevision)
			}
			if len(got) != 2 || got[0] != put+1 || got[1] != put {
				t.Errorf("after %d revisions, the history must have the deletion and the put, but has %v", age, got)
			}
		}
	})
}
