//go:build slow

package repl

import (
	"testing"

	"kv/node/playground"
	"kv/repl/condition"
)

func TestIsReset(t *testing.T) {
	health := func(name, id string) (h condition.Condition) {
		h.ClusterName, h.ClusterID = name, id
		return h
	}
	before := health(playground.ClusterName, "0123456700000000")
	for what, c := range map[string]struct {
		now  condition.Condition
		want bool
	}{
		"a lesson's cluster": {health(playground.ClusterName, "01234567ffffffff"), true},
		"the same cluster":   {before, false},
		"another playground": {health(playground.ClusterName, "ffffffff00000000"), false},
		"another name":       {health("prod", "01234567ffffffff"), false},
	} {
		if got := isReset(before, c.now); got != c.want {
			t.Errorf("%s is taken for a reset: %t", what, got)
		}
	}
}
