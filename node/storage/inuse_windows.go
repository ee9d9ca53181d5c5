package storage

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"
)

// Windows cannot be asked about a lock; a process can only try to take it. So the lock file has a second lock, on its
// second byte. The first byte has the lock that keeps other nodes out, and isLocked never touches that one.

// lockSecondByte locks the second byte of a file.
func lockSecondByte(f *os.File, flags uint32) error {
	return windows.LockFileEx(windows.Handle(f.Fd()), flags, 0, 1, 0, &windows.Overlapped{Offset: 1})
}

// showInUse lets isLocked see that a lock file is locked, until f is closed. It waits if isLocked is just looking.
func showInUse(f *os.File) {
	_ = lockSecondByte(f, windows.LOCKFILE_EXCLUSIVE_LOCK) // only advice depends on it
}

// isLocked reports whether a lock file is locked.
func isLocked(f *os.File) bool {
	err := lockSecondByte(f, windows.LOCKFILE_FAIL_IMMEDIATELY)
	if err == nil {
		_ = windows.UnlockFileEx(windows.Handle(f.Fd()), 0, 1, 0, &windows.Overlapped{Offset: 1}) // as closing f would
	}
	return errors.Is(err, windows.ERROR_LOCK_VIOLATION)
}
