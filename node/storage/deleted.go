package storage

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// A member does not notice by itself that its files were deleted: writes to an open file succeed, and are lost when it
// is closed.

// Emptied reports whether the directory was deleted or emptied after its stores were opened. It is one system call.
func (d *Dir) Emptied() bool { return d.disk.lacks(voteFile, nil) }

// Missing returns the path of a file that the next start needs and that was deleted or replaced after the stores were
// opened, "" for none.
func (d *Dir) Missing(s *Stores) string {
	for name, open := range s.needed() {
		if !d.disk.lacks(name, open) {
			continue
		}
		if _, ok := s.needed()[name]; ok { // or a compaction has just removed it
			return d.disk.path(name)
		}
	}
	return ""
}

// needed returns the names of the files that the next start needs, each with its open file if it is a segment.
func (s *Stores) needed() map[string]*os.File {
	files := map[string]*os.File{formatFile: nil, identityFile: nil, voteFile: nil, filepath.Join(logDir, logMetaFile): nil}
	if newest, ok := s.Snapshots.Newest(); ok {
		files[filepath.Join(snapshotsDir, newest.ID, snapshotMetaFile)] = nil
		files[filepath.Join(snapshotsDir, newest.ID, snapshotStateFile)] = nil
	}
	s.Log.mu.RLock()
	defer s.Log.mu.RUnlock()
	for _, segment := range s.Log.segments {
		files[filepath.Join(logDir, segment.name)] = segment.file
	}
	return files
}

// lacks reports whether it is certain that no file has the name, or another one than open, which may be nil.
func (d disk) lacks(name string, open *os.File) bool {
	if runtime.GOOS == "js" { // nobody else can reach the disk of a browser tab, where each look is costly
		return false
	}
	named, err := d.root.Stat(d.name(name))
	if err != nil || open == nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	opened, err := open.Stat()
	return err == nil && !os.SameFile(named, opened)
}
