package fsm

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

func TestScanByPrefix(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	for _, k := range []string{"b", "a/2", "a", "a/1", "a0", "", "a/", "\xff", "\xff\xff"} {
		do(t, m, put(k, "v"))
	}
	v := m.View()
	for prefix, want := range map[string][]string{
		"":     {"", "a", "a/", "a/1", "a/2", "a0", "b", "\xff", "\xff\xff"},
		"a/":   {"a/", "a/1", "a/2"},
		"a":    {"a", "a/", "a/1", "a/2", "a0"},
		"\xff": {"\xff", "\xff\xff"},
		"c":    nil,
	} {
		if got := keys(v, prefix); !slices.Equal(got, want) {
			t.Errorf("scan of %q gives %q, want %q", prefix, got, want)
		}
	}
	n := 0
	scan(v, Range{}, func(*Item) bool { n++; return n < 3 })
	if n != 3 {
		t.Errorf("a scan that should stop at item 3 reached item %d", n)
	}
	if all := v.at(v.revision); all.Get([]byte("a/1")) == nil || all.Get([]byte("a/3")) != nil {
		t.Error("get by key disagrees with the scan")
	}
}

func TestGetAtEachRevision(t *testing.T) {
	t.Parallel()
	m, random := New(Options{}), rand.New(rand.NewPCG(1, 1))
	names := []string{"often", "often", "often", "often", "often", "sometimes", "sometimes", "rarely"}
	values, valuesAt := map[string]string{}, map[uint64]map[string]string{}
	for i := range 300 {
		name := names[random.IntN(len(names))]
		if random.IntN(4) == 0 {
			do(t, m, del(name))
			delete(values, name)
		} else {
			values[name] = strconv.Itoa(i)
			do(t, m, put(name, values[name]))
		}
		valuesAt[m.state.revision] = maps.Clone(values)
	}
	v := m.View()
	for revision, want := range valuesAt {
		for _, name := range names {
			if got := v.at(revision).Get([]byte(name)).Message(false).GetValue(); string(got) != want[name] {
				t.Fatalf("at revision %d, %s is %q, want %q", revision, name, got, want[name])
			}
		}
	}
}

// A snapshot does not change when more entries are applied.
func TestSnapshotsAreImmutable(t *testing.T) {
	t.Parallel()
	m := small(t)
	old := m.TakeSnapshot()
	defer old.Release()
	do(t, m, must(termMarker()))
	now := m.TakeSnapshot()
	defer now.Release()
	if was, _ := old.Applied(); was != 1 {
		t.Errorf("the old snapshot is at %d, want 1", was)
	}
	if is, _ := now.Applied(); is != 2 || now.Hash() != old.Hash() {
		t.Errorf("the new snapshot is at %d, want 2 and the same hash", is)
	}
	if old.cluster != (cluster{"0123456789abcdef", "test"}) {
		t.Errorf("cluster %q", old.cluster)
	}
}

// Each field has a part in the hash, and fields do not run into each other.
func TestHashCoversAllFields(t *testing.T) {
	t.Parallel()
	seen := map[Hash]string{}
	for name, data := range map[string][]byte{
		"nothing":         nil,
		"ab c":            put("ab", "c"),
		"a bc":            put("a", "bc"),
		"a bc, again":     join(put("a", "bc"), put("a", "bc")),
		"a bc, recreated": join(put("a", "bc"), del("a"), put("a", "bc")),
		"only revision":   join(put("a", "bc"), del("a")),
		"member":          encoded(t, setMember("n", "i", "r", "k")),
		"member moved":    encoded(t, setMember("n", "i", "r", "k2")),
		"cluster":         encoded(t, setCluster("c", "n")),
		"cluster name":    encoded(t, setCluster("c", "nn")),
	} {
		m := New(Options{})
		results(t, m, data)
		if other, ok := seen[m.Hash()]; ok {
			t.Errorf("%q and %q have the same hash %s", name, other, m.Hash())
		}
		seen[m.Hash()] = name
	}
}

