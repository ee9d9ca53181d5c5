package main

import (
	"fmt"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

func TestSuggestsAnotherMember(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	dead := fmt.Sprintf("127.0.0.1:%d", freePort(t))
	call(t, "", "get", "a", "-addr", dead).expect(t, 1, "ask another member: -addr HOST:PORT")
	if r := call(t, "", "get", "a", "-addr", dead, "-o", "json"); strings.Count(r.err, "\n") != 1 {
		t.Errorf("the error in JSON is followed by more: %s", r.err)
	}
}

func TestHealthyJoinIsQuiet(t *testing.T) {
	t.Parallel()
	n1, n2 := newMember(t, "n1"), newMember(t, "n2")
	n1.start(t, n1.environment(), "-bootstrap")
	n1.ready(t)
	call(t, "", "snapshot", "-keep", "1", "-addr", n1.address()).expect(t, 0)
	n2.start(t, n2.environment(), "-join", n1.address())
	n2.ready(t)
	for line := range strings.Lines(n1.text() + n2.text()) {
		if strings.Contains(line, "part=raft") || strings.Contains(line, "error=") {
			t.Errorf("the log has %s", line)
		}
	}
}

func TestManualOfManyFlags(t *testing.T) {
	t.Parallel()
	call(t, "", "node", "-help").expect(t, 0, "\n  node [FLAGS]\n", "-bootstrap")
}
