package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// Inspect returns the identity of a data directory, and whether a process has opened the directory. Unlike OpenDir, it
// creates and changes nothing, and keeps no node from opening the directory. Errors include fs.ErrNotExist, also for a
// directory that no node has used.
//
// On Linux and Windows, it does not see a process of a release before 0.7.0.
func Inspect(path string) (id Identity, inUse bool, err error) {
	root, err := os.OpenRoot(path)
	if err != nil {
		return Identity{}, false, fmt.Errorf("open data directory: %w", err)
	}
	d := &Dir{disk: disk{root: root}}
	defer func() { err = errors.Join(err, d.Close()) }()
	if err := d.readFormat(); err != nil {
		return Identity{}, false, err
	}
	if f, err := root.Open(LockFile); err == nil {
		defer f.Close()
		inUse = isLocked(f)
	}
	id, err = d.Identity()
	return id, inUse, err
}

// HasIdentity reports whether a node has stored its identity in a directory, even if that file is damaged.
func HasIdentity(path string) bool { return has(path, identityFile) }

// HasLog reports whether a node has created its log in a directory.
func HasLog(path string) bool { return has(path, logDir) }

func has(dir, name string) bool {
	_, err := os.Stat(filepath.Join(dir, name))
	return err == nil
}
