//go:build unix

package job

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// noTerminal is the foreground group of a process without a controlling terminal.
const noTerminal = -1

// foreground returns the process group that has the controlling terminal.
func foreground() int {
	fd, err := openTerminal()
	if err != nil {
		return noTerminal
	}
	defer syscall.Close(fd)
	return foregroundOf(fd)
}

// foregroundOf is foreground if the descriptor is the controlling terminal, and otherwise noTerminal.
func foregroundOf(fd int) int {
	group, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP)
	if err != nil {
		return noTerminal
	}
	return group
}

// setForeground gives the terminal to a process group. Only helpers call it: the process must ignore SIGTTOU, which Go
// cannot undo, and which the later children of kv would inherit.
func setForeground(group int) {
	fd, err := openTerminal()
	if err != nil {
		return
	}
	defer syscall.Close(fd)
	_ = unix.IoctlSetPointerInt(fd, unix.TIOCSPGRP, group) // if the group has ended, the user's shell takes over
}

func openTerminal() (fd int, err error) {
	return syscall.Open("/dev/tty", syscall.O_RDONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
}
