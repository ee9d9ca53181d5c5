package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	kvv1 "kv/proto/kv/v1"
)

// Durations in minutes.
const (
	day  = 24 * 60
	year = 365 * day
)

// minute returns the Unix time in nanoseconds of a minute, counted from the start of a test's cluster.
func minute(n int) int64 {
	return time.Date(2027, 1, 5, 10, n, 0, 0, time.UTC).UnixNano()
}

// at applies commands in an entry that a leader has appended at a minute.
func at(t testing.TB, m *Machine, n int, commands ...*kvv1.Command) {
	t.Helper()
	atTime(t, m, minute(n), commands...)
}

func atTime(t testing.TB, m *Machine, unixNanos int64, commands ...*kvv1.Command) {
	t.Helper()
	index, _ := m.Applied()
	l := entry(index+1, nil)
	for _, c := range commands {
		l.Data = append(l.Data, must(c)...)
	}
	l.AppendedAt = time.Unix(0, unixNanos)
	for _, r := range m.Apply(l).([]Result) {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
}

func raiseTo(version uint32) *kvv1.Command {
	return &kvv1.Command{Op: &kvv1.Command_SetCluster{SetCluster: &kvv1.SetClusterCommand{Id: "id", Version: version}}}
}

// stamps returns the time and the author of each version of the key k, the newest first.
func stamps(m *Machine) (text string) {
	v := m.View()
	defer v.Release()
	v.History([]byte("k"), func(c Change) bool {
		kv := c.Message(false).GetKv()
		if kv.GetModifiedAt() == 0 {
			text += "[]"
		} else {
			text += fmt.Sprintf("[%d %s]", (kv.GetModifiedAt()-minute(0))/int64(time.Minute), kv.GetModifiedBy())
		}
		return true
	})
	return text
}

func TestEachVersionHasItsTimeAndAuthor(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	at(t, m, 0, raiseTo(kvv1.Version4), addUser("alice", 3), addUser("bob", 4), by(3, putCommand("k", "old")))
	at(t, m, 1, raiseTo(kvv1.Version5), by(3, putCommand("k", "1")))
	at(t, m, 2, by(4, deleteRange("k", "l")))
	at(t, m, 3, removeUser("bob"), addUser("bob", 5), removeUser("alice"))
	m = restored(t, persisted(t, m))
	at(t, m, 4, by(3, putCommand("k", "on its way during the removal")))
	leased := putCommand("k", "2")
	leased.GetPut().TtlMs, leased.ByMember = 1000, true
	at(t, m, 5, leased)
	expiry := revokeCommand(1)
	expiry.ExpiredGrant = 1
	at(t, m, 6, expiry)
	at(t, m, 7, putCommand("k", "in an open cluster"))

	const want = "[7 ][6 (lease)][5 (member)][4 alice][2 bob][1 alice][]"
	again := restored(t, persisted(t, m))
	if got := stamps(m); got != want || stamps(again) != want || again.Hash() != m.Hash() {
		t.Errorf("got %s, and %s from a snapshot; want %s", got, stamps(again), want)
	}
	at(t, m, 8, by(5, putCommand("k", "3")), putCommand("other", ""), compactCommand(m.Revision()+2))
	if got := stamps(restored(t, persisted(t, m))); got != "[8 bob]" {
		t.Errorf("after a compaction: %s", got)
	}
}

func TestNamesOfRemovedUsersAreBounded(t *testing.T) {
	t.Parallel()
	m := atVersion(t, kvv1.Version5)
	for id := range uint64(maxRemovedUsers + 1) {
		at(t, m, 0, addUser("u", id+1), removeUser("u"))
	}
	if users := restored(t, persisted(t, m)).Users(); users.nameOf(1) != "" || users.nameOf(2) != "u" {
		t.Errorf("%d names are kept", len(users.removed))
	}
}

// meaning returns the revision that a minute stands for, or why it stands for none.
func meaning(m *Machine, n, now int) string {
	v := m.View()
	defer v.Release()
	switch span := v.SpanOf(minute(n), minute(now)); {
	case span.IsClear():
		return fmt.Sprint(span.Before.Revision)
	case span.Before.Revision == 0:
		return fmt.Sprint("before ", span.After.Revision)
	default:
		return "unclear"
	}
}

func TestRevisionOfATime(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		writes []int // the minutes of the revisions from 2 on; the cluster begins at minute 0
		now    int
		want   map[int]string
	}{
		"no write":  {nil, 9, map[int]string{-1: "before 1", 0: "1", 9: "1"}},
		"in order":  {[]int{10, 20, 20, 30}, 40, map[int]string{9: "1", 10: "2", 19: "2", 20: "4", 35: "5"}},
		"long calm": {[]int{10, 3 * year}, 3*year + 5, map[int]string{11: "2", 3*year - 5: "2", 3*year + 1: "3"}},
		"a clock lags": {[]int{10, 20, 15, 30}, 40,
			map[int]string{9: "1", 12: "unclear", 15: "unclear", 19: "unclear", 25: "unclear", 30: "5"}},
		"a clock has drifted": {[]int{10, 21, 20}, 40, map[int]string{15: "2", 20: "unclear", 30: "4"}},
		"a clock is a day ahead": {[]int{10, day, day + 1, 30}, 40,
			map[int]string{5: "1", 25: "unclear", 35: "5"}},
		"the last clock was a day ahead": {[]int{10, day, day + 1}, 40, map[int]string{5: "1", 39: "unclear"}},
		"a clock was an hour ahead": {[]int{10, 80, 40, 85}, 90,
			map[int]string{5: "1", 30: "unclear", 87: "5"}},
		"a clock was an hour behind": {[]int{10, 20, -30, 40}, 50,
			map[int]string{15: "unclear", 25: "unclear", 45: "5"}},
		"the present clock is an hour behind": {[]int{70, 80, 30, 50}, 55, map[int]string{45: "4", 52: "5"}},
		"a clock is years ahead": {[]int{10, 60 * year, 60*year + 1, 20, 30}, 40,
			map[int]string{5: "1", 15: "unclear", 25: "5", 35: "6"}},
		"a clock is years behind": {[]int{10, 20, -50 * year, 30, 40}, 50,
			map[int]string{-5: "before 1", 15: "2", 25: "unclear", 35: "5"}},
		"the last clock was ahead": {[]int{10, 20, 60 * year}, 40, map[int]string{15: "2", 30: "unclear"}},
		"a wrong time has come": {[]int{10, year, 20, 30}, 2 * year,
			map[int]string{5: "1", 15: "unclear", 25: "4"}},
	} {
		m := New(Options{})
		at(t, m, 0, raiseTo(kvv1.Version5))
		for _, n := range c.writes {
			at(t, m, n, putCommand("k", ""))
		}
		for n, want := range c.want {
			if got := meaning(m, n, c.now); got != want {
				t.Errorf("%s: minute %d means %q, want %q", name, n, got, want)
			}
		}
	}
}

