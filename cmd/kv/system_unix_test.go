//go:build unix

package main

import (
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

const sigStop, sigContinue = syscall.SIGSTOP, syscall.SIGCONT

func prepareForSignals(*exec.Cmd) {}

func sendSignal(t testing.TB, cmd *exec.Cmd, s syscall.Signal) {
	t.Helper()
	must(t, cmd.Process.Signal(s))
}

// inShell changes a command of kvCommand so that the system's shell runs a line.
func inShell(_ testing.TB, cmd *exec.Cmd, line string) *exec.Cmd {
	cmd.Path, cmd.Args = "/bin/sh", []string{"sh", "-c", line}
	return cmd
}

// inPlaceOfShell is inShell for a line that calls kv. The process is then kv itself, so the test can kill it.
func inPlaceOfShell(t testing.TB, cmd *exec.Cmd, line string) *exec.Cmd {
	return inShell(t, cmd, "exec env "+line)
}

// endlessFile returns the name of a file that holds up whoever reads it.
func endlessFile(t *testing.T) string {
	pipe := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	return pipe
}
