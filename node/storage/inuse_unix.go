//go:build unix

package storage

import (
	"os"

	"golang.org/x/sys/unix"
)

// isLocked reports whether a lock file is locked. It asks the system, and takes no lock.
func isLocked(f *os.File) bool {
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	err := unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock)
	return err == nil && lock.Type != unix.F_UNLCK
}
