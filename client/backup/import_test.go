package backup_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"kv/client"
	"kv/client/backup"
)

// shuffled returns the keys of a store as records in a random order.
func shuffled(m *memory) []backup.Record {
	var records []backup.Record
	all := sorted(m.now(), client.Range{})
	for line, i := range rand.New(rand.NewPCG(1, 2)).Perm(len(all)) {
		records = append(records, backup.Record{Key: all[i].Key, Value: all[i].Value, Line: line + 1})
	}
	return records
}

func importPlan(t *testing.T, st backup.Store, records []backup.Record) *backup.Plan {
	t.Helper()
	p, err := backup.NewImportPlan(t.Context(), st, each(records, nil), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}

// An import adds and changes keys, and leaves all others. The larger one is sorted in several runs.
func TestImport(t *testing.T) {
	t.Parallel()
	for _, n := range []uint64{300, 2000} {
		value := strings.Repeat("v", 10_000)
		from, to := filled("k", int(n), value), filled("k", 10, "old")
		to.set("k00010", value, 0)
		to.set("k00011", value, 1) // loses its lease
		to.set("k00011/other", "stays", 0)
		to.set("k00011/lock", "stays", 1)
		to.set(fmt.Sprintf("k%05d", n-1), "the last key of the import", 0)
		want := to.values()
		maps.Copy(want, from.values())
		p := importPlan(t, to, shuffled(from))
		if p.Added != n-13 || p.Put != n-1 || p.Same != 1 || p.Detached != 1 || p.Delete != 0 ||
			p.Backup.Count != n || p.Present.Revision != to.revision() {
			t.Errorf("%d keys: %d added, %d put, %d same, %d leased, %d deleted", n, p.Added, p.Put, p.Same, p.Leased, p.Delete)
		}
		if _, err := p.Apply(t.Context(), to, nil); err != nil || !maps.Equal(to.values(), want) {
			t.Errorf("%d keys: the keys differ; %v", n, err)
		}
		twice := append(shuffled(from), backup.Record{Key: shuffled(from)[0].Key, Line: 9999})
		if _, err := backup.NewImportPlan(t.Context(), to, each(twice, nil), nil); err == nil ||
			err.Error() != fmt.Sprintf("line 9999: duplicate key %q, which is also in line 1", twice[0].Key) {
			t.Errorf("%d keys: %v", n, err)
		}
	}
}

// A key that cannot be read does not pass for one that is absent. One key is read by a scan, and two by a transaction.
func TestImportFailsIfItCannotReadTheKeys(t *testing.T) {
	t.Parallel()
	st := mute{newMemory()}
	st.before = func(int) error { return client.ErrShutdown }
	for _, keys := range []int{1, 2} {
		_, err := backup.NewImportPlan(t.Context(), st, each(shuffled(filled("k", keys, "v")), nil), nil)
		if !errors.Is(err, client.ErrShutdown) {
			t.Errorf("%d keys: %v", keys, err)
		}
	}
}

func TestCanceledImportIsNotDone(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := backup.NewImportPlan(ctx, newMemory(), each(shuffled(filled("k", 1, "v")), nil), nil)
	if !errors.Is(err, client.ErrCanceled) || client.OutcomeOf(err) != client.NotDone {
		t.Error(err)
	}
}

// An import that fits into a transaction of a real cluster happens as a whole or not at all.
func TestImportIsAtomic(t *testing.T) {
	t.Parallel()
	c := lone(t, nil)
	records := shuffled(filled("k", 128, strings.Repeat("v", 32<<10-32-2*6)))
	p := importPlan(t, backup.Of(c), records)
	other, err := c.Put(t.Context(), "k00100", []byte("other"))
	if err != nil {
		t.Fatal(err)
	}
	if r, err := p.Apply(t.Context(), backup.Of(c), nil); !errors.Is(err, client.ErrConflict) || r.Done() != 0 || len(valuesOf(t, c, "")) != 1 {
		t.Errorf("%+v, %v", r, err)
	}
	p = importPlan(t, backup.Of(c), records)
	if r, err := p.Apply(t.Context(), backup.Of(c), nil); err != nil || !p.Atomic() || r.Put != 128 || r.Revision != other.Revision+1 {
		t.Errorf("%+v, %v", r, err)
	}
	if p = importPlan(t, backup.Of(c), records); p.Same != 128 { // they do not fit into one answer
		t.Errorf("%d keys are the same", p.Same)
	}
	if p = importPlan(t, backup.Of(c), nil); p.Changes() != 0 || p.Present.Revision != other.Revision+1 {
		t.Errorf("no keys: %+v", p)
	}
}
