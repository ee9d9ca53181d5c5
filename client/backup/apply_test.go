package backup_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kv/client"
	"kv/client/backup"
	"kv/node/nodetest/testsched"
	"kv/proto/kverr"
)

// After a restore the store has the keys of the backup, except for those attached to leases. Only the
// differences were written.
func TestRestoreAgainstModel(t *testing.T) {
	t.Parallel()
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	for range testsched.Size(t, 40, 200) {
		m, keys := newMemory(), client.Range{}
		if random.IntN(2) == 0 {
			keys = client.Prefix("k1")
		}
		scribble(m, random)
		then := m.values()
		leased := leasedKeys(m)
		file := written(t, m, keys)
		scribble(m, random)
		want, put, deleted := wantedAfter(m, then, leased, keys)
		m.mostParts = 1 + random.IntN(128) + 2
		r := restored(t, m, file)
		if !maps.Equal(m.values(), want) || r.Put != put || r.Delete != deleted || r.Changed != 0 || r.Revision != m.revision() {
			t.Fatalf("%+v, %d put, %d deleted\n%v\ninstead of\n%v", r, put, deleted, m.values(), want)
		}
		if r := restored(t, m, file); r.Done() != 0 {
			t.Fatalf("a second restore has changes: %+v", r)
		}
	}
}

func scribble(m *memory, random *rand.Rand) {
	for range random.IntN(300) {
		k := fmt.Sprint("k", random.IntN(300))
		switch random.IntN(4) {
		case 0:
			m.remove(k)
		case 1:
			m.set(k, "leased", 1)
		default:
			m.set(k, fmt.Sprint(random.IntN(3)), 0)
		}
	}
}

func leasedKeys(m *memory) map[string]bool {
	leased := map[string]bool{}
	for k, kv := range m.now() {
		leased[k] = kv.Lease != 0
	}
	return leased
}

// wantedAfter returns the keys that a store should have after a restore.
func wantedAfter(m *memory, then map[string]string, wasLeased map[string]bool, keys client.Range) (want map[string]string, put, deleted uint64) {
	want = m.values()
	isLeased := leasedKeys(m)
	for i := range 300 {
		k := fmt.Sprint("k", i)
		if !keys.Contains(k) {
			continue
		}
		now, there := want[k]
		v, was := then[k]
		switch was = was && !wasLeased[k]; {
		case was && (!there || now != v || isLeased[k]):
			want[k] = v
			put++
		case !was && there && !isLeased[k]:
			delete(want, k)
			deleted++
		}
	}
	return want, put, deleted
}

// A restore that fits into one transaction is one.
func TestSmallRestoreIsOneRevision(t *testing.T) {
	t.Parallel()
	m := newMemory()
	for i := range 64 {
		m.set(fmt.Sprintf("k%02d", i), "v", 0)
	}
	file := written(t, m, client.Range{})
	m = newMemory()
	m.set("more", "v", 0)
	p := plan(t, m, file)
	if p.Put != 64 || p.Delete != 1 || p.Changes() != 65 || p.Present.Revision != 1 || p.Backup.Count != 64 {
		t.Errorf("%+v", p)
	}
	m.remove("more")
	if r := restored(t, m, file); m.txns != 1 || r.Revision != 3 || m.revision() != 3 {
		t.Errorf("%d transactions, %+v", m.txns, r)
	}
	m.set("large", strings.Repeat("x", 2100<<10), 0)
	m.set("larger", strings.Repeat("x", 2100<<10), 0)
	large := newMemory()
	if restored(t, large, written(t, m, client.Range{})); large.txns != 3 {
		t.Errorf("%d transactions of 4.1 MiB", large.txns)
	}
}

func plan(t *testing.T, st backup.Store, file []byte) *backup.Plan {
	t.Helper()
	p, err := backup.NewPlan(t.Context(), st, strings.NewReader(string(file)), func(uint64) {})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	})
	return p
}

// A restore keeps changes that other clients have made since the plan, and reports their keys.
func TestRestoreKeepsConcurrentWrites(t *testing.T) {
	t.Parallel()
	m := newMemory()
	for i := range 200 {
		m.set(fmt.Sprintf("k%03d", i), "backup", 0)
	}
	file := written(t, m, client.Range{})
	for i := range 200 {
		m.set(fmt.Sprintf("k%03d", i), "later", 0)
	}
	m.set("new", "later", 0)
	p := plan(t, m, file)
	m.set("k000", "other", 0)
	m.remove("k070")
	m.set("k071", "lease", 3)
	m.set("k072", "backup", 0) // same value as in the backup
	m.set("new", "other", 0)
	r, err := p.Apply(t.Context(), m, nil)
	if !errors.Is(err, backup.ErrIncomplete) || r.Put != 197 || r.Delete != 0 || r.Changed != 4 || r.Unknown != 0 {
		t.Errorf("%+v, %v", r, err)
	}
	slices.Sort(r.Named)
	if got := fmt.Sprint(r.Named); got != "[k000 k070 k071 new]" {
		t.Errorf("named are %s", got)
	}
	want := map[string]string{"k000": "other", "k071": "lease", "new": "other"}
	for i := range 200 {
		if k := fmt.Sprintf("k%03d", i); want[k] == "" && k != "k070" {
			want[k] = "backup"
		}
	}
	if got := m.values(); !maps.Equal(got, want) {
		t.Errorf("%v", got)
	}
}

// many returns a store with so many keys, all of one revision.
func many(keys int) *memory {
	var t client.Txn
	for i := range keys {
		t.Then = append(t.Then, client.OpPut(fmt.Sprintf("k%05d", i), []byte("v")))
	}
	m := newMemory()
	must(m.Txn(context.Background(), t))
	return m
}

