//go:build unix

package ptytest

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/creack/pty"
)

// settings let keys wait that are pressed while no line is being read. All but Ctrl-C reach the next
// line, and none is echoed, so that no test depends on when a prompt comes.
// -iexten turns off Ctrl-V and Ctrl-O. BusyBox's stty does not know the usual name of Ctrl-O, discard.
const settings = "-echo -ixon -iexten eof undef erase undef kill undef werase undef rprnt undef susp undef quit undef"

func startOnDevice(t testing.TB, cmd *exec.Cmd, columns, rows int) device {
	t.Helper()
	keys, tty := open(t)
	defer tty.Close()
	if err := pty.Setsize(tty, &pty.Winsize{Rows: uint16(rows), Cols: uint16(columns)}); err != nil {
		t.Fatal(err)
	}
	stty := exec.Command("stty", strings.Fields(settings)...)
	stty.Stdin = tty
	if message, err := stty.CombinedOutput(); err != nil {
		t.Fatalf("stty: %v, %s", err, message)
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return device{
		keys: keys, output: keys, hangUp: keys.Close,
		wait: func() { _ = cmd.Wait() },
		kill: func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) },
	}
}

// open returns both sides of a new terminal. Closing the side of the person takes effect at once, also
// while it is being read.
func open(t testing.TB) (keys, tty *os.File) {
	t.Helper()
	blocking, tty, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer blocking.Close()
	syscall.ForkLock.RLock()
	fd, err := syscall.Dup(int(blocking.Fd()))
	syscall.CloseOnExec(fd)
	syscall.ForkLock.RUnlock()
	if err == nil {
		err = syscall.SetNonblock(fd, true)
	}
	if err != nil {
		t.Fatal(err)
	}
	return os.NewFile(uintptr(fd), blocking.Name()), tty
}
