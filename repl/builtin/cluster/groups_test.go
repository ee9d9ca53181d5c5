//go:build slow

package cluster

import (
	"strings"
	"testing"
)

func TestTolerated(t *testing.T) {
	for _, c := range []struct {
		voters, cuts string
		needed, want int
	}{
		{"a", "", 1, 0},
		{"a b c", "", 2, 1},
		{"a b c", "bc", 2, 0},
		{"a b c", "ab bc ac", 2, 0},
		{"a b c d", "cd", 3, 0},
		{"a b c d e", "", 3, 2},
		{"a b c d e", "de", 3, 1},
		{"a b c d e", "bc de", 3, 0},
		{"a b c d e", "be ce de", 3, 1},
	} {
		linked := func(a, b string) bool { return !strings.Contains(c.cuts, min(a, b)+max(a, b)) }
		got := LinksTolerated(strings.Fields(c.voters), c.needed, linked)
		if got != c.want {
			t.Errorf("%s with the cuts %q tolerate %d failures, want %d", c.voters, c.cuts, got, c.want)
		}
	}
}
