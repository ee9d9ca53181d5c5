//go:build unix

package job

import (
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// suspend stops our own process group as Ctrl-Z does, and returns when it continues.
func suspend() {
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, syscall.SIGCONT)
	defer signal.Stop(continued)
	// Not SIGTSTP, which we catch, nor SIGSTOP: the kernel discards this signal if no shell could continue the group.
	_ = syscall.Kill(0, syscall.SIGTTIN)
	select {
	case <-continued:
	case <-time.After(100 * time.Millisecond):
	}
}

// foreground returns the process group that has the terminal, 0 without one.
func foreground() int {
	terminal, err := os.Open("/dev/tty")
	if err != nil {
		return 0
	}
	defer terminal.Close()
	group, _ := unix.IoctlGetInt(int(terminal.Fd()), unix.TIOCGPGRP)
	return group
}

// setForeground gives the terminal to a process group. In the background it stops this process until `fg`, unless
// SIGTTOU is ignored.
func setForeground(group int) error {
	terminal, err := os.Open("/dev/tty")
	if err != nil {
		return err
	}
	defer terminal.Close()
	return unix.IoctlSetPointerInt(int(terminal.Fd()), unix.TIOCSPGRP, group)
}

// takeTerminal brings our own process group back to the foreground. This process would have to ignore SIGTTOU for that,
// which Go cannot undo and later programs would inherit. So a child in our group does it, between fork and exec.
func takeTerminal() {
	terminal, err := os.Open("/dev/tty")
	if err != nil {
		return
	}
	defer terminal.Close()
	child := exec.Command("/bin/sh", "-c", ":")
	child.SysProcAttr = &syscall.SysProcAttr{Foreground: true, Pgid: syscall.Getpgrp(), Ctty: int(terminal.Fd())}
	_ = child.Run() // otherwise the shell that has started kv takes the terminal
}
