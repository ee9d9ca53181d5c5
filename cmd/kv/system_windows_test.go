package main

import (
	"errors"
	"os/exec"
	"syscall"
	"testing"

	"golang.org/x/sys/windows"
)

// Windows has no signals that freeze a process and let it continue.
const sigStop, sigContinue syscall.Signal = -1, -2

// prepareForSignals gives a process a group of its own, so that Ctrl-Break can reach it alone.
func prepareForSignals(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: windows.CREATE_NEW_PROCESS_GROUP}
}

// sendSignal does what is nearest to a signal. It skips the rest of the test if Windows has nothing like it.
func sendSignal(t testing.TB, cmd *exec.Cmd, s syscall.Signal) {
	t.Helper()
	switch s {
	case syscall.SIGKILL:
		must(t, cmd.Process.Kill())
	case syscall.SIGINT, syscall.SIGTERM:
		err := windows.GenerateConsoleCtrlEvent(windows.CTRL_BREAK_EVENT, uint32(cmd.Process.Pid))
		if errors.Is(err, windows.ERROR_INVALID_HANDLE) || errors.Is(err, windows.ERROR_INVALID_ACCESS) {
			t.Skip("the rest of the test needs a console, through which Ctrl-Break reaches a process")
		}
		must(t, err)
	default:
		t.Skip("the rest of the test needs a signal that Windows does not have")
	}
}
