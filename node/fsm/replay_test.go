package fsm

import "testing"

func TestReplayBytes(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	check := func(after string, want int64) {
		t.Helper()
		if got := m.ReplayBytes(); got != want {
			t.Errorf("after %s: %d, want %d", after, got, want)
		}
	}
	results(t, m, join(put("a", "1"), put("b", "1"), put("c", "1")))
	check("three new keys", 3*(changeWeight+newKeyWeight))
	m.Hash()
	check("a hash, which stores no snapshot", 3*(changeWeight+newKeyWeight))

	file := persisted(t, m)
	check("a snapshot", 0)
	results(t, m, join(put("a", "2"), del("missing")))
	check("an overwrite", changeWeight)
	results(t, m, must(deleteRange("a", "z")))
	check("the deletion of three keys", 4*changeWeight)

	if err := m.Restore(reader(file)); err != nil {
		t.Fatal(err)
	}
	check("a restore", 0)
}
