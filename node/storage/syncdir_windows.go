package storage

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"

	"kv/internal/safefile"
)

// syncDir makes the names in an open directory durable. Windows flushes only a handle that may write, and opens one on a
// directory only with FILE_FLAG_BACKUP_SEMANTICS.
func syncDir(dir *os.File) error {
	var f *os.File
	err := safefile.Retry(func() (err error) {
		f, err = os.OpenFile(dir.Name(), os.O_RDWR|windows.O_FILE_FLAG_BACKUP_SEMANTICS, 0)
		if errors.Is(err, windows.ERROR_ACCESS_DENIED) {
			f, err = openToAddDirectories(dir.Name())
		}
		return err
	})
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// openToAddDirectories opens a directory with the right to add directories to it, which is enough for a flush. An
// ordinary user has no other right to write in C:\, the parent of a new data directory such as C:\kv.
func openToAddDirectories(path string) (*os.File, error) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return nil, err
	}
	const (
		access = windows.FILE_APPEND_DATA // for a directory, this is FILE_ADD_SUBDIRECTORY
		share  = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
		flags  = windows.FILE_FLAG_BACKUP_SEMANTICS
	)
	handle, err := windows.CreateFile(name, access, share, nil, windows.OPEN_EXISTING, flags, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(handle), path), nil
}