// An interrupted restore reports its progress, and another one completes it.
func TestInterruptedRestore(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, c := range []struct {
		err     error
		unknown bool
	}{{kverr.ErrNoQuorum, false}, {kverr.ErrTimeout, true}, {context.Canceled, true}} {
		m := many(20_000)
		want, file := m.values(), written(t, m, client.Range{})
		m = newMemory()
		m.before = func(n int) error {
			if n == 5 {
				return c.err
			}
			return nil
		}
		r, err := restore(t, m, file)
		isPartly := r.Done() > 0 && r.Done() < 20_000 && int(r.Put) == len(m.values())
		if !errors.Is(err, c.err) || !isPartly || (r.Unknown == 1000) != c.unknown {
			t.Errorf("%+v, %v", r, err)
		}
		m.before = nil
		if again := restored(t, m, file); again.Put+r.Put != 20_000 || !maps.Equal(m.values(), want) {
			t.Errorf("%+v after %+v", again, r)
		}
	}
}

// If several transactions fail, the restore returns an error with an unknown outcome, if there is one.
// It counts the keys of all such transactions.
func TestUnknownOutcomeWins(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newMemory()
		for i := range 3 { // each has a transaction of its own
			m.set(fmt.Sprint("k", i), strings.Repeat("v", 1500<<10), 0)
		}
		file := written(t, m, client.Range{})
		m = newMemory()
		m.before = func(n int) error {
			time.Sleep(time.Duration(n) * time.Second) // all three have started before the first one fails
			if n == 1 {
				return kverr.ErrNoQuorum
			}
			return kverr.ErrTimeout
		}
		r, err := restore(t, m, file)
		if r.Unknown != 2 || client.OutcomeOf(err) != client.Unknown || !errors.Is(err, client.ErrTimeout) {
			t.Errorf("%+v, %v", r, err)
		}
	})
}

// A change that is larger than the limit of a transaction is a transaction of its own.
func TestLargeChangeIsOneRevision(t *testing.T) {
	t.Parallel()
	m := newMemory()
	m.set("large", strings.Repeat("x", 2<<20), 0)
	if p := plan(t, newMemory(), written(t, m, client.Range{})); !p.Atomic() {
		t.Error("one change is not atomic")
	}
}

func TestRestoreCanceledBetweenTransactions(t *testing.T) {
	t.Parallel()
	p := plan(t, newMemory(), written(t, many(20_000), client.Range{}))
	ctx, cancel := context.WithCancel(t.Context())
	empty := newMemory()
	r, err := p.Apply(ctx, empty, func(backup.Result) { cancel() })
	if !errors.Is(err, client.ErrCanceled) || client.OutcomeOf(err) != client.NotDone || r.Unknown != 0 ||
		int(r.Put) != len(empty.values()) || r.Put == 20_000 {
		t.Errorf("%+v, %v", r, err)
	}
}

// withLeader is a cluster that reports a leader, so that failed calls are repeated.
type withLeader struct{ *memory }

func (withLeader) Leader(context.Context) (client.Leader, error) {
	return client.Leader{Name: "n1"}, nil
}

func (withLeader) Status(context.Context, string) (client.Status, error) { return client.Status{}, nil }

func (m withLeader) AdvanceRevision(context.Context, uint64) (client.Header, error) {
	return m.header(), nil
}

// The answer to the first attempt of a transaction is lost, and all later attempts are refused.
func TestOutcomeStaysUnknownAfterARefusedRepetition(t *testing.T) {
	t.Parallel()
	for _, refusal := range []error{kverr.ErrNoLeader, kverr.ErrPermissionDenied, kverr.ErrTooManyOps} {
		m := newMemory()
		m.set("a", "v", 0)
		m.set("b", "v", 0)
		file := written(t, m, client.Range{})
		m = newMemory()
		m.before = func(n int) error {
			switch n {
			case 1, 2: // these only try the limits of the cluster
				return nil
			case 3:
				return kverr.ErrTimeout
			}
			return refusal
		}
		r, err := restore(t, withLeader{m}, file)
		if !errors.Is(err, refusal) || client.OutcomeOf(err) != client.Unknown || r.Unknown != 2 {
			t.Errorf("two keys may have been written, but the restore reports %d as unknown: %v", r.Unknown, err)
		}
	}
}

// Another client writes the value of the backup, but with a lease. So the key will vanish.
func TestKeyWithALeaseDoesNotCountAsRestored(t *testing.T) {
	t.Parallel()
	m := newMemory()
	m.set("k", "backup", 0)
	file := written(t, m, client.Range{})
	m.remove("k")
	p := plan(t, m, file)
	m.set("k", "backup", 3)
	if r, err := p.Apply(t.Context(), m, nil); !errors.Is(err, backup.ErrIncomplete) || r.Put != 0 || r.Changed != 1 {
		t.Errorf("the key must be reported as changed by another client: %+v, %v", r, err)
	}
}

// The member stalls, so the answer to a transaction is lost. The repetition then learns that it has too many changes.
func TestTransactionIsSplitAfterAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	source := many(100)
	m := newMemory()
	m.mostParts = 10
	m.before = func(n int) error {
		if n == 3 { // the first two only try the limits of the cluster
			return kverr.ErrTimeout
		}
		return nil
	}
	r, err := restore(t, withLeader{m}, written(t, source, client.Range{}))
	if err != nil || r.Put != 100 || r.Unknown != 0 || !maps.Equal(m.values(), source.values()) {
		t.Errorf("%+v, %v", r, err)
	}
}
