package safefile

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/windows"
)

// On Windows, the lock is a handle that may read. While it is open, nobody gets a handle that forbids reading.

// hold locks a new file or directory, and returns a handle that keeps the lock after f is closed. That handle does not
// prevent a rename or a removal. hold returns errTaken if removeUnlessHeld was faster.
func hold(f *os.File) (*os.File, error) {
	lock, err := openSharing(f.Name(), windows.FILE_SHARE_READ|windows.FILE_SHARE_WRITE|windows.FILE_SHARE_DELETE)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errTaken
	}
	return lock, err
}

// removeUnlessHeld removes a file or directory on which no process has the lock of hold.
func removeUnlessHeld(path string) {
	f, err := openSharing(path, windows.FILE_SHARE_DELETE)
	if err != nil {
		return
	}
	// A directory cannot be listed until f is closed. The new name keeps it from a process that has just created it.
	claimed := fmt.Sprintf("%s%.16s.tmp", path[:len(path)-16-len(".tmp")], rand.Text())
	err = os.Rename(path, claimed)
	f.Close()
	if err == nil {
		_ = os.RemoveAll(claimed)
	}
}

// openSharing opens a file or directory for reading. share says what others may do with it meanwhile.
func openSharing(path string, share uint32) (*os.File, error) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return nil, err
	}
	const flags = windows.FILE_FLAG_BACKUP_SEMANTICS | windows.FILE_FLAG_OPEN_REPARSE_POINT
	handle, err := windows.CreateFile(name, windows.GENERIC_READ, share, nil, windows.OPEN_EXISTING, flags, 0)
	if err != nil {
		return nil, &fs.PathError{Op: "lock", Path: path, Err: err}
	}
	return os.NewFile(uintptr(handle), path), nil
}
