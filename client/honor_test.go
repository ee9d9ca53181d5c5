package client_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"iter"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/client/concurrency"
	"kv/client/internal/worldtest"
	"kv/internal/pki"
	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// These tests try each option with each call. Either the call shows something else than without the option, or it fails
// with ErrInvalid.

// optionCall is a call that takes options of the type O.
type optionCall[O any] struct {
	// do returns what a program can see of the call.
	do func(w *worldtest.World, c *client.Client, opts ...O) (any, error)
	// refuses names the options that the call cannot honor.
	refuses string
}

// signatures yields the names and types of the exported functions and methods of the packages client and concurrency.
func signatures(yield func(name, signature string) bool) {
	for _, file := range append(must.Get(filepath.Glob("*.go")), must.Get(filepath.Glob("concurrency/*.go"))...) {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, decl := range must.Get(parser.ParseFile(token.NewFileSet(), file, nil, 0)).Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Name.IsExported() {
				if !yield(f.Name.Name, strings.ReplaceAll(types.ExprString(f.Type), "client.", "")) {
					return
				}
			}
		}
	}
}

func TestEachTypeOfOptionIsTried(t *testing.T) {
	tried := []string{"Option", "WriteOption", "ReadOption", "WatchOption", "SessionOption"}
	for name, signature := range signatures {
		result := signature[strings.LastIndex(signature, " ")+1:]
		if strings.HasSuffix(result, "Option") && !slices.Contains(tried, result) {
			t.Errorf("no test tries %s with each call that takes a %s", name, result)
		}
	}
}

// declared returns the names of the functions that return an option of a type, and of those that take such options.
func declared(optionType string) (options, calls []string) {
	for name, signature := range signatures {
		switch {
		case strings.HasSuffix(signature, ") "+optionType):
			options = append(options, name)
		case strings.Contains(signature, "..."+optionType+")"):
			calls = append(calls, name)
		}
	}
	slices.Sort(options)
	slices.Sort(calls)
	return options, calls
}

func tryEachOption[O any](
	w *worldtest.World, optionType string, options map[string]O, calls map[string]optionCall[O], moot ...string,
) {
	t, c := w.T, w.Dial()
	optionNames, callNames := declared(optionType)
	if tried := slices.Sorted(maps.Keys(options)); !slices.Equal(tried, optionNames) {
		t.Fatalf("the test tries the options %v, but the package has %v", tried, optionNames)
	}
	if tried := slices.Sorted(maps.Keys(calls)); !slices.Equal(tried, callNames) {
		t.Fatalf("the test tries the calls %v, but the package has %v", tried, callNames)
	}
	for name, call := range calls {
		see := func(opts ...O) (string, error) {
			seen, err := call.do(w, c, opts...)
			return fmt.Sprintf("%s %v", must.Get(json.Marshal(seen)), err), err
		}
		plain, err := see()
		if again, _ := see(); again != plain || errors.Is(err, client.ErrInvalid) {
			t.Fatalf("without options, %s shows %s, and then %s", name, plain, again)
		}
		for option, value := range options {
			seen, err := see(value)
			refused := errors.Is(err, client.ErrInvalid) && client.OutcomeOf(err) == client.NotDone
			if want := slices.Contains(strings.Fields(call.refuses), option); refused != want {
				t.Errorf("%s must refuse %s: %t, but it shows %s", name, option, want, seen)
			}
			if seen == plain && !slices.Contains(moot, name+" "+option) {
				t.Errorf("%s ignores %s: %s", name, option, seen)
			}
		}
	}
}

// nestedOp executes an operation in a nested transaction.
func nestedOp(w *worldtest.World, c *client.Client, op client.Op) (client.OpResult, error) {
	r, err := c.Txn(w.T.Context(), client.Txn{Then: []client.Op{client.OpTxn(client.Txn{Then: []client.Op{op}})}})
	if err != nil {
		return client.OpResult{}, err
	}
	return r.Results[0].Txn.Results[0], nil
}

