package storage

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"
)

// isLocked reports whether a lock file is locked. It takes no lock: Windows refuses to read a byte that is locked.
func isLocked(f *os.File) bool {
	_, err := f.ReadAt(make([]byte, 1), 0)
	return errors.Is(err, windows.ERROR_LOCK_VIOLATION)
}
