//go:build slow

package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// voters returns a voter for each letter; the upper-case ones are up.
func voters(letters string) (all []voter) {
	for c := range strings.SplitSeq(letters, "") {
		all = append(all, voter{strings.ToUpper(c), c == strings.ToUpper(c)})
	}
	return all
}

// within links the voters of each group.
func within(groups ...string) func(a, b string) bool {
	return func(a, b string) bool {
		return slices.ContainsFunc(groups, func(g string) bool { return strings.Contains(g, a) && strings.Contains(g, b) })
	}
}

func TestApply(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		voters string
		linked func(a, b string) bool
		change Change
		loses  bool
		want   string // how many voters can work together
	}{
		{"ABC", nil, stopping("C"), false, "2 of 3"},
		{"ABc", nil, stopping("A"), true, "1 of 3"},
		{"ABC", nil, stopping("a learner"), false, "3 of 3"},
		{"Abc", nil, stopping("A"), false, "0 of 3"},
		{"ABCDE", within("AB", "CDE"), stopping("B"), false, "3 of 5"},
		{"ABCDE", within("AB", "CDE"), stopping("C"), true, "2 of 5"},
		{"ABC", nil, removal("A"), false, "2 of 2"},
		{"ABc", nil, removal("A"), true, "1 of 2"},
		{"Ab", nil, removal("B"), false, "1 of 1"},
		{"A", nil, removal("A"), true, "0 of 0"},
		{"ABC", nil, Break(nil, within("A", "BC")), false, "2 of 3"},
		{"ABC", nil, Break(nil, within("A", "B", "C")), true, "1 of 3"},
		{"AbC", nil, Break(nil, within("AB", "C")), true, "1 of 3"},
		{"ABC", within("A", "B", "C"), Break(nil, within("AB", "C")), false, "2 of 3"},
		{"ABC", nil, Break(nil, within("AB", "BC")), false, "3 of 3"}, // B reaches all
	} {
		loses, effect := (&topology{voters: voters(c.voters), linked: c.linked}).apply(c.change)
		if loses != c.loses || loses != strings.HasPrefix(effect, "The cluster loses its majority: ") || !strings.Contains(effect, c.want+" voter") {
			t.Errorf("%s, want %s: %t, %s", c.voters, c.want, loses, effect)
		}
	}
	if loses, effect := new(topology).apply(stopping("A")); loses || effect != "" {
		t.Errorf("nothing is known, and yet: %t, %s", loses, effect)
	}
}

func TestQuorumIsThatOfTheLeader(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		voters, leader string
		linked         func(a, b string) bool
		want           int
	}{
		{"ABC", "A", within("AB", "BC"), 2},
		{"ABC", "B", within("AB", "BC"), 3},
		{"ABCDE", "A", within("AB", "CDE"), 3}, // it will be replaced
		{"aBCDE", "A", within("ABCD", "BCDE"), 4},
	} {
		if got := (topology{voters(c.voters), c.linked, c.leader}).quorum(); got.Reachable != c.want {
			t.Errorf("%s, led by %s: %v, want %d", c.voters, c.leader, got, c.want)
		}
	}
}

// The answer agrees with counting, for all clusters of up to five voters.
func TestRemovalLosesMajority(t *testing.T) {
	t.Parallel()
	for n := 1; n <= 5; n++ {
		for up := range 1 << n {
			all := make([]voter, n)
			for i := range all {
				all[i] = voter{fmt.Sprint(i), up>>i&1 == 1}
			}
			majority := func(without int) bool {
				voters, running := 0, 0
				for i, v := range all {
					if i != without {
						voters++
						if v.up {
							running++
						}
					}
				}
				return 2*running > voters
			}
			for i := range n {
				got, _ := (&topology{voters: slices.Clone(all)}).apply(removal(fmt.Sprint(i)))
				if want := majority(-1) && !majority(i); got != want {
					t.Fatalf("remove %d of %v: loses the majority: %t, want %t", i, all, got, want)
				}
			}
		}
	}
}

// stopping returns the change that stops a member, and leaves the links as they are.
func stopping(name string) Change { return func(t *topology) { Break([]string{name}, t.linked)(t) } }