func TestEachWriteOptionIsHonoredOrRefused(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		type option = client.WriteOption
		ctx, all := t.Context(), client.Prefix("")
		first, second := must.Get(w.Other.Grant(ctx, time.Hour)).ID, must.Get(w.Other.Grant(ctx, time.Hour)).ID
		// writes shows whether a write has returned the previous key, and what has become of the key.
		writes := func(refuses string, write func(*client.Client, ...option) (bool, error)) optionCall[option] {
			return optionCall[option]{refuses: refuses, do: func(
				w *worldtest.World, c *client.Client, opts ...option,
			) (any, error) {
				before := must.Get(w.Other.Put(ctx, "k", []byte("old"), client.WithLease(first)))
				hasPrev, err := write(c, opts...)
				after := must.Get(w.Other.Get(ctx, "k"))
				if err != nil && after.Revision != before.Revision {
					t.Errorf("a call has written, although it fails with %v", err)
				}
				if after.KV == nil {
					return hasPrev, err
				}
				return []any{hasPrev, after.KV.Value, after.KV.Lease}, err
			}}
		}
		inTxn := func(refuses string, op func(...option) client.Op) optionCall[option] {
			return writes("IfRevision IfAbsent Via "+refuses, func(c *client.Client, opts ...option) (bool, error) {
				r, err := nestedOp(w, c, op(opts...))
				return r.Prev != nil || len(r.Prevs) > 0, err
			})
		}
		original := must.Get(w.Other.Put(ctx, "k", []byte("original"))).Revision
		const ofPut = "WithLease WithTTL KeepValue KeepLease"
		tryEachOption(w, "WriteOption", map[string]option{
			"IfRevision": client.IfRevision(999), "IfAbsent": client.IfAbsent(), "Prev": client.Prev(),
			"WithLease": client.WithLease(second), "WithTTL": client.WithTTL(time.Hour),
			"KeepValue": client.KeepValue(), "KeepLease": client.KeepLease(), "Via": client.Via("n9"),
		}, map[string]optionCall[option]{
			"Put": writes("", func(c *client.Client, opts ...option) (bool, error) {
				r, err := c.Put(ctx, "k", nil, opts...)
				return r.Prev != nil, err
			}),
			"Delete": writes(ofPut, func(c *client.Client, opts ...option) (bool, error) {
				r, err := c.Delete(ctx, "k", opts...)
				return r.Prev != nil, err
			}),
			"DeleteRange": writes(ofPut+" IfRevision IfAbsent", func(c *client.Client, opts ...option) (bool, error) {
				r, err := c.DeleteRange(ctx, all, opts...)
				return len(r.Prevs) > 0, err
			}),
			"Revert": writes(ofPut+" Prev Via", func(c *client.Client, opts ...option) (bool, error) {
				return false, errorOf(c.Revert(ctx, "k", original, opts...))
			}),
			"OpPut":         inTxn("", func(opts ...option) client.Op { return client.OpPut("k", nil, opts...) }),
			"OpDelete":      inTxn(ofPut, func(opts ...option) client.Op { return client.OpDelete("k", opts...) }),
			"OpDeleteRange": inTxn(ofPut, func(opts ...option) client.Op { return client.OpDeleteRange(all, opts...) }),
		})
	})
}

func itemsOf[T any](results iter.Seq2[T, error]) (items []T) {
	for item, err := range results {
		items = append(items, must.Get(item, err))
	}
	return items
}

