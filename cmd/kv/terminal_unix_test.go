//go:build unix

package main

import (
	"fmt"
	"os/exec"
	"reflect"
	"syscall"
	"testing"

	"golang.org/x/term"

	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/ptytest"
)

// TestSignals: a signal ends the shell while a line is being typed, and the terminal is as it was before.
func TestSignals(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	addr := sharedCluster(t)
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP} {
		t.Run(fmt.Sprint(signal), func(t *testing.T) {
			t.Parallel()
			shell := kvCommand(t, []string{"TERM=xterm", "NO_COLOR=1"}, "repl", addr)
			afterEnter := exec.Command("sh", append([]string{"-c", `read -r line; exec "$@"`, "sh"}, shell.Args...)...)
			afterEnter.Env = shell.Env
			x := ptytest.Start(t, afterEnter, 120)
			state := func() *term.State {
				s, err := term.GetState(int(x.Keys.Fd()))
				must(t, err)
				return s
			}
			before := state()
			x.Press("\r")
			x.Wait(`3/3>$`)
			x.Press("put a")
			x.Wait(`> put a`)
			if reflect.DeepEqual(state(), before) {
				t.Error("the terminal is not in raw mode while a line is being typed")
			}
			must(t, x.Process.Signal(signal))
			x.Exit()
			if !reflect.DeepEqual(state(), before) {
				t.Error("the terminal is not restored")
			}
		})
	}
}
