package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"kv/internal/safefile"
	"kv/node/speed"
	"kv/node/storage/nosync"
)

// OpKind is a kind of change to the disk.
type OpKind string

// All changes that a member makes to its data directory.
const (
	Create OpKind = "create" // a file; an existing one is emptied
	Write  OpKind = "write"  // bytes into a file
	Sync   OpKind = "sync"   // make a file, or the names in a directory, durable
	Rename OpKind = "rename" // a file or directory, over what has the new name
	Remove OpKind = "remove" // a file, or a directory with everything in it
	Mkdir  OpKind = "mkdir"  // a directory
)

// DiskOp is one change to the disk.
type DiskOp struct {
	Kind OpKind
	// Path is of the file or directory, and To is its new path, of Rename.
	Path, To string
	// File is open: the file of Write and Sync.
	File *os.File
	// Offset, in bytes, and Data are of Write. Data is valid until the operation ends.
	Offset int64
	Data   []byte
}

// DiskHook injects faults into the disk of a member. It is called before each change,
// and may take its time. If it returns an error, the change fails with it and is not made.
// Otherwise done, if it is not nil, is called with the result of the change, and returns the one
// that the member sees. A hook must be safe for concurrent use; a nil one does nothing.
type DiskHook func(op DiskOp) (done func(error) error, err error)

// Before returns a hook that calls check before h. An error of check is that of the change.
func (h DiskHook) Before(check func(op DiskOp) error) DiskHook {
	return func(op DiskOp) (func(error) error, error) {
		if err := check(op); err != nil {
			return nil, err
		}
		if h == nil {
			return nil, nil
		}
		return h(op)
	}
}

// disk is a directory within the data directory. Its methods take names in that directory. They
// never follow a symbolic link out of the data directory, which another user may have prepared.
type disk struct {
	root  *os.Root
	dir   string // within root
	guest bool   // the data belongs to another user; see giveAway
	hook  DiskHook
	timer *stopwatch       // times each change; nil if no caller waits for them
	syncs *speed.Histogram // of files; nil if no caller waits for them
	slow  *speed.Disk      // the same
}

// flush makes the system call of a sync, which is datasync or syncDir, unless a test has called testsched.SkipSyncs.
func flush(f *os.File, call func(*os.File) error) error {
	if nosync.Enabled.Load() {
		_, err := f.Stat() // like a sync, it fails if the file is closed
		return err
	}
	return call(f)
}

// tmpSuffix marks what a crash may leave unfinished.
const tmpSuffix = ".tmp"

// in returns the directory called name.
func (d disk) in(name string) disk {
	d.dir = d.name(name)
	return d
}

// untimed returns the same disk for changes that no caller waits for.
func (d disk) untimed() disk {
	d.timer, d.syncs, d.slow = nil, nil, nil
	return d
}

func (d disk) name(name string) string { return filepath.Join(d.dir, name) }

// path returns the path of a file for messages and hooks.
func (d disk) path(name string) string { return filepath.Join(d.root.Name(), d.name(name)) }

// run makes a change.
func (d disk) run(op DiskOp, change func() error) error {
	d.timer.start()
	defer d.timer.stop()
	if d.hook == nil {
		return change()
	}
	done, err := d.hook(op)
	if err != nil {
		return &fs.PathError{Op: string(op.Kind), Path: op.Path, Err: err}
	}
	err = change()
	if done != nil {
		err = done(err)
	}
	return err
}

// open opens an existing file for reading and writing.
func (d disk) open(name string) (*os.File, error) { return d.openFile(name, os.O_RDWR) }

func (d disk) openFile(name string, flag int) (f *os.File, err error) {
	err = safefile.Retry(func() error {
		f, err = d.root.OpenFile(d.name(name), flag, 0o600)
		return err
	})
	return f, err
}

// create makes an empty file.
func (d disk) create(name string) (f *os.File, err error) {
	err = d.run(DiskOp{Kind: Create, Path: d.path(name)}, func() error {
		if f, err = d.openFile(name, os.O_CREATE|os.O_TRUNC|os.O_RDWR); err == nil {
			d.giveAway(name)
		}
		return err
	})
	if err != nil && f != nil { // by the hook
		return nil, errors.Join(err, f.Close())
	}
	return f, err
}

func (d disk) writeAt(f *os.File, data []byte, offset int64) error {
	return d.run(DiskOp{Kind: Write, Path: f.Name(), File: f, Offset: offset, Data: data}, func() error {
		_, err := f.WriteAt(data, offset)
		return err
	})
}

// sync makes the bytes of a file durable, and what reading them needs of its metadata.
func (d disk) sync(f *os.File) error {
	began, beganAwake := time.Now(), d.timer.now()
	defer func() {
		d.syncs.Add(time.Since(began), 1)
		d.slow.Note(d.timer.now() - beganAwake)
	}()
	return d.run(DiskOp{Kind: Sync, Path: f.Name(), File: f}, func() error {
		for {
			if err := flush(f, datasync); err == nil {
				return nil
			} else if !errors.Is(err, syscall.EINTR) {
				return fmt.Errorf("sync %s: %w", f.Name(), err)
			}
		}
	})
}