func TestEachReadOptionIsHonoredOrRefused(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		type option = client.ReadOption
		ctx := t.Context()
		for i, key := range []string{"a", "b", "a"} { // at the revisions 2 to 4
			must.Get(w.Other.Put(ctx, key, fmt.Append(nil, i)))
		}
		lease := must.Get(w.Other.Grant(ctx, time.Hour)).ID
		for l := (client.Lease{}); l.Remaining == l.TTL; time.Sleep(time.Millisecond) {
			l = must.Get(w.Other.LeaseInfo(ctx, lease))
		}
		const ofChanges = "After By WithGaps WithScopes "
		const ofOrder = "WithCount ModifiedBetween CreatedBetween Reverse Sorted Within "
		const ofList = ofChanges + ofOrder + "KeysOnly CountOnly "
		differences := func(d *client.Differences, err error) (any, error) {
			if err != nil {
				return nil, err
			}
			return itemsOf(d.All()), nil
		}
		now := time.Now()
		// No folder has lost a change, no key is outside the range, and the only member is the leader.
		moot := []string{"RangeHistory WithGaps", "RangeHistory WithScopes", "Differences Stale"}
		if w.Etcd { // which lacks these calls
			moot = append(moot, "RangeHistory After", "RangeHistory By", "RangeHistory Limit", "RangeHistory KeysOnly",
				"RangeHistory Stale", "RangeHistory At", "DifferencesOf CountOnly",
				"RevisionAt Stale", "RevisionAgo Stale", "RangeHistory AtRevision")
		}
		tryEachOption(w, "ReadOption", map[string]option{
			"Stale": client.Stale(), "AtRevision": client.AtRevision(2), "At": client.At("n9"),
			"Limit": client.Limit(1), "KeysOnly": client.KeysOnly(), "CountOnly": client.CountOnly(),
			"WithCount": client.WithCount(), "ModifiedBetween": client.ModifiedBetween(4, 0),
			"CreatedBetween": client.CreatedBetween(0, 2), "Reverse": client.Reverse(),
			"Sorted": client.Sorted(client.SortByModRevision), "Within": client.Within(client.Prefix("b")),
			"After": client.After(3), "By": client.By("ann"), "WithGaps": client.WithGaps(),
			"WithScopes": client.WithScopes(),
		}, map[string]optionCall[option]{
			"Get": {refuses: ofList + "Limit", do: func(
				_ *worldtest.World, c *client.Client, opts ...option,
			) (any, error) {
				r, err := c.Get(ctx, "a", opts...)
				return []any{r.KV, r.Freshness}, err
			}},
			"List": {refuses: ofChanges, do: func(_ *worldtest.World, c *client.Client, opts ...option) (any, error) {
				l, err := c.List(ctx, "", opts...)
				if err != nil {
					return nil, err
				}
				return []any{itemsOf(l.All()), l.Count, l.Freshness}, nil
			}},
			"OpList": {
				refuses: ofChanges + "Stale At Within",
				do: func(w *worldtest.World, c *client.Client, opts ...option) (any, error) {
					return nestedOp(w, c, client.OpList(client.Range{}, opts...))
				},
			},
			"RangeHistory": {
				refuses: ofOrder + "CountOnly",
				do: func(_ *worldtest.World, c *client.Client, opts ...option) (any, error) {
					h, err := c.RangeHistory(ctx, client.Range{}, opts...)
					if err != nil {
						return nil, err
					}
					return []any{itemsOf(h.All()), h.Freshness}, nil
				},
			},
			"RevisionAt": {
				refuses: ofList + "AtRevision Limit",
				do: func(_ *worldtest.World, c *client.Client, opts ...option) (any, error) {
					return c.RevisionAt(ctx, now, opts...)
				},
			},
			"RevisionAgo": {
				refuses: ofList + "AtRevision Limit",
				do: func(_ *worldtest.World, c *client.Client, opts ...option) (any, error) {
					return c.RevisionAgo(ctx, 0, opts...)
				},
			},
			"Differences": {
				refuses: ofOrder + "AtRevision After WithGaps WithScopes Limit KeysOnly CountOnly",
				do: func(_ *worldtest.World, c *client.Client, opts ...option) (any, error) {
					return differences(c.Differences(ctx, client.Range{}, 2, opts...))
				},
			},
			"DifferencesOf": {
				refuses: ofOrder + ofChanges + "Stale At AtRevision Limit KeysOnly",
				do: func(_ *worldtest.World, c *client.Client, opts ...option) (any, error) {
					return differences(c.DifferencesOf(ctx, 3, opts...))
				},
			},
			"History": {
				refuses: ofList + "AtRevision",
				do: func(_ *worldtest.World, c *client.Client, opts ...option) (any, error) {
					h, err := c.History(ctx, "a", opts...)
					if err != nil {
						return nil, err
					}
					return []any{itemsOf(h.All()), h.Freshness}, nil
				},
			},
			"TimeToLive": {
				refuses: ofList + "AtRevision Limit",
				do: func(_ *worldtest.World, c *client.Client, opts ...option) (any, error) {
					l, err := c.TimeToLive(ctx, lease, opts...)
					return l.Remaining == l.TTL, err
				},
			},
			"BackupState": {
				refuses: ofList + "Stale AtRevision Limit",
				do: func(_ *worldtest.World, c *client.Client, opts ...option) (any, error) {
					h, _, err := c.BackupState(ctx, opts...)
					return h.Revision, err
				},
			},
		}, moot...)
	})
}

