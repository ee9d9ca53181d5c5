package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"strings"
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
			t.Skip("the rest of the test needs Ctrl-Break, which takes a console, and which Wine 8 cannot send")
		}
		must(t, err)
	default:
		t.Skip("the rest of the test needs a signal that Windows does not have")
	}
}

// inShell changes a command of kvCommand so that cmd.exe runs a line.
func inShell(t testing.TB, cmd *exec.Cmd, line string) *exec.Cmd {
	shell := shellCommand(line)
	cmd.Path, cmd.SysProcAttr.CmdLine = shell.Path, shell.SysProcAttr.CmdLine
	return cmd
}

// inPlaceOfShell is inShell for a line that calls kv. The process is then kv itself, so the test can kill it. As in
// PowerShell, the output of a command takes the place of $(COMMAND).
func inPlaceOfShell(t testing.TB, cmd *exec.Cmd, line string) *exec.Cmd {
	cmd.SysProcAttr.CmdLine = regexp.MustCompile(`\$\(.*\)`).ReplaceAllStringFunc(line, func(call string) string {
		inner := kvCommand(t, cmd.Env)
		inner.Dir = cmd.Dir
		r := finish(t, inShell(t, inner, call[len("$("):len(call)-1]))
		r.expect(t, 0)
		return strings.TrimSpace(r.out)
	})
	return cmd
}

// endlessFile returns the name of a file that holds up whoever reads it.
func endlessFile(t *testing.T) string {
	name := fmt.Sprint(`\\.\pipe\kv-test-`, rand.Uint64())
	pipe, err := windows.CreateNamedPipe(windows.StringToUTF16Ptr(name), windows.PIPE_ACCESS_OUTBOUND,
		windows.PIPE_TYPE_BYTE, 1, 0, 0, 0, nil)
	must(t, err)
	t.Cleanup(func() { windows.CloseHandle(pipe) })
	return name
}

// The output of a node is full from the start, and then its reader ends.
func TestNodeOutlivesItsOutput(t *testing.T) {
	t.Parallel()
	const size = 4096
	var r, w windows.Handle
	must(t, windows.CreatePipe(&r, &w, nil, size))
	output := os.NewFile(uintptr(w), "output")
	must(t, errOf(output.Write(make([]byte, size))))
	n1, c := startWithFullOutput(t, output)

	must(t, windows.CloseHandle(r))
	kv(t, nil, "snapshot", "n1", "-addr", n1.address()).expect(t, 0) // which is logged
	put(t, c, "k", "without an output")
}