// Two leaders write revisions 3 and 4. Whichever of their clocks is right, a time gets its true revision or none.
func TestSmallDisorderOfClocks(t *testing.T) {
	t.Parallel()
	second := func(n int) int64 { return minute(10) + int64(n)*int64(time.Second) }
	for _, c := range []struct{ firstAhead, secondAhead, gap int }{
		{30, 0, 10}, {0, -30, 10}, {50, 0, 49}, {0, -50, 49}, {59, 0, 1}, {2, 0, 1}, {20, -20, 5},
	} {
		m := New(Options{})
		at(t, m, 0, raiseTo(kvv1.Version5), putCommand("k", ""))
		atTime(t, m, second(c.firstAhead), putCommand("k", ""))
		atTime(t, m, second(c.gap+c.secondAhead), putCommand("k", ""))
		v := m.View()
		for n := -300; n <= 300; n++ {
			want := uint64(2)
			if n >= c.gap {
				want = 4
			} else if n >= 0 {
				want = 3
			}
			span := v.SpanOf(second(n), second(600))
			isNear := n >= c.firstAhead-60 && n <= c.gap+c.secondAhead+60
			if (span.IsClear() && span.Before.Revision != want) || (!span.IsClear() && !isNear) {
				t.Errorf("%+v: second %d has the span %v, want revision %d", c, n, span, want)
				break
			}
		}
		v.Release()
	}
}

