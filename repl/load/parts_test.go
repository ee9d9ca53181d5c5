//go:build slow

package load

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestParseMix(t *testing.T) {
	t.Parallel()
	for s, want := range map[string]string{
		"put":                   "put=1",
		"put=60,get=30,txn=10":  "put=60,get=30,txn=10",
		" list=2, delete ":      "delete=1,list=2",
		"get=1,put=1":           "put=1,get=1",
		"":                      "",
		"pit":                   "",
		"put=0":                 "",
		"put=-1":                "",
		"put=x":                 "",
		"put=1,put=2":           "",
		"put=1,":                "",
		"put=99999999999999999": "",
	} {
		m, err := ParseMix(s)
		if (err != nil) != (want == "") || err == nil && m.String() != want {
			t.Errorf("%q is %q, %v", s, m, err)
		}
	}
}

func TestMixWeights(t *testing.T) {
	t.Parallel()
	m, err := ParseMix("put=60,get=30,txn=10")
	if err != nil {
		t.Fatal(err)
	}
	r := rand.New(rand.NewPCG(1, 1))
	var got Mix
	const n = 100_000
	for range n {
		got[m.choose(r)]++
	}
	for k, weight := range m {
		if want := weight * n / 100; got[k] < want-n/100 || got[k] > want+n/100 {
			t.Errorf("%s was chosen %d times, want about %d", Kind(k), got[k], want)
		}
	}
	if !m.Writes() || Only(Get).Writes() || !Only(Delete).Writes() {
		t.Error("Writes is wrong")
	}
}

func TestKeysAndValues(t *testing.T) {
	t.Parallel()
	if keys := makeKeys(&Config{Prefix: "bench/", Keys: 11, KeyBytes: 9}); keys[0] != "bench/000" || keys[10] != "bench/010" {
		t.Errorf("the keys are %q", keys)
	}
	if keys := makeKeys(&Config{Prefix: "load/", Keys: 11}); keys[0] != "load/00" || keys[10] != "load/10" {
		t.Errorf("the shortest keys are %q", keys)
	}
	a, b := makeValues(256, 1), makeValues(256, 1)
	if len(a) != maxValues || string(a[0]) != string(b[0]) || string(a[0]) == string(a[1]) || string(a[0]) == string(makeValues(256, 2)[0]) {
		t.Error("the values do not depend on the seed")
	}
	if n := len(makeValues(1<<20, 1)); n != 64 {
		t.Errorf("%d values of 1 MiB", n)
	}
	if v := makeValues(0, 1); len(v[0]) != 0 {
		t.Error("an empty value has bytes")
	}
}

func numbers(cfg Config, client, n int) []int {
	g := newGenerator(newLoad(cfg), client)
	got := make([]int, cfg.Keys)
	for range n {
		got[g.next().Number]++
	}
	return got
}

func TestDistributions(t *testing.T) {
	t.Parallel()
	cfg := config(nil)
	for number, n := range numbers(cfg, 0, 100_000) {
		if n < 800 || n > 1200 {
			t.Errorf("uniform: key %d was chosen %d times of 100,000", number, n)
		}
	}
	cfg.Skew = 1.1
	got := numbers(cfg, 0, 100_000)
	if got[0] < 15_000 || slices.Max(got) != got[0] {
		t.Errorf("zipf: the hottest key was chosen %d times of 100,000", got[0])
	}
	if second := scatter % cfg.Keys; got[second] >= got[0] || got[second] < got[0]/3 {
		t.Errorf("zipf: the second was chosen %d times, the first %d times", got[second], got[0])
	}
	if slices.Min(got) == 0 {
		t.Error("zipf: a key was never chosen; the ranks are not scattered over all")
	}
	if !slices.Equal(got, numbers(cfg, 0, 100_000)) || slices.Equal(got, numbers(cfg, 1, 100_000)) {
		t.Error("the keys do not depend on the seed and the client")
	}
}

func TestSchedule(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	s := newSchedule(100, 3, 0, time.Second) // an operation every 10 ms
	for i, step := range []struct {
		now, due time.Duration
		dropped  int
	}{
		{0, 0, 0},
		{0, 10 * ms, 0},         // ahead: the client waits for it
		{1 * ms, 20 * ms, 0},    // so does another
		{45 * ms, 30 * ms, 0},   // late: 30 and 40 are due
		{45 * ms, 40 * ms, 0},   //
		{45 * ms, 50 * ms, 0},   //
		{100 * ms, 60 * ms, 2},  // 60 to 100 are due, and 90 and 100 had no room
		{110 * ms, 70 * ms, 2},  // 110 took the room of 60
		{110 * ms, 80 * ms, 2},  //
		{110 * ms, 110 * ms, 2}, //
		{110 * ms, 120 * ms, 2}, //
	} {
		due, ok := s.take(step.now)
		if !ok || due != step.due || s.dropped != step.dropped {
			t.Fatalf("step %d at %s: due %s %v, %d dropped", i, step.now, due, ok, s.dropped)
		}
	}
	if s.mostWaiting != 3 || s.offered != 13 {
		t.Errorf("%d waited, %d were offered", s.mostWaiting, s.offered)
	}
	if slow := newSchedule(1e-300, 1, 0, endless); slow.due(1) < slow.end {
		t.Errorf("the second operation of a very slow load is due after %s", slow.due(1))
	}
	if due, ok := s.take(time.Second); !ok || due != 130*ms {
		t.Errorf("at the end: due %s %v, want the one that has waited since 130ms", due, ok)
	}
	if due, ok := s.take(time.Second + grace); ok {
		t.Errorf("an operation due at %s was started long after the end", due)
	}
	if o := s.report(time.Hour, 10); o.Offered != 100 || o.Left != 90-o.Dropped {
		t.Errorf("in all %+v", o)
	}
}

// Operations come in order and once each, the backlog keeps to its limit, and the report counts all.
func TestScheduleCountsAll(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		rate := rapid.Float64Range(0.5, 100_000).Draw(t, "rate")
		begin := time.Duration(rapid.IntRange(0, int(50*time.Millisecond)).Draw(t, "begin"))
		end := begin + time.Duration(rapid.IntRange(1, int(50*time.Millisecond)).Draw(t, "length"))
		s := newSchedule(rate, rapid.IntRange(1, 50).Draw(t, "limit"), begin, end)
		var now time.Duration
		begun, last := 0, time.Duration(-1)
		for now < end {
			due, ok := s.take(now)
			if !ok {
				break
			}
			if due <= last || due >= end || len(s.waiting) > s.limit {
				t.Fatalf("due %s after %s, %d wait", due, last, len(s.waiting))
			}
			last = due
			if due >= begin {
				begun++
			}
			now = max(now, due) + time.Duration(rapid.IntRange(0, int(5*time.Millisecond)).Draw(t, "busy"))
		}
		o := s.report(max(now, end), uint64(begun))
		left := 0
		for _, i := range s.waiting {
			if s.due(i) >= begin {
				left++
			}
		}
		if o.Left != left {
			t.Fatalf("begun %d, left %d, %+v", begun, left, o)
		}
	})
}

func TestNumbersForPeople(t *testing.T) {
	t.Parallel()
	for f, want := range map[float64]string{0: "0", 999: "999", 1000: "1,000", 1234567.6: "1,234,568"} {
		if got := grouped(f); got != want {
			t.Errorf("%v is %s", f, got)
		}
	}
	for ms, want := range map[float64]string{0.123: "0.12", 9.99: "9.99", 12.34: "12.3", 1234.5: "1,234"} {
		if got := short(ms); got != want {
			t.Errorf("%v ms is %s", ms, got)
		}
	}
}