// Each entry moves one unit between two of many accounts, so every view and every snapshot has the
// same sum.
func TestReadDuringWrites(t *testing.T) {
	t.Parallel()
	const accounts, each, moves = 200, 1000, 1500
	m := New(Options{})
	var data []byte
	for i := range accounts {
		data = join(data, put(fmt.Sprintf("%03d", i), strconv.Itoa(each)))
	}
	results(t, m, data)

	done := make(chan struct{})
	var readers sync.WaitGroup
	sum := func(v *View) (n int) {
		scan(v, Range{}, func(it *Item) bool {
			k, err := strconv.Atoi(string(it.Value))
			if err != nil {
				t.Error(err)
			}
			n += k
			return true
		})
		return n
	}
	watch := func(look func() *View) {
		readers.Go(func() {
			last := uint64(0)
			for running := true; running && !t.Failed(); {
				select {
				case <-done:
					running = false // read once more, so that each reader has read
				default:
				}
				v := look()
				index, _ := v.Applied()
				if index < last || sum(v) != accounts*each {
					t.Errorf("view at %d after %d has the sum %d", index, last, sum(v))
					return
				}
				last = index
				v.Release()
			}
		})
	}
	watch(m.View)
	watch(m.View)
	watch(func() *View {
		snap, err := m.Snapshot()
		if err != nil {
			t.Error(err)
			return m.View()
		}
		defer snap.Release()
		var s sink
		if err := snap.Persist(&s); err != nil {
			t.Error(err)
		}
		return restored(t, s.Bytes()).View()
	})
	readers.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			default:
			}
			it, revision, _ := m.Get(fmt.Appendf(nil, "%03d", i%accounts))
			if it == nil || it.ModRevision > revision {
				t.Errorf("item %+v at revision %d", it, revision)
				return
			}
		}
	})

	for i := range moves {
		from, to := fmt.Sprintf("%03d", i%accounts), fmt.Sprintf("%03d", (i*7+1)%accounts)
		if from == to {
			continue
		}
		results(t, m, join(put(from, balance(t, m, from, -1)), put(to, balance(t, m, to, +1))))
	}
	close(done)
	readers.Wait()
}

func balance(t *testing.T, m *Machine, key string, change int) string {
	t.Helper()
	it, _, _ := m.Get([]byte(key))
	n, err := strconv.Atoi(string(it.Value))
	if err != nil {
		t.Fatal(err)
	}
	return strconv.Itoa(n + change)
}

// Overwritten values are freed once the history is compacted. Ascending keys split the nodes of the
// index in the middle, which must not keep old items in memory.
func TestOverwrittenValuesAreFreed(t *testing.T) {
	const n, size = 4096, 4096
	before := heapBytes()
	m := filled(n, size, ordered)
	for i := range n {
		do(t, m, put(string(ordered(i)), ""))
	}
	do(t, m, encoded(t, compactCommand(m.Revision())))
	m.purge(math.MaxInt)
	if held := int64(heapBytes()) - int64(before); held > n*size/8 {
		t.Errorf("%d KiB are held after %d KiB were overwritten", held>>10, n*size>>10)
	}
	if m.Stats().Keys != n {
		t.Errorf("%d keys, want %d", m.Stats().Keys, n)
	}
}

// A compaction frees the versions that only the history kept.
func TestCompactedValuesAreFreed(t *testing.T) {
	const n, size = 128, 64 << 10
	m := New(Options{})
	do(t, m, encoded(t, setQuota(0)))
	before := heapBytes()
	for range n {
		do(t, m, put("k", string(make([]byte, size))))
	}
	if held := int64(heapBytes()) - int64(before); held < n*size/2 {
		t.Errorf("%d KiB are held by a history of %d KiB", held>>10, n*size>>10)
	}
	do(t, m, encoded(t, compactCommand(m.Revision())))
	if held := int64(heapBytes()) - int64(before); held > n*size/8 {
		t.Errorf("%d KiB are held after a compaction to %d KiB", held>>10, 2*size>>10)
	}
	if s := m.Stats(); s.HistoryChanges != 1 || s.HistoryBytes != size+1+Overhead {
		t.Errorf("%d changes of %d bytes are kept", s.HistoryChanges, s.HistoryBytes)
	}
}

func TestListOfAnEarlierRevisionHasTheKeysThatWereDeletedSince(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	results(t, m, join(put("a", "1"), put("b", "1"), del("a"), del("b")))
	v := m.View()
	defer v.Release()
	for revision, want := range map[uint64]string{2: "a", 3: "ab", 4: "b", 5: ""} {
		found := ""
		v.at(revision).Scan(Range{}, false, func(it *Item) bool {
			found += it.Key
			return true
		})
		if found != want {
			t.Errorf("revision %d had the keys %q, but its list has %q", revision, want, found)
		}
	}
}

// Each key is the very next one after the key before it.
func TestScanSkipsNoKeyBetweenTwoPages(t *testing.T) {
	t.Parallel()
	const keys = 2 * firstPage
	m := New(Options{})
	for i := range keys {
		do(t, m, put("k"+strings.Repeat("\x00", i), "v"))
	}
	v := m.View()
	defer v.Release()
	for _, reverse := range []bool{false, true} {
		found := 0
		v.at(m.Revision()).Scan(Range{}, reverse, func(*Item) bool {
			found++
			return true
		})
		if found != keys {
			t.Errorf("a scan must have each key once, but has %d of %d (reverse: %t)", found, keys, reverse)
		}
	}
}
