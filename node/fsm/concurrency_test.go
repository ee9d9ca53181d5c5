package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"

	kvv1 "kv/proto/kv/v1"
)

const (
	bankAccounts = 30
	bankEach     = 100
)

// bank is a machine with accounts of the same sum.
func bank(t *testing.T) *Machine {
	t.Helper()
	m := New(Options{})
	open := &kvv1.TxnRequest{}
	for i := range bankAccounts {
		open.Success = append(open.Success, putOp(account(i), strconv.Itoa(bankEach)))
	}
	results(t, m, join(encoded(t, setQuota(0)), encoded(t, grantCommand(1000)), encoded(t, txnCommand(open))))
	return m
}

func account(i int) string { return fmt.Sprintf("%03d", i%bankAccounts) }

// move returns the i-th transfer between two accounts, which makes one revision. The entry has the
// request twice, as after a retry.
func move(t *testing.T, m *Machine, i int) []byte {
	t.Helper()
	from, to := account(i), account(i*7+1)
	if from == to {
		return nil
	}
	c := txnCommand(&kvv1.TxnRequest{Success: []*kvv1.RequestOp{
		getOp(from), putOp(from, balance(t, m, from, -1)), putOp(to, balance(t, m, to, +1)),
	}})
	c.GetTxn().GetSuccess()[1].GetPut().Lease = uint64(i % 2) // on and off a lease
	identified(c, &kvv1.RequestID{Session: 1 + uint64(i%3), Sequence: 1 + uint64(i), Acknowledged: uint64(max(i-20, 0))})
	return join(encoded(t, c), encoded(t, c))
}

// checkBank reads a view in every possible way.
func checkBank(t *testing.T, v *Snapshot, random *rand.Rand) {
	t.Helper()
	first := max(v.Oldest(), 2) // the accounts were opened at revision 2
	revision := first + random.Uint64N(v.Revision()-first+1)
	keys, err := v.Keys(revision)
	if err != nil {
		t.Errorf("keys at %d of %d..%d: %v", revision, v.Oldest(), v.Revision(), err)
		return
	}
	sum := 0
	keys.Scan(Range{}, random.IntN(2) == 0, func(it *Item) bool {
		n, _ := strconv.Atoi(string(it.Value))
		sum += n
		return true
	})
	if sum != bankAccounts*bankEach {
		t.Errorf("the sum at revision %d is %d", revision, sum)
	}
	last := Change{Item: &Item{ModRevision: v.Oldest()}}
	v.Changes(0, func(c Change) bool {
		if c.Item.ModRevision < last.Item.ModRevision || c.Item.ModRevision > last.Item.ModRevision+1 {
			t.Errorf("a change of revision %d after one of %d", c.Item.ModRevision, last.Item.ModRevision)
		}
		last = c
		return true
	})
	if last.Item.ModRevision != v.Revision() {
		t.Errorf("the changes end at revision %d of %d", last.Item.ModRevision, v.Revision())
	}
	next := Change{}
	v.History([]byte(account(random.IntN(bankAccounts))), func(c Change) bool {
		if next.Item != nil && next.Prev != c.Item {
			t.Errorf("version %d comes after one that is not %d", next.Item.Version, c.Item.Version)
		}
		next = c
		return true
	})
	hash := v.Hash()
	var file bytes.Buffer
	if err := v.Write(&file); err != nil {
		t.Error(err)
	}
	back := New(Options{})
	if err := back.Restore(reader(file.Bytes())); err != nil || back.Hash() != hash || v.Hash() != hash {
		t.Errorf("a view and its copy differ, error %v", err)
	}
}

// The history, old revisions, sessions and leases are read while entries are applied. The race
// detector finds what the sums do not.
func TestReadHistoryDuringWrites(t *testing.T) {
	t.Parallel()
	const moves = 400
	m := bank(t)
	done := make(chan struct{})
	var readers sync.WaitGroup
	read := func(fn func(*rand.Rand)) {
		seed := rand.Uint64()
		t.Logf("seed %d", seed)
		random := rand.New(rand.NewPCG(1, seed))
		readers.Go(func() {
			for running := true; running && !t.Failed(); {
				select {
				case <-done:
					running = false // read once more, so that each reader has read
				default:
				}
				fn(random)
			}
		})
	}
	read(func(random *rand.Rand) {
		v := m.TakeSnapshot()
		checkBank(t, v, random)
		v.Release()
	})
	old := m.TakeSnapshot()
	read(func(random *rand.Rand) {
		checkBank(t, old, random) // kept for a while
		if random.IntN(4) == 0 {
			old.Release()
			old = m.TakeSnapshot()
		}
	})
	read(func(*rand.Rand) {
		keys := m.LeaseKeys(1, "", 1000)
		if l, ok := m.Lease(1); !ok || len(keys) > bankAccounts || l.Keys > bankAccounts || m.Stats().Sessions > 3 || len(m.Leases(0, 9)) != 1 {
			t.Errorf("lease %+v with %d keys, %d sessions", l, len(keys), m.Stats().Sessions)
		}
	})
	for i := range moves {
		data := move(t, m, i)
		if i%10 == 9 {
			data = join(data, encoded(t, compactCommand(max(m.Revision(), 40)-uint64(i%40))))
		}
		before := m.Revision()
		results(t, m, data)
		if now := m.Revision(); now > before+1 {
			t.Fatalf("a repeated request was applied: revision %d after %d", now, before)
		}
	}
	close(done)
	readers.Wait()
}

