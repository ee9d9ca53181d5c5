package backup_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kv/client"
	"kv/client/backup"
	"kv/client/etcdtest"
	"kv/node"
	"kv/node/nodetest/testsched"
)

// meddler is a Store whose transactions pass through a function, if they write.
type meddler struct {
	backup.Store
	writes atomic.Int64
	around func(n int, execute func() error) error // n counts from 1
}

func (m *meddler) Txn(ctx context.Context, t client.Txn) (r client.TxnResult, err error) {
	if len(t.If) == 0 {
		return m.Store.Txn(ctx, t)
	}
	err = m.around(int(m.writes.Add(1)), func() (err error) {
		r, err = m.Store.Txn(ctx, t)
		return err
	})
	return r, err
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func errOf[T any](_ T, err error) error { return err }

var moveAToB = backup.Transfer{From: "a/", To: "b/", Prefix: true, Move: true}

// transfer plans a transfer, calls meanwhile unless it is nil, and applies the plan.
func transfer(t *testing.T, st backup.Store, what backup.Transfer, meanwhile func()) (*backup.Plan, backup.Result, error) {
	t.Helper()
	p, err := backup.NewTransferPlan(t.Context(), st, what, nil)
	check(t, err)
	defer p.Close()
	if meanwhile != nil {
		meanwhile()
	}
	r, err := p.Apply(t.Context(), st, nil)
	return p, r, err
}

// reset leaves only n keys in a/.
func reset(t *testing.T, c *client.Client, n int) {
	check(t, errOf(c.DeleteRange(t.Context(), client.Range{})))
	fill(t, c, "a/", n, "old")
}

var transferTests = []func(*testing.T, *client.Client){testAtomicity, testOneWriteMeanwhile, testInterruptions, testWriters}

func TestTransfer(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		_, c := cluster(t)
		for _, test := range transferTests {
			test(t, c)
		}
	})
}

// This is the part of TestTransfer that is quick enough for every run, on one node.
func TestMoveLosesNoWrite(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		p := startPeers(t, 1, "", func(c *node.Config) { c.Limits.MaxTxnOps = 128 }) // so that 100 keys are not atomic
		check(t, p.init(nil))
		c := p.dial()
		testOneWriteMeanwhile(t, c)
		testInterruptions(t, c)
	})
}

// A move deletes a source that is equal to its target.
func TestNoKeyIsMovedOntoItself(t *testing.T) {
	t.Parallel()
	for _, move := range []backup.Transfer{
		{From: "a", To: "a", Move: true},
		{From: "a/", To: "a/b/", Prefix: true, Move: true},
		{From: "a/b/", To: "a/", Prefix: true, Move: true},
	} {
		if _, err := backup.NewTransferPlan(t.Context(), newMemory(), move, nil); !errors.Is(err, client.ErrInvalid) {
			t.Errorf("%+v could delete its own target, but is planned with the error %v", move, err)
		}
	}
}

// A target gets the lease of its source, even if it has the value already. A key whose lease ends is not transferred.
func TestTransferKeepsLeases(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		p := startPeers(t, 1, "", untuned)
		check(t, p.init(nil))
		ctx, c := t.Context(), p.dial()
		for _, move := range []bool{false, true} {
			reset(t, c, 0)
			lease, ending := must(c.Grant(ctx, time.Hour)).ID, must(c.Grant(ctx, time.Hour)).ID
			for key, id := range map[string]client.LeaseID{"a/1": lease, "a/2": lease, "b/2": 0, "a/3": ending} {
				must(c.Put(ctx, key, []byte("v"), client.WithLease(id)))
			}
			what := backup.Transfer{From: "a/", To: "b/", Prefix: true, Move: move}
			_, _, err := transfer(t, backup.Of(c), what, func() { must(c.Revoke(ctx, ending)) })
			got := make(map[string]client.LeaseID)
			for kv, err := range must(c.List(ctx, "b/")).All() {
				got[kv.Key] = must(kv, err).Lease
			}
			if want := (map[string]client.LeaseID{"b/1": lease, "b/2": lease}); err != nil || !maps.Equal(got, want) {
				t.Errorf("%+v: the targets have the leases %v, want %v: %v", what, got, want, err)
			}
		}
	})
}