// spiedStream shows the requests of a stream to a function.
type spiedStream struct {
	grpc.ClientStream
	see func(req any)
}

func (s spiedStream) SendMsg(req any) error {
	s.see(req)
	return s.ClientStream.SendMsg(req)
}

func TestEachWatchOptionIsHonoredOrRefused(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		type option = client.WatchOption
		var stale atomic.Bool // with a leader, only the request shows it
		c := w.Dial(client.WithDialOptions(grpc.WithStreamInterceptor(func(
			ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer,
			opts ...grpc.CallOption,
		) (grpc.ClientStream, error) {
			stream, err := open(ctx, d, cc, method, opts...)
			return spiedStream{stream, func(req any) {
				if watch, ok := req.(*kvv1.WatchRequest); ok {
					stale.Store(watch.GetConsistency() == kvv1.Consistency_CONSISTENCY_STALE)
				}
			}}, err
		})))
		var attempts atomic.Int32
		follow := func(watch *client.Watch, err error) (any, error) {
			if err != nil {
				return nil, err
			}
			must.Get(w.Other.Put(t.Context(), "k", []byte("v")))
			must.Get(w.Other.Delete(t.Context(), "k"))
			time.AfterFunc(time.Second, watch.Close)
			seen := []any{stale.Load()}
			for _, changes := range itemsOf(watch.All()) {
				if len(changes.Changes) == 0 {
					seen = append(seen, "progress")
				}
				for _, change := range changes.Changes {
					seen = append(seen, change.Deleted, change.KV.Value, change.Prev != nil)
				}
			}
			return append(seen, attempts.Swap(0) > 0), nil
		}
		tryEachOption(w, "WatchOption", map[string]option{
			"FromRevision": client.FromRevision(2), "WatchPrev": client.WatchPrev(),
			"WatchKeysOnly": client.WatchKeysOnly(), "WithoutPuts": client.WithoutPuts(),
			"WithoutDeletes": client.WithoutDeletes(), "Progress": client.Progress(300 * time.Millisecond),
			"WatchStale": client.WatchStale(), "WatchAt": client.WatchAt("n9"), "AvoidLag": client.AvoidLag(),
			"OnAttempt": client.OnAttempt(func(error) { attempts.Add(1) }),
		}, map[string]optionCall[option]{
			"Watch": {do: func(_ *worldtest.World, _ *client.Client, opts ...option) (any, error) {
				return follow(c.Watch(t.Context(), client.Range{}, opts...))
			}},
			"WatchKey": {do: func(_ *worldtest.World, _ *client.Client, opts ...option) (any, error) {
				return follow(c.WatchKey(t.Context(), "k", opts...))
			}},
		}, "Watch AvoidLag", "WatchKey AvoidLag") // no member lags here; see TestCopyIsCurrentOrSaysSo
	})
}

func TestEachSessionOptionIsHonoredOrRefused(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		type option = concurrency.SessionOption
		lease := must.Get(w.Other.Grant(t.Context(), time.Hour)).ID
		tryEachOption(w, "SessionOption", map[string]option{
			"WithExistingLease": concurrency.WithExistingLease(lease),
		}, map[string]optionCall[option]{
			"NewSession": {do: func(_ *worldtest.World, c *client.Client, opts ...option) (any, error) {
				s := must.Get(concurrency.NewSession(t.Context(), c, time.Hour, opts...))
				return s.Lease() == lease, s.Close(t.Context())
			}},
		})
	})
}

// flagWriter notes that something was written.
type flagWriter struct{ atomic.Bool }

func (f *flagWriter) Write(data []byte) (int, error) {
	f.Store(true)
	return len(data), nil
}