// GetMany returns the same items as Get.
func TestGetMany(t *testing.T) {
	t.Parallel()
	m := filled(100, 8, benchKey)
	for _, n := range []int{0, 1, 150} {
		keys := make([][]byte, n)
		for i := range keys {
			keys[i] = benchKey(i * 7 % 150) // a third of them is not there
		}
		items, revision, applied := m.GetMany(keys)
		if len(items) != n {
			t.Fatalf("%d items of %d keys", len(items), n)
		}
		for i, key := range keys {
			item, r, a := m.Get(key)
			if items[i] != item || r != revision || a != applied {
				t.Errorf("%d of %d, %q: %v at %d, %d; alone %v at %d, %d", i, n, key, items[i], revision, applied, item, r, a)
			}
		}
	}
}

// randomBatch returns an entry that writes a few keys: puts, deletions and reverts, some of them with
// a request ID, and sometimes a compaction of nearly the whole history.
func randomBatch(t *testing.T, m *Machine, random *rand.Rand, i int) (data []byte) {
	for range 1 + random.IntN(12) {
		key := fmt.Sprint(random.IntN(50))
		switch random.IntN(8) {
		case 0, 1:
			data = join(data, del(key))
		case 2:
			data = join(data, encoded(t, deleteRange(key, key+"~")))
		case 3:
			data = join(data, encoded(t, revertCommand(key, max(1, m.Revision())-uint64(random.IntN(3)))))
		default:
			c := putCommand(key, fmt.Sprint(i))
			identified(c, &kvv1.RequestID{Session: 1 + random.Uint64N(4), Sequence: uint64(i*20 + random.IntN(20) + 1), Acknowledged: uint64(max(0, i-30) * 20)})
			data = join(data, encoded(t, c))
		}
	}
	if random.IntN(10) == 0 {
		data = join(data, encoded(t, compactCommand(max(m.Revision(), 30)-uint64(random.IntN(30)))))
	}
	return data
}

// heldView is a view with what it showed when it was taken.
type heldView struct {
	*Snapshot
	file []byte
}

func hold(t *testing.T, m *Machine) heldView {
	h := heldView{Snapshot: m.TakeSnapshot()}
	h.file = h.show(t)
	return h
}

func (h *heldView) show(t *testing.T) []byte {
	var file bytes.Buffer
	if err := h.Write(&file); err != nil {
		t.Error(err)
	}
	return file.Bytes()
}

// check reads the view as it is, and as it was at a revision, forwards and backwards.
func (h *heldView) check(t *testing.T, random *rand.Rand) {
	if !bytes.Equal(h.show(t), h.file) {
		t.Error("a view has changed")
	}
	revision := max(1, h.Oldest()-1+random.Uint64N(h.Revision()-h.Oldest()+2))
	keys, err := h.Keys(revision)
	if err != nil {
		t.Errorf("keys at %d of %d to %d: %v", revision, h.Oldest(), h.Revision(), err)
		return
	}
	var all []*Item
	keys.Scan(Range{}, false, func(it *Item) bool { all = append(all, it); return true })
	keys.Scan(Range{}, true, func(it *Item) bool {
		last := len(all) - 1
		if last < 0 || all[last] != it || keys.Get([]byte(it.Key)) != it || it.ModRevision > revision {
			t.Errorf("%s is seen in one way and not in another", show([]*Item{it}))
			return false
		}
		all = all[:last]
		return true
	})
	if len(all) != 0 {
		t.Errorf("%d keys are only seen forwards", len(all))
	}
}

// Views are taken, read and released in any order during writes, compactions and restores. In the
// end no memory is kept for them. The race detector would find a version that is freed while a
// reader uses it.
func TestViewsDuringWritesAndRestores(t *testing.T) {
	t.Parallel()
	const entries = 1000
	m := New(Options{})
	results(t, m, join(encoded(t, setQuota(0)), put("1", "x")))
	done := make(chan struct{})
	var readers sync.WaitGroup
	for range 3 {
		random := rand.New(rand.NewPCG(1, rand.Uint64()))
		readers.Go(func() {
			var held []heldView
			for running := true; running && !t.Failed(); {
				select {
				case <-done:
					running = false
				default:
				}
				if held = append(held, hold(t, m)); len(held) < 5 {
					continue
				}
				i := random.IntN(len(held))
				held[i].check(t, random)
				held[i].Release()
				held[i] = held[len(held)-1]
				held = held[:len(held)-1]
			}
			for _, h := range held {
				h.Release()
			}
		})
	}
	random := rand.New(rand.NewPCG(1, rand.Uint64()))
	for i := range entries {
		results(t, m, randomBatch(t, m, random, i))
		if i%100 == 99 {
			if err := m.Restore(reader(persisted(t, m))); err != nil {
				t.Fatal(err)
			}
		}
	}
	close(done)
	readers.Wait()
	do(t, m, put("last", "x")) // purges
	if unpurged(m) != 0 || len(m.state.views) != 0 {
		t.Errorf("%d compacted changes are in memory, views %v", unpurged(m), m.state.views)
	}
	checkState(t, m.state)
}
