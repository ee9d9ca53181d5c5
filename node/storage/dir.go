package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
)

// ErrLocked is wrapped by OpenDir's error when another process has the directory.
var ErrLocked = errors.New("in use by another process")

const formatFile = "FORMAT"

// LockFile is the name of the file that a node keeps open in its data directory.
const LockFile = "LOCK"

// Dir is the data directory of a member, held by this process alone.
type Dir struct {
	disk     disk
	lock     *fileLock
	lockFile *os.File      // open until Close; see showInUse
	format   atomic.Uint32 // see format.go
	close    sync.Once
	err      error // of close
}

// OpenDir creates or opens the data directory at path, for its owner only (0700) unless it is
// another user's, and locks it until Close. It refuses with ErrLocked a directory in use, and any
// with files of another program or in another format. It creates none whose name looks mistyped.
// Changes go through hook, which may be nil.
func OpenDir(path string, hook DiskHook) (_ *Dir, err error) {
	path = filepath.Clean(path)
	if err := makeDir(path); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	root, err := os.OpenRoot(path)
	if err != nil {
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	d := &Dir{disk: disk{root: root, hook: hook}}
	defer func() {
		if err != nil {
			err = errors.Join(err, d.Close())
		}
	}()
	if _, err := d.isNew(); err != nil {
		return nil, err
	}
	if err := d.disk.adopt(); err != nil {
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	if err := d.tryLock(); err != nil {
		return nil, err
	}
	isNew, err := d.isNew() // again: it may have changed before it was locked
	if err != nil {
		return nil, err
	}
	if isNew {
		if err := d.raiseFormat(format5); err != nil {
			return nil, err
		}
	}
	if d.checkUnused() == nil { // the directory of a member may still be refused, so it waits for Stores.Repair
		d.disk.removeUnfinished()
	}
	return d, nil
}

func (d *Dir) tryLock() error {
	// Package flock would follow a symbolic link and create a file at its end; this call fails.
	f, err := d.disk.openFile(LockFile, os.O_CREATE|os.O_RDWR)
	if err != nil {
		return fmt.Errorf("lock data directory: %w", err)
	}
	d.lockFile = f
	d.disk.giveAway(LockFile)
	lock := newFileLock(f.Name())
	ok, err := lock.TryLock()
	if err != nil {
		return fmt.Errorf("lock data directory: %w", err)
	}
	if !ok {
		return fmt.Errorf("data directory %s is %w", d.Path(), ErrLocked)
	}
	d.lock = lock
	showInUse(f)
	return nil
}

// isNew reports whether the directory has no data yet; it changes nothing. A new one may have what
// a crash of OpenDir leaves, and what belongs to its volume.
func (d *Dir) isNew() (bool, error) {
	files, err := d.disk.list()
	if err != nil {
		return false, fmt.Errorf("read data directory: %w", err)
	}
	isNew := true
	for _, f := range files {
		switch f.Name() {
		case LockFile, formatFile + tmpSuffix:
		case formatFile:
			return false, d.readFormat()
		default:
			isNew = isNew && belongsToVolume(f.Name())
		}
	}
	if d.hasFilesOfMember() {
		return false, d.readFormat() // says what to do without the file
	}
	if !isNew {
		return false, fmt.Errorf("%s is not a kv data directory: it has files, but none named %s; choose an empty directory", d.Path(), formatFile)
	}
	return true, nil
}

// hasFilesOfMember reports whether the directory has files that no other program is likely to have.
func (d *Dir) hasFilesOfMember() bool {
	hasIdentity, _ := d.disk.exists(identityFile)
	hasVote, _ := d.disk.exists(voteFile)
	return hasIdentity || hasVote || d.hasSegment()
}

// hasSegment reports whether the folder of the log has a segment, as it still does after an rm without -r.
func (d *Dir) hasSegment() bool {
	info, err := d.disk.root.Stat(logDir)
	if err != nil || !info.IsDir() { // opening a named pipe would block
		return false
	}
	segments, _ := listSegments(d.disk.in(logDir)) // a folder that cannot be read shows nothing
	return len(segments) > 0
}

// Path returns the directory as given to OpenDir, but cleaned.
func (d *Dir) Path() string { return d.disk.root.Name() }

// ReadFile returns the contents of a file of the directory. Errors include fs.ErrNotExist.
func (d *Dir) ReadFile(name string) ([]byte, error) { return d.disk.readFile(name) }

// WriteFile replaces a file of the directory durably and atomically. Only its owner can read it.
func (d *Dir) WriteFile(name string, data []byte) error { return d.disk.replace(name, data) }

// RemoveFile removes a file of the directory durably, if it exists.
func (d *Dir) RemoveFile(name string) error {
	if err := d.disk.remove(name); err != nil {
		return err
	}
	return d.disk.syncNames()
}

// Close unlocks the directory. It is idempotent and safe for concurrent use.
func (d *Dir) Close() error {
	d.close.Do(func() {
		d.err = d.disk.root.Close()
		if d.lockFile != nil {
			d.err = errors.Join(d.lockFile.Close(), d.err)
		}
		if d.lock != nil {
			d.err = errors.Join(d.lock.Unlock(), d.err)
		}
	})
	return d.err
}