func TestTimeDoesNotCopyTheHistory(t *testing.T) {
	m := atVersion(t, kvv1.Version5)
	for n := range 1000 {
		at(t, m, n, putCommand("k", ""))
	}
	v := m.View()
	defer v.Release()
	if n := testing.AllocsPerRun(10, func() { v.SpanOf(minute(500), minute(1000)) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// In a quiet store, the accident is soon the oldest revision. A time before it means the revision before it.
func TestTimeBeforeTheOldestRevision(t *testing.T) {
	t.Parallel()
	for name, before := range map[string][]*kvv1.Command{
		"with a time":    {raiseTo(kvv1.Version5), putCommand("k", "good")},
		"without a time": {raiseTo(kvv1.Version4), putCommand("k", "good"), raiseTo(kvv1.Version5)},
	} {
		m := New(Options{})
		at(t, m, 0, before...)
		at(t, m, year, putCommand("k", "accident"))
		compaction := compactCommand(3)
		compaction.Automatic = true
		at(t, m, year+1, compaction)
		m = restored(t, persisted(t, m))
		if got, early := meaning(m, year-5, year+5), meaning(m, -1, year+5); got != "2" || early != "before 2" {
			t.Errorf("%s: ten minutes ago means %q, and a time before the cluster %q", name, got, early)
		}
	}
}

func TestNoTimeReachesBehindAJump(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	at(t, m, 0, raiseTo(kvv1.Version5), putCommand("k", ""))
	recovery := raiseTo(kvv1.Version5)
	recovery.GetSetCluster().Recovered = true
	at(t, m, 10, recovery)
	m, jumped := restored(t, persisted(t, m)), fmt.Sprint(2+kvv1.RevisionGap)
	if before, after := meaning(m, 5, 20), meaning(m, 15, 20); before != "before "+jumped || after != jumped {
		t.Errorf("before the recovery: %q; after it: %q", before, after)
	}
}

func TestBackupKeepsTimesAndAuthors(t *testing.T) {
	t.Parallel()
	part := backupOf(t, fmt.Sprintf(`head {revision: 9}
		kvs {key: "k" create_revision: 2 mod_revision: 2 version: 1 modified_at: %d modified_by: "alice"}`, minute(3)))
	m, err := fromPart(part)
	if err != nil {
		t.Fatal(err)
	}
	if got := stamps(restored(t, persisted(t, m))); got != "[3 alice]" {
		t.Errorf("got %s", got)
	}
	held := &kvv1.SetClusterCommand{Id: "id", Version: kvv1.Version4}
	m, err = FromBackup(held, part.GetHead(), func(yield func(*kvv1.BackupPart, error) bool) { yield(part, nil) })
	if err != nil || stamps(restored(t, persisted(t, m))) != "[]" {
		t.Errorf("at cluster version 4: %v", err)
	}
}

// The search for a time looks at a few writes if it can. It must find what it would find among all writes.
func TestShortSearchForATimeFindsTheSame(t *testing.T) {
	t.Parallel()
	var short, long int
	for seed := range uint64(20) {
		random, m, clock := rand.New(rand.NewPCG(seed, 1)), New(Options{}), 1000
		at(t, m, clock, raiseTo(kvv1.ProtocolVersion))
		for range 300 {
			c, wrongBy := putCommand(fmt.Sprint(random.IntN(3), "/k"), "v"), 0
			switch x := random.IntN(100); {
			case x == 0:
				clock -= random.IntN(10)
			case x < 3: // a leader has a wrong clock while nobody writes
				c, wrongBy = tickCommand(time.Minute), random.IntN(200)-100
			case x < 10:
				c = tickCommand(time.Minute)
			case x < 20:
				back := func(n uint64) uint64 { return m.Revision() - min(n, m.Revision()) }
				c = archiveCommand(back(random.Uint64N(20)), 5000, back(60))
			}
			clock += random.IntN(3)
			at(t, m, clock+wrongBy, c)

			v := m.View()
			now := minute(clock - random.IntN(2))
			asked := now - random.Int64N(80)*int64(time.Minute)
			early, recent := v.archive.byRevision(v.archive.timed.Revision), from(v.changes, v.timed.Revision+1)
			got, want := v.SpanOf(asked, now), v.spanAmong(early, recent, asked, now)
			if got.IsClear() != want.IsClear() || (got.IsClear() && got.Before != want.Before) {
				t.Fatalf("seed %d, revision %d: %+v, want %+v", seed, v.revision, got, want)
			}
			if v.areWritesInOrder(now) {
				short++
			} else {
				long++
			}
			v.Release()
		}
	}
	if short < 1000 || long < 1000 {
		t.Errorf("only %d searches were short, and %d were long", short, long)
	}
}