func TestTransferOnEtcd(t *testing.T) {
	t.Parallel()
	c, err := client.Dial(etcdtest.Start(t, 1, nil).Addresses, client.WithEtcd("", ""), client.WithTimeout(time.Minute))
	check(t, err)
	defer c.Close()
	for _, test := range transferTests {
		test(t, c)
	}
}

// A transfer makes one revision just if the plan says so, before and after it.
func testAtomicity(t *testing.T, c *client.Client) {
	isKV := !c.IsEtcd(t.Context())
	for _, test := range []struct {
		move        bool
		keys, bytes int
		atomic      bool
	}{
		{false, 128, 1, true}, {false, 129, 1, isKV}, {true, 64, 1, true}, {true, 65, 1, isKV},
		{true, 2, 600 << 10, true}, {true, 3, 600 << 10, isKV}, {true, 7, 600 << 10, false},
	} {
		reset(t, c, 0)
		for i := range test.keys {
			check(t, errOf(c.Put(t.Context(), fmt.Sprint("a/", i), make([]byte, test.bytes))))
		}
		p, r, err := transfer(t, backup.Of(c), backup.Transfer{From: "a/", To: "b/", Prefix: true, Move: test.move}, nil)
		if err != nil || p.Atomic() != test.atomic || test.atomic != (r.Revision == p.Present.Revision+1) || len(valuesOf(t, c, "b/")) != test.keys {
			t.Errorf("%+v: atomic %t, %+v, %v", test, p.Atomic(), r, err)
		}
	}
}

// Each kind of write between the plan and a move survives it. An atomic move is complete, or changes nothing.
func testOneWriteMeanwhile(t *testing.T, c *client.Client) {
	ctx := t.Context()
	const source, target = "a/00001", "b/00001"
	var lease client.GrantResult
	put := func(key, value string) func() error {
		return func() error { return errOf(c.Put(ctx, key, []byte(value))) }
	}
	for name, test := range map[string]struct {
		before, write func() error
		want          map[string]string // "" for no key
		left          bool              // in the source
	}{
		"source changed": {nil, put(source, "new"), map[string]string{source: "", target: "new"}, false},
		"source deleted": {nil, func() error { return errOf(c.Delete(ctx, source)) }, map[string]string{source: "", target: ""}, false},
		"source created": {nil, put("a/new", "new"), map[string]string{"a/new": "new", "b/new": ""}, true},
		"target created": {nil, put(target, "new"), map[string]string{source: "old", target: "new"}, true},
		"target equal":   {nil, put(target, "old"), map[string]string{source: "", target: "old"}, false},
		"target changed": {put(target, "other"), put(target, "new"), map[string]string{source: "old", target: "new"}, true},
		"equal target deleted": {put(target, "old"), func() error { return errOf(c.Delete(ctx, target)) },
			map[string]string{source: "old", target: ""}, true},
		"source of an equal target changed": {put(target, "old"), put(source, "new"), map[string]string{source: "new", target: "old"}, true},
		"lease ended": {
			func() (err error) {
				lease, err = c.Grant(ctx, time.Hour)
				return errors.Join(err, errOf(c.Put(ctx, source, []byte("old"), client.WithLease(lease.ID))))
			},
			func() error { return errOf(c.Revoke(ctx, lease.ID)) }, map[string]string{source: "", target: ""}, false},
	} {
		for _, keys := range []int{3, 100} {
			reset(t, c, keys)
			if test.before != nil {
				check(t, test.before())
			}
			var before map[string]string
			p, r, err := transfer(t, backup.Of(c), moveAToB, func() {
				check(t, test.write())
				before = valuesOf(t, c, "")
			})
			after, left := valuesOf(t, c, ""), len(valuesOf(t, c, "a/"))
			for key, want := range test.want {
				if after[key] != want {
					t.Errorf("%s, %d keys: %s is %q, not %q", name, keys, key, after[key], want)
				}
			}
			if p.Atomic() && test.left {
				if !errors.Is(err, client.ErrConflict) || client.OutcomeOf(err) != client.NotDone || !maps.Equal(before, after) {
					t.Errorf("%s: %v, and the keys are %v", name, err, after)
				}
			} else if test.left != errors.Is(err, backup.ErrIncomplete) || (err != nil && !test.left) ||
				left > 1 || test.left != (left == 1) || r.Changed != uint64(left) {
				t.Errorf("%s, %d keys: %d left, %+v, %v", name, keys, left, r, err)
			}
		}
	}
}

