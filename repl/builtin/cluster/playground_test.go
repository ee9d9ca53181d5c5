//go:build slow

package cluster

import (
	"testing"

	"kv/node/playground"
)

// Nodes from outside may have joined under the names of wiped nodes.
func TestMembersThatAnswerAreNotLost(t *testing.T) {
	t.Parallel()
	v := healthy()
	v.Faults.States = map[string]playground.State{"n2": playground.Wiped, "n3": playground.Wiped}
	if v.lostMajority() {
		t.Error("the majority is lost, although its members answer")
	}
	fail(&v, 1, false)
	fail(&v, 2, false)
	if !v.lostMajority() {
		t.Error("the majority is not lost, although its members are wiped")
	}
}
