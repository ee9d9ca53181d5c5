//go:build unix

package waiting

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// isInBackground reports whether another job has the terminal now, as after Ctrl-Z and `bg`.
func isInBackground(terminal io.Writer) bool {
	f, ok := terminal.(*os.File)
	if !ok {
		return false
	}
	foreground, err := unix.IoctlGetInt(int(f.Fd()), unix.TIOCGPGRP)
	own, _ := unix.Getpgid(0) // it cannot fail for this process
	return err == nil && foreground != own
}