func TestEachClientOptionIsHonoredOrRefused(t *testing.T) {
	t.Parallel()
	worldtest.OnKVAPI(t, func(t *testing.T, w *worldtest.World) {
		type option = client.Option
		var logged flagWriter
		var unary, dialed atomic.Bool
		spy := client.WithDialOptions(testsched.DialOption(t), grpc.WithChainUnaryInterceptor(func(
			ctx context.Context, method string, req, resp any, cc *grpc.ClientConn, next grpc.UnaryInvoker,
			opts ...grpc.CallOption,
		) error {
			unary.CompareAndSwap(false, method == kvv1.KV_Put_FullMethodName)
			return next(ctx, method, req, resp, cc, opts...)
		}))
		asEtcd := client.WithDialOptions(grpc.WithPerRPCCredentials(worldtest.NoKVServices{}))
		dead := []string{deadAddress(t)}
		// connects makes a call at a member, at a member that pretends to be etcd, and at an address without one.
		connects := func(refuses string, call func([]string, []option, ...option) error) optionCall[option] {
			return optionCall[option]{refuses: refuses, do: func(
				w *worldtest.World, _ *client.Client, opts ...option,
			) (any, error) {
				logged.Store(false)
				unary.Store(false)
				dialed.Store(false)
				atMember := call(w.Addresses(), []option{spy}, opts...)
				wasUnary := unary.Load()
				atEtcd := call(w.Addresses(), []option{spy, asEtcd}, opts...)
				began := time.Now()
				_ = call(dead, []option{spy}, opts...)
				waited := time.Since(began).Round(5 * time.Second)
				seen := []any{atMember == nil, atEtcd == nil, waited, wasUnary, dialed.Load(), logged.Load()}
				if errors.Is(atMember, client.ErrInvalid) {
					return seen, atMember
				}
				return seen, nil
			}}
		}
		put := func(c *client.Client, err error) error {
			if err != nil {
				return err
			}
			defer c.Close()
			return errorOf(c.Put(t.Context(), "k", nil))
		}
		secret := pki.Token{Kind: pki.User, CA: strings.Repeat("0", 32), Secret: strings.Repeat("A", 26)}.Text()
		tryEachOption(w, "Option", map[string]option{
			"WithTimeout":        client.WithTimeout(time.Second),
			"WithConnectTimeout": client.WithConnectTimeout(time.Second),
			"WithUnaryCalls":     client.WithUnaryCalls(), "WithEtcd": client.WithEtcd("", ""),
			"WithTLS":         client.WithTLS(new(tls.Config)),
			"WithReconnect":   client.WithReconnect(func(client.Replacement) bool { return true }),
			"WithCredentials": client.WithCredentials(filepath.Join(t.TempDir(), "missing.pem")),
			"WithLogger": client.WithLogger(slog.New(
				slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelDebug}))),
			"WithDialOptions": client.WithDialOptions(grpc.WithChainUnaryInterceptor(func(
				ctx context.Context, method string, req, resp any, cc *grpc.ClientConn, next grpc.UnaryInvoker,
				opts ...grpc.CallOption,
			) error {
				dialed.Store(true)
				return next(ctx, method, req, resp, cc, opts...)
			})),
		}, map[string]optionCall[option]{
			"Dial": connects("WithCredentials", func(addresses []string, base []option, opts ...option) error {
				return put(client.Dial(addresses, append(base, opts...)...))
			}),
			"Clone": connects("WithCredentials", func(addresses []string, base []option, opts ...option) error {
				original := must.Get(client.Dial(addresses, base...))
				defer original.Close()
				return put(original.Clone(opts...), nil)
			}),
			"Login": connects("WithCredentials WithTLS", func(addresses []string, base []option, opts ...option) error {
				return errorOf(client.Login(t.Context(), addresses, secret, append(base, opts...)...))
			}),
		}, "Login WithUnaryCalls", "Login WithEtcd", // a login is a unary call, and only a kv cluster has tokens
			// No cluster is replaced here; concurrency/reconnect_test.go does that.
			"Dial WithReconnect", "Clone WithReconnect", "Login WithReconnect")
	})
}

