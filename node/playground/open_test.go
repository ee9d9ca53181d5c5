package playground

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/proto/fault"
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

// reopenAfterWipe wipes nodes of a cluster of three, calls meanwhile after it is closed, and opens its directory again.
func reopenAfterWipe(t *testing.T, nodes int, meanwhile func(dir string), wiped ...string) *Cluster {
	c := newCluster(t, 3, nil)
	for _, name := range wiped {
		must(t, c.Kill(testContext(t), name))
		must(t, c.Wipe(testContext(t), name))
	}
	must(t, c.Close())
	meanwhile(c.dir)
	began := time.Now()
	c, err := Open(testContext(t), Config{Dir: c.dir, Nodes: nodes, Tune: forTest(t, nil)})
	must(t, err)
	t.Cleanup(func() { c.Close() })
	if isLost := len(wiped) > 1; c.IsMajorityWiped() != isLost || (isLost && time.Since(began) > time.Second) {
		t.Errorf("without %v, Open takes %v, and IsMajorityWiped is %t", wiped, time.Since(began), !isLost)
	}
	return c
}

func TestOpenRemembersWipedNodes(t *testing.T) {
	t.Parallel()
	for _, wiped := range [][]string{{"n1"}, {"n2", "n3"}, {"n1", "n2"}} {
		testsched.Virtual(t, func(t *testing.T) {
			c := reopenAfterWipe(t, 3, func(string) {}, wiped...)
			for _, name := range wiped {
				if n, err := c.Describe(name); err != nil || n.State != Wiped {
					t.Errorf("%s is %q: %v", name, n.State, err)
				}
			}
		})
	}
}

// Release 0.10.7 leaves no directory of a wiped node.
func TestOpenWithoutDirectoriesOfWipedNodes(t *testing.T) {
	t.Parallel()
	for _, wiped := range [][]string{{"n3"}, {"n2", "n3"}} {
		testsched.Virtual(t, func(t *testing.T) {
			reopenAfterWipe(t, 0, func(dir string) {
				for _, name := range wiped {
					must(t, os.Remove(filepath.Join(dir, name)))
				}
			}, wiped...)
		})
	}
}
