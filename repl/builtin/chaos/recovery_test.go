//go:build slow

package chaos

import (
	"errors"
	"strings"
	"testing"
	"time"

	"kv/node/consensus"
	"kv/node/members/safeguard"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	"kv/repl/print"
)

// A node that does not run has no data to compare. That is neither agreement nor a difference.
func TestCompareNodesThatDoNotRun(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		r := startRun(t)
		for _, name := range r.names() {
			if err := r.cluster.Kill(t.Context(), name); err != nil {
				t.Fatal(err)
			}
			err := r.compare(t.Context())
			isVerdict := errors.As(err, new(*print.VerdictError))
			if err == nil || isVerdict || !strings.Contains(err.Error(), "n1 does not run") {
				t.Errorf("after %s was killed: %v", name, err)
			}
		}
	})
}

// Such a node never starts again, so waiting for it does not help.
func TestDivergedNodeFailsTheRunAtOnce(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		r := startRun(t)
		r.load = &loadFlags{keys: 1}
		n2, err := r.cluster.Describe("n2")
		if err := errors.Join(err, r.cluster.Stop(t.Context(), "n2")); err != nil {
			t.Fatal(err)
		}
		dir, err := storage.OpenDir(n2.DataDir, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(safeguard.ReadMark(dir, "n2").Stop(consensus.ErrDiverged), dir.Close()); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		err = r.heal(t.Context())
		if got := r.verdict(err).Error(); !strings.HasPrefix(got, "FAIL  n2 has stopped to protect its data") {
			t.Errorf("the verdict is %s", got)
		}
		if waited := time.Since(began); waited >= recoverTimeout {
			t.Errorf("chaos has waited for %s", waited)
		}
	})
}