// A move is interrupted before and after each of its transactions. Each key is then in one place, the result does not
// claim more or less than was done, and a repetition does the rest.
func testInterruptions(t *testing.T, c *client.Client) {
	for _, keys := range []int{3, 150} {
		for step, interrupted := 0, true; interrupted; step++ {
			reset(t, c, keys)
			st := &meddler{Store: backup.Of(c), around: func(n int, execute func() error) error {
				switch step {
				case 2*n - 2:
					return client.ErrNoLeader
				case 2*n - 1:
					_ = execute() // the answer is lost
					return client.ErrLostConnection
				}
				return execute()
			}}
			_, r, err := transfer(t, st, moveAToB, nil)
			interrupted = step < 2*int(st.writes.Load())
			moved := valuesOf(t, c, "b/")
			for key := range valuesOf(t, c, "a/") {
				if _, twice := moved["b"+key[1:]]; twice {
					t.Fatalf("step %d: %s is in both places", step, key)
				}
			}
			if n := uint64(len(moved)); n < r.Put || n > r.Put+r.Unknown || err == nil && len(moved) != keys {
				t.Errorf("step %d: %d of %d keys were moved: %+v, %v", step, n, keys, r, err)
			}
			_, _, err = transfer(t, backup.Of(c), moveAToB, nil)
			if all := valuesOf(t, c, ""); err != nil || len(all) != keys || len(valuesOf(t, c, "b/")) != keys {
				t.Errorf("step %d: %d keys after a repetition: %v", step, len(all), err)
			}
		}
	}
}

// While a move runs, other clients put and create keys on both sides. The last value of each source key is at the end in
// the source or the target, and that of each target key in the target.
func testWriters(t *testing.T, c *client.Client) {
	reset(t, c, 300)
	p, err := backup.NewTransferPlan(t.Context(), backup.Of(c), moveAToB, nil)
	check(t, err)
	defer p.Close()
	var writers sync.WaitGroup
	var written sync.Map
	for w, prefix := range []string{"a/", "a/", "a/", "b/"} {
		writers.Go(func() {
			for i := range 60 {
				key, value := fmt.Sprintf("%s%05d", prefix, (i*37%25)*16+w), fmt.Sprint(prefix, w, i)
				if _, err := c.Put(t.Context(), key, []byte(value)); err != nil {
					t.Error(err)
				}
				written.Store(key, value)
			}
		})
	}
	_, err = p.Apply(t.Context(), backup.Of(c), nil)
	writers.Wait()
	if !errors.Is(err, backup.ErrIncomplete) && !errors.Is(err, client.ErrConflict) {
		check(t, err)
	}
	after := valuesOf(t, c, "")
	for key, value := range written.Range {
		got, there := after[key.(string)]
		if !there {
			got = after[strings.Replace(key.(string), "a/", "b/", 1)]
		}
		if got != value {
			t.Errorf("%s was set to %s, but is %q", key, value, got)
		}
	}
}

// A cluster with low limits gets smaller transactions, and the plan admits that they were several.
func TestTransferWithinLimits(t *testing.T) {
	t.Parallel()
	m := newMemory()
	for i := range 20 {
		m.set(fmt.Sprint("a/", i), "v", 0)
	}
	m.mostParts = 9
	p, r, err := transfer(t, m, moveAToB, nil)
	if err != nil || p.Atomic() || r.Put != 20 || r.Changed != 0 || len(m.values()) != 20 {
		t.Errorf("atomic %t, %+v, %v", p.Atomic(), r, err)
	}
}

// A source that changes before each attempt does not keep a move busy for ever.
func TestTransferOfBusyKey(t *testing.T) {
	t.Parallel()
	m := newMemory()
	m.set("a", "0", 0)
	st := &meddler{Store: m, around: func(n int, execute func() error) error {
		m.set("a", fmt.Sprint(n), 0)
		return execute()
	}}
	if _, _, err := transfer(t, st, backup.Transfer{From: "a", To: "b", Move: true}, nil); !errors.Is(err, client.ErrConflict) || len(m.values()) != 1 {
		t.Errorf("%v: %v", err, m.values())
	}
}
