//go:build slow

package kvtest_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"kv/node/playground"
	"kv/repl/kvtest"
)

func TestRolesWaitForAnElection(t *testing.T) {
	t.Parallel()
	cluster := kvtest.Start(t)
	cluster.Run("kill leader; kill leader")
	if states := cluster.Run("nodes"); strings.Count(states, "killed") != 2 {
		t.Errorf("the nodes are:\n%s", states)
	}
}

// failed is a test that has failed.
type failed struct {
	testing.TB
	log strings.Builder
}

func (*failed) Failed() bool                        { return true }
func (f *failed) Logf(format string, args ...any)   { fmt.Fprintf(&f.log, format, args...) }
func (f *failed) Fatalf(format string, args ...any) { f.Logf(format, args...) }

func TestFailureIsReported(t *testing.T) {
	t.Parallel()
	var f failed
	var dir string
	t.Run("failed", func(t *testing.T) {
		f.TB = t
		cluster := kvtest.StartWith(&f, playground.Config{Nodes: 1, Seed: 7})
		dir = cluster.Nodes()[0].DataDir
		cluster.Run("slow-disk n1 1ms; heal; kill n9")
	})
	for _, want := range []string{`"n9" does not exist`, "healed: slow-disk n1 1ms", "Timeline:", "Seed: 7"} {
		if !strings.Contains(f.log.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, &f.log)
		}
	}
	if _, err := os.Stat(dir); !os.IsNotExist(err) {
		t.Errorf("the data is still there: %v", err)
	}
}
