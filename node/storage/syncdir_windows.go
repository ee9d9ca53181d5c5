package storage

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"

	"kv/proto/owner"
)

// syncDir makes the names in an open directory durable. Windows flushes only a handle that may write, and opens one on a
// directory only with FILE_FLAG_BACKUP_SEMANTICS.
func syncDir(dir *os.File) error {
	var f *os.File
	err := owner.Retry(func() (err error) {
		f, err = os.OpenFile(dir.Name(), os.O_RDWR|windows.O_FILE_FLAG_BACKUP_SEMANTICS, 0)
		return err
	})
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
