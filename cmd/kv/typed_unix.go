//go:build unix

package main

import (
	"os"

	"golang.org/x/sys/unix"
)

// isForegroundJob reports whether a shell with job control has started a process in the foreground of a terminal.
// The process then leads the foreground process group, unlike a command of a script. It does not lead the session,
// unlike the command of `ssh -t` or `docker run -t`.
func isForegroundJob(terminal *os.File, pid int) bool {
	foreground, err := unix.IoctlGetInt(int(terminal.Fd()), unix.TIOCGPGRP)
	if err != nil || foreground != pid {
		return false
	}
	session, err := unix.Getsid(0)
	return err == nil && session != pid
}
