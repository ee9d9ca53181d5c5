//go:build unix

package main

import (
	"os/exec"
	"syscall"
	"testing"
)

const sigStop, sigContinue = syscall.SIGSTOP, syscall.SIGCONT

func prepareForSignals(*exec.Cmd) {}

func sendSignal(t testing.TB, cmd *exec.Cmd, s syscall.Signal) {
	t.Helper()
	must(t, cmd.Process.Signal(s))
}
