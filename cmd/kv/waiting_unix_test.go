//go:build unix

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/ptytest"
)

// shWithKV opens an interactive sh in which kv is a command.
func shWithKV(t *testing.T, address string) *ptytest.Terminal {
	sh, err := exec.LookPath("sh")
	must(t, err)
	program, err := os.Executable()
	must(t, err)
	dir := t.TempDir()
	must(t, os.Symlink(program, filepath.Join(dir, "kv")))
	path := "PATH=" + dir + ":" + os.Getenv("PATH")
	cmd := kvCommand(t, []string{"TERM=xterm", "PS1=sh> ", "ENV=", "KV_ADDR=" + address, path})
	cmd.Path, cmd.Args = sh, []string{"sh", "-i"}
	x := ptytest.Start(t, cmd, 200)
	x.Wait(`^sh>`)
	return x
}

// expectWaitingLine types a read on a cluster that lacks some members. The error replaces the line.
func expectWaitingLine(t *testing.T, address, members string) {
	x := shWithKV(t, address)
	x.Press("kv get a -timeout 1m\r")
	x.Wait(`^waiting for ` + members + ` \(\d+ s; Ctrl-C cancels\)\z`)
	x.Press("\x03")
	x.Wait(`^error: `)
}

// What another program prints during a wait stays on the screen.
func TestWaitingLineSparesOtherOutput(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for name, start := range map[string]string{"single": "kv ", "prompt": "kv repl\r"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			address, key, pipe := sharedCluster(t), "spared/"+name, filepath.Join(t.TempDir(), "pipe")
			must(t, unix.Mkfifo(pipe, 0o600))
			call(t, "", "put", key, "no", "-addr", address).expect(t, 0)
			x := shWithKV(t, address)
			x.Press(fmt.Sprintf("cat '%s' & %s", pipe, start))
			if name == "prompt" {
				x.Wait(` 3/3>$`)
			}
			x.Press("expect get " + key + " == yes within 5m\r")
			x.Wait(`^waiting until`)
			must(t, os.WriteFile(pipe, []byte("step 1\nstep 2\n"), 0o600))
			x.Wait(`step 1\nstep 2\nwaiting until`)
			call(t, "", "put", key, "yes", "-addr", address).expect(t, 0)
			x.Wait(`step 1\nstep 2\n(?s:.*)as expected`)
		})
	}
}

// After Ctrl-Z and bg, the row of the cursor belongs to the shell.
func TestNoWaitingLineInTheBackground(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	address := sharedCluster(t)
	call(t, "", "put", "suspended", "no", "-addr", address).expect(t, 0)
	x := shWithKV(t, address)
	x.Press("stty susp '^Z'; kv expect get suspended == yes within 5m\r")
	x.Wait(`^waiting until`)
	x.Press("\x1a")
	x.Wait(`sh>\z`)
	x.Press("bg; printf 'step %d, ' 1; wait\r")
	x.Wait(`step 1,`)
	call(t, "", "put", "suspended", "yes", "-addr", address).expect(t, 0)
	x.Wait(`as expected`)
	if !strings.Contains(x.Screen(), "step 1, as expected") {
		t.Errorf("the screen shows:\n%s", x.Screen())
	}
}
