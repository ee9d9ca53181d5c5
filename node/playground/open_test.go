package playground

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	"kv/proto/kverr"
)

// A node that has failed to start leaves its ports to the next try. The ports are real ones, because a test's network
// would give the node other ports.
func TestFailedAddClosesItsPorts(t *testing.T) {
	t.Parallel()
	c, err := Open(testContext(t), Config{Nodes: 1, FreePorts: true})
	must(t, err)
	defer c.Close()
	s, err := c.slotFor("n2")
	must(t, err)
	s.known = true // as for a member that was removed and wiped
	must(t, c.Break(fault.Fault{Kind: fault.FailDisk, Node: "n2"}))
	if _, _, err := c.Add(testContext(t), "n2"); !errors.Is(err, syscall.EIO) {
		t.Fatalf("add with a broken disk: %v", err)
	}
	heal(t, c)
	if _, votes, err := c.Add(testContext(t), "n2"); err != nil || !votes {
		t.Errorf("add after heal: %t, %v", votes, err)
	}
}

func TestOpenWithWipedMajority(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		for _, name := range []string{"n2", "n3"} {
			must(t, c.Kill(testContext(t), name))
			must(t, c.Wipe(testContext(t), name))
		}
		must(t, c.Close())
		_, err := Open(testContext(t), Config{Dir: c.dir, Tune: forTest(t, nil)})
		if !errors.Is(err, context.DeadlineExceeded) || err.Error() != "the nodes in "+c.dir+" elect no leader" {
			t.Errorf("the error is %v", err)
		}
		if advice := kverr.AdviceOf(err); !strings.HasSuffix(advice, "use a new directory.") {
			t.Errorf("the advice is %q", advice)
		}
	})
}
