package storage

import (
	"errors"
	"os"
	"slices"
	"strings"

	"kv/internal/safefile"
)

// The data belongs to the owner of FORMAT or, if root creates it, to that of the directory. The process may be another
// user's, as with `sudo kv recover`, and must leave no file that the owner cannot use.

// adopt finds out whose the data is, and closes the directory to others if it is the process's own.
func (d *disk) adopt() error {
	dir, err := d.root.Open(".")
	if err != nil {
		return err
	}
	defer dir.Close()
	info, err := dir.Stat()
	if err != nil {
		return err
	}
	if format, err := d.root.Stat(formatFile); err == nil {
		d.guest = !safefile.IsOwn(format)
	} else {
		d.guest = !safefile.IsOwn(info) && os.Geteuid() == 0
	}
	if !d.guest && safefile.IsOwn(info) {
		_ = dir.Chmod(0o700) // a volume may refuse it, and all in it is closed to others anyway
	}
	return nil
}

// giveAway gives a new file or directory the owner and the permissions of the file that it will replace, or else those
// of the data. It ignores failures: a process that may not change owners shares the data with its owner through a group,
// or through a file system that has no owners.
func (d disk) giveAway(name string) {
	if !d.guest {
		return
	}
	f, err := d.root.Open(d.name(name))
	if err != nil {
		return
	}
	defer f.Close()
	models := []string{formatFile, "."}
	if replaced, ok := strings.CutSuffix(name, tmpSuffix); ok {
		models = slices.Insert(models, 0, d.name(replaced))
	}
	for _, like := range models {
		if model, err := d.root.Open(like); err == nil {
			_ = errors.Join(safefile.Copy(f, model), model.Close())
			return
		}
	}
}
