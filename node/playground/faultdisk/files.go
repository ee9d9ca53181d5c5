package faultdisk

import (
	"errors"
	"io"
	"os"
	"slices"
)

// file is a file with bytes that are not durable.
type file struct {
	path    string // where it is now: in the trash once it is removed or replaced
	pending []*overwrite
	// doomed is set for a file that was created while the disk lies. A power cut removes it, so its content is not
	// kept, which would take ever more space.
	doomed bool
}

// overwrite is what a write has replaced. Lose puts it back, the newest first.
type overwrite struct {
	offset int64
	old    []byte
	size   int64 // of the file, before
	done   bool  // the write has ended: a sync that begins now covers it
}

// file returns the file at a path. Its content is durable if there were no changes yet.
func (d *Disk) file(path string) *file {
	f := d.files[path]
	if f == nil {
		f = &file{path: path}
		d.files[path] = f
	}
	return f
}

func (d *Disk) beginWrite(path string, open *os.File, offset, n int64) (ended func(error), err error) {
	f := d.file(path)
	if f.doomed {
		return func(error) {}, nil
	}
	info, err := open.Stat()
	if err != nil {
		return nil, err
	}
	w := &overwrite{offset: offset, size: info.Size()}
	if n = min(n, w.size-offset); n > 0 {
		w.old = make([]byte, n)
		if _, err := open.ReadAt(w.old, offset); err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
	}
	f.pending = append(f.pending, w)
	return func(error) { w.done = true }, nil
}

// beginTruncate is for a file that is created again, and so emptied.
func (d *Disk) beginTruncate(path string) (ended func(error), err error) {
	old, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	w := &overwrite{old: old, size: int64(len(old))}
	f := d.file(path)
	f.pending = append(f.pending, w)
	return func(error) { w.done = true }, nil
}

// beginSync covers the writes that have ended by now.
func (f *file) beginSync() (ended func(error)) {
	covered := slices.DeleteFunc(slices.Clone(f.pending), func(w *overwrite) bool { return !w.done })
	return func(err error) {
		if err == nil {
			f.pending = slices.DeleteFunc(f.pending, func(w *overwrite) bool { return slices.Contains(covered, w) })
		}
	}
}

// revert puts back what is not durable.
func (f *file) revert() error {
	if len(f.pending) == 0 {
		return nil
	}
	open, err := os.OpenFile(f.path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	for i := len(f.pending) - 1; i >= 0 && err == nil; i-- {
		w := f.pending[i]
		if err = open.Truncate(w.size); err == nil {
			_, err = open.WriteAt(w.old, w.offset)
		}
	}
	return errors.Join(err, open.Close())
}
