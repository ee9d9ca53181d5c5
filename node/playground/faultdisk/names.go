package faultdisk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"kv/internal/safefile"
	"kv/node/storage"
)

// nameChange is a change of the names in a directory that is not durable: a file was created,
// removed or renamed.
type nameChange struct {
	dir  string // where the directory is now
	done bool   // it has ended: a sync of the directory that begins now covers it
	undo func() error
	kept string // what stays in the trash until the change is durable; "" if nothing
	// flushed is set if it is durable as soon as it has ended.
	flushed bool
}

// begin records what a change is about to replace, and returns what to call with its result.
func (d *Disk) begin(op storage.DiskOp) (ended func(error), err error) {
	info, err := os.Lstat(op.Path)
	exists := err == nil
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	nothing := func(error) {}
	switch {
	case op.Kind == storage.Write:
		return d.beginWrite(op.Path, op.File, op.Offset, int64(len(op.Data)))
	case op.Kind == storage.Create && exists:
		return d.beginTruncate(op.Path)
	case op.Kind == storage.Create, op.Kind == storage.Mkdir && !exists:
		return d.beginCreate(op.Path), nil
	case !exists, op.Kind == storage.Mkdir:
		return nothing, nil // it fails, or changes nothing
	case op.Kind == storage.Sync && d.lying:
		return nothing, nil
	case op.Kind == storage.Sync && info.IsDir():
		return d.beginSyncDir(op.Path), nil
	case op.Kind == storage.Sync:
		return d.file(op.Path).beginSync(), nil
	case op.Kind == storage.Rename:
		return d.beginRename(op.Path, op.To)
	case op.Kind == storage.Remove:
		return d.beginRemove(op.Path)
	}
	return nothing, nil
}

func removeAll(path string) error { return safefile.Retry(func() error { return os.RemoveAll(path) }) }

func rename(from, to string) error {
	return safefile.Retry(func() error { return os.Rename(from, to) })
}

// add records a change of names. The result of add drops it if the change failed, and calls then
// otherwise.
func (d *Disk) add(c *nameChange, then func()) (ended func(error)) {
	d.names = append(d.names, c)
	return func(err error) {
		c.done = true
		if err == nil {
			then()
		}
		if err != nil || c.flushed {
			d.drop(c)
		}
	}
}

func (d *Disk) drop(c *nameChange) {
	d.names = slices.DeleteFunc(d.names, func(o *nameChange) bool { return o == c })
	if c.kept != "" { // what was not durable in a directory ends with it
		d.names = slices.DeleteFunc(d.names, func(o *nameChange) bool { _, inside := below(o.dir, c.kept); return inside })
		d.eachBelow(c.kept, func(f *file) { delete(d.files, f.path) })
		_ = os.RemoveAll(c.kept) // it only takes space
	}
}

func (d *Disk) beginCreate(path string) (ended func(error)) {
	f := d.file(path) // follows changes of the name
	f.doomed = d.lying
	undo := func() error { return removeAll(f.path) }
	return d.add(&nameChange{dir: filepath.Dir(path), undo: undo}, func() {})
}

func (d *Disk) beginSyncDir(path string) (ended func(error)) {
	var covered []*nameChange
	for _, c := range d.names {
		if c.done && c.dir == path {
			covered = append(covered, c)
		}
	}
	return func(err error) {
		if err != nil {
			return
		}
		for _, c := range covered {
			d.drop(c)
		}
	}
}

// beginRename keeps what has the new name now, if there is something.
func (d *Disk) beginRename(from, to string) (ended func(error), err error) {
	kept, err := d.keep(to)
	if err != nil {
		return nil, err
	}
	c := &nameChange{dir: filepath.Dir(to), kept: kept}
	c.undo = func() error {
		if err := rename(to, from); err != nil {
			return err
		}
		d.move(to, from)
		return d.bringBack(kept, to)
	}
	return d.add(c, func() {
		if kept != "" {
			d.move(to, kept)
		}
		d.move(from, to)
	}), nil
}

func (d *Disk) beginRemove(path string) (ended func(error), err error) {
	kept, err := d.keep(path)
	if err != nil {
		return nil, err
	}
	c := &nameChange{dir: filepath.Dir(path), kept: kept}
	c.undo = func() error { return d.bringBack(kept, path) }
	return d.add(c, func() { d.move(path, kept) }), nil
}

// keep gives what is at path, if there is something, a second name in the trash.
func (d *Disk) keep(path string) (kept string, err error) {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err := os.MkdirAll(d.trash, 0o700); err != nil {
		return "", err
	}
	d.serial++
	kept = filepath.Join(d.trash, strconv.Itoa(d.serial))
	return kept, filepath.WalkDir(path, func(p string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		to := kept + strings.TrimPrefix(p, path)
		if e.IsDir() {
			return os.Mkdir(to, 0o700)
		}
		if f := d.files[p]; f != nil && f.doomed { // only its name is needed, to undo earlier changes
			return os.WriteFile(to, nil, 0o600)
		}
		return os.Link(p, to)
	})
}

// bringBack gives what is kept its name again.
func (d *Disk) bringBack(kept, path string) error {
	if kept == "" {
		return nil
	}
	if err := errors.Join(removeAll(path), rename(kept, path)); err != nil {
		return err
	}
	d.move(kept, path)
	return nil
}

// move updates the paths of a file, or of a directory and everything in it.
func (d *Disk) move(from, to string) {
	for _, c := range d.names {
		if rest, ok := below(c.dir, from); ok {
			c.dir = to + rest
		}
	}
	var moved []*file
	d.eachBelow(from, func(f *file) {
		delete(d.files, f.path)
		moved = append(moved, f)
	})
	for _, f := range moved {
		rest, _ := below(f.path, from)
		f.path = to + rest
		d.files[f.path] = f
	}
}

func (d *Disk) eachBelow(path string, do func(*file)) {
	for _, f := range d.files {
		if _, ok := below(f.path, path); ok {
			do(f)
		}
	}
}

// below returns the rest of a path that is base or lies in the directory base.
func below(path, base string) (rest string, ok bool) {
	rest, ok = strings.CutPrefix(path, base)
	return rest, ok && (rest == "" || rest[0] == filepath.Separator)
}