// syncNames makes the names in the directory durable.
func (d disk) syncNames() error {
	f, err := d.openFile(".", os.O_RDONLY)
	if err != nil {
		return err
	}
	err = d.run(DiskOp{Kind: Sync, Path: d.path("."), File: f}, func() error { return flush(f, syncDir) })
	return errors.Join(err, f.Close())
}

func (d disk) rename(from, to string) error {
	return d.run(DiskOp{Kind: Rename, Path: d.path(from), To: d.path(to)}, func() error {
		return safefile.Retry(func() error { return d.root.Rename(d.name(from), d.name(to)) })
	})
}

func (d disk) remove(name string) error {
	return d.run(DiskOp{Kind: Remove, Path: d.path(name)}, func() error {
		return safefile.Retry(func() error { return d.root.RemoveAll(d.name(name)) })
	})
}

// mkdir makes a directory durable, unless it exists.
func (d disk) mkdir(name string) error {
	err := d.run(DiskOp{Kind: Mkdir, Path: d.path(name)}, func() error {
		err := d.root.Mkdir(d.name(name), 0o700)
		if err == nil {
			d.giveAway(name)
		}
		return err
	})
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return d.syncNames()
}

func (d disk) readFile(name string) (data []byte, err error) {
	err = safefile.Retry(func() error {
		data, err = d.root.ReadFile(d.name(name))
		return err
	})
	return data, err
}

// list returns what is in the directory, by name.
func (d disk) list() ([]fs.DirEntry, error) {
	return fs.ReadDir(d.root.FS(), filepath.ToSlash(d.name(".")))
}

// exists reports whether there is a file or directory with that name.
func (d disk) exists(name string) (bool, error) {
	_, err := d.root.Lstat(d.name(name))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// replace makes data the content of a file. After a crash the file has the old bytes or the new.
// Two calls for one name must not run at the same time.
func (d disk) replace(name string, data []byte) error {
	f, err := d.create(name + tmpSuffix)
	if err != nil {
		return err
	}
	if err = d.writeAt(f, data, 0); err == nil {
		err = d.sync(f)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := d.rename(name+tmpSuffix, name); err != nil {
		return err
	}
	return d.syncNames()
}

// removeUnfinished removes the temporary files of calls of replace that a crash has interrupted. The caller holds the
// data directory. A file without the one that it was to replace may be somebody else's; if it is ours, the next attempt
// overwrites it. Errors are ignored, because a leftover only takes space.
func (d disk) removeUnfinished() {
	files, _ := d.list()
	for _, f := range files {
		name, isTemporary := strings.CutSuffix(f.Name(), tmpSuffix)
		if !isTemporary || !f.Type().IsRegular() || belongsToVolume(f.Name()) {
			continue
		}
		if replaces, _ := d.exists(name); replaces {
			_ = d.remove(f.Name())
		}
	}
}

// stickyFailure keeps the first fatal error. After it, the store refuses every call: the kernel
// forgets what it could not write, so that a later success would say nothing.
type stickyFailure struct {
	onFatal  func(error)
	first    atomic.Pointer[error]
	reported atomic.Bool // not a sync.Once: onFatal may wait for another caller of report
}

func (s *stickyFailure) err() error {
	if p := s.first.Load(); p != nil {
		return *p
	}
	return nil
}

// fail keeps err, unless it is nil or there is one already, and returns the first.
func (s *stickyFailure) fail(err error) error {
	if err != nil {
		s.first.CompareAndSwap(nil, &err)
	}
	return s.err()
}

// report calls onFatal after the first failure, once. Call it without locks.
func (s *stickyFailure) report() {
	if err := s.err(); err != nil && s.onFatal != nil && s.reported.CompareAndSwap(false, true) {
		s.onFatal(err)
	}
}

// epoch keeps a stopwatch on the monotonic clock.
var epoch = time.Now()

// stopwatch times what one goroutine waits for. A nil one does nothing.
type stopwatch struct {
	since atomic.Int64         // ns on the clock, 0 while it is stopped
	clock func() time.Duration // nil: the time since epoch
}

func (s *stopwatch) now() time.Duration {
	if s != nil && s.clock != nil {
		return s.clock()
	}
	return time.Since(epoch)
}

func (s *stopwatch) start() {
	if s != nil {
		s.since.Store(cmp.Or(int64(s.now()), 1))
	}
}

func (s *stopwatch) stop() {
	if s != nil {
		s.since.Store(0)
	}
}

func (s *stopwatch) elapsed() time.Duration {
	since := s.since.Load()
	if since == 0 {
		return 0
	}
	return max(0, s.now()-time.Duration(since))
}
