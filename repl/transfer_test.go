//go:build slow

package repl

import (
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/node/playground/faultnet"
	"kv/repl/print"
)

// TestTransferInSlowMotion: the leader gives up on a transfer before a slow election ends, but the shell does not.
func TestTransferInSlowMotion(t *testing.T) {
	t.Parallel()
	for _, pace := range []string{"0.7s", "1.5s", "3s"} {
		testsched.Virtual(t, func(t *testing.T) {
			// With the instant disk of virtual time, n3 would ask for votes before it answers the leader.
			n := newNewcomer(t, "put a 1", "slow-disk n3 1ms", "hold -pace "+pace)
			n.sees("transfer n3", print.ExitOK, `^n3 \S+ term 3`)
		})
	}
}

// TestTransferBehindWriteInSlowMotion: if a transfer fails because its target still lacks a write, the advice leads on.
func TestTransferBehindWriteInSlowMotion(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		n := newNewcomer(t, "put a 1")
		n.succeeds("hold -pace 3s; put a 2")
		waiting := n.shell.Env.Playground.Network().InFlight()
		write := slices.IndexFunc(waiting, func(m faultnet.Message) bool { return m.Entries > 0 })
		if write < 0 {
			t.Fatalf("both followers have the write: %v", waiting)
		}
		behind := waiting[write].To
		n.sees("transfer "+behind, print.ExitFailed, "Nothing was changed.* Run `release`, and try again.$")
		n.sees("release; transfer "+behind, print.ExitOK, behind+` \S+ term 3`)
	})
}

// TestTransferInSlowMotionEnds: the shell does not wait for ever for a member that dies before it takes over.
func TestTransferInSlowMotionEnds(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		n := newNewcomer(t, "put a 1")
		n.succeeds("hold -pace 3s")
		time.AfterFunc(4*time.Second, func() { // the first step has told n3 to take over
			if err := n.shell.Env.Playground.Kill(t.Context(), "n3"); err != nil {
				t.Error(err)
			}
		})
		a := n.run("transfer n3", time.Hour)
		if a.isInterrupted || a.code != print.ExitUnknown || !strings.Contains(a.text, "has not taken over in time") {
			t.Errorf("exit code %d: %s", a.code, a.text)
		}
	})
}