func TestSenselessOptionsAndFieldsAreRefused(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		ctx, c, keys := t.Context(), w.Dial(), new(client.Prefix("k"))
		before := must.Get(c.Put(ctx, "k", []byte("10"), client.WithLease(0), client.Via(""))).Revision
		put := func(opts ...client.WriteOption) error { return errorOf(c.Put(ctx, "k", nil, opts...)) }
		list := func(opts ...client.ReadOption) error { return closed(c.List(ctx, "", opts...)) }
		op := func(op client.Op) error { return errorOf(nestedOp(w, c, op)) }
		condition := func(condition client.Compare) error {
			condition.Key, condition.Relation = "k", client.GreaterOrEqual
			return op(client.OpTxn(client.Txn{If: []client.Compare{condition}}))
		}
		dial := func(opts ...client.Option) error { return errorOf(client.Dial(w.Addresses(), opts...)) }
		for name, err := range map[string]error{
			"no time to live":       put(client.WithTTL(0)),
			"the same in a Txn":     op(client.OpPut("k", nil, client.WithTTL(0))),
			"a lease and a TTL":     put(client.WithLease(7), client.WithTTL(time.Hour)),
			"two conditions":        put(client.IfAbsent(), client.IfRevision(before)),
			"two revisions":         put(client.IfRevision(1), client.IfRevision(before)),
			"a lease, and then not": put(client.WithLease(7), client.WithLease(0)),
			"a negative limit":      list(client.Limit(-1)),
			"an unknown order":      list(client.Sorted(255)),
			"two ranges":            list(client.Within(*keys), client.Within(client.Range{})),
			"a filtered count":      list(client.CountOnly(), client.ModifiedBetween(9, 0)),
			"a limited count":       op(client.OpList(*keys, client.CountOnly(), client.Limit(1))),
			"a list of a key":       op(client.Op{Kind: client.KindList, Key: "k"}),
			"a get of a range":      op(client.Op{Kind: client.KindGet, Key: "k", Range: keys}),
			"a get with options":    op(client.Op{Kind: client.KindGet, Key: "k", Options: []client.ReadOption{nil}}),
			"a delayed deletion":    op(client.Op{Kind: client.KindDelete, Key: "k", TTL: time.Hour}),
			"a key and a range":     op(client.Op{Kind: client.KindDelete, Key: "x", Range: keys}),
			"a value and a number":  condition(client.Compare{Field: client.FieldValue, Number: 50}),
			"a version and a value": condition(client.Compare{Field: client.FieldVersion, Value: []byte("5")}),
			"a condition on both":   condition(client.Compare{Field: client.FieldVersion, Range: keys}),
			"a negative timeout":    dial(client.WithTimeout(-time.Second)),
			"a token from the past": errorOf(c.CreateToken(ctx, client.TokenRequest{TTL: -1})),
			"a branch that does not run": op(client.OpTxn(client.Txn{
				Else: []client.Op{client.OpDelete("k", client.IfRevision(999))},
			})),
		} {
			if !errors.Is(err, client.ErrInvalid) || client.OutcomeOf(err) != client.NotDone {
				t.Errorf("%s: %v", name, err)
			}
		}
		none := []client.ReadOption{client.Limit(0), client.AtRevision(0), client.At("")}
		if after := must.Get(c.Get(ctx, "k", none...)).Revision; after != before {
			t.Errorf("the revision has changed from %d to %d", before, after)
		}
	})
}

func TestAllCallsOfAnInvalidCloneFail(t *testing.T) {
	t.Parallel()
	worldtest.OnKVAPI(t, func(t *testing.T, w *worldtest.World) {
		invalid := w.Dial().Clone(client.WithCredentials(filepath.Join(t.TempDir(), "missing.pem")))
		defer invalid.Close()
		clone := invalid.Clone()
		defer clone.Close()
		// These report no error of a request.
		silent := []string{"Client.IsEtcd", "Client.Resolve", "Client.Changed", "Client.Renew"}
		for name, call := range everyCall() {
			if !strings.HasPrefix(name, "Client.") || slices.Contains(silent, name) {
				continue
			}
			err := call.do(t.Context(), &program{Client: clone, name: "k", lease: 1})
			if !errors.Is(err, client.ErrInvalid) {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}
