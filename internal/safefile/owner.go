//go:build unix

package safefile

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// Copy gives a new file or directory the owner, the group, the permissions and, on Linux, the access control list of a
// model. A directory may be searched by those who may read the model, and a file takes no permissions from a directory.
// Copy fails if the process may not give the file away; it has the group and the permissions even then, if the process
// belongs to that group.
func Copy(f, model *os.File) error {
	want, err := model.Stat()
	if err != nil {
		return err
	}
	have, err := f.Stat()
	if err != nil {
		return err
	}
	from, to := have.Sys().(*syscall.Stat_t), want.Sys().(*syscall.Stat_t)
	mode := want.Mode().Perm()
	switch {
	case have.IsDir():
		mode |= mode&0o444>>2 | have.Mode()&fs.ModeSetgid
	case from.Nlink > 1: // another user may have linked a file of root's into the directory
		return fmt.Errorf("%s has other names, so it is not a new file", f.Name())
	case want.IsDir():
		mode = have.Mode().Perm()
	default:
		copyACL(f, model)
	}
	if from.Gid != to.Gid {
		if err := f.Chown(-1, int(to.Gid)); err != nil {
			mode &^= 0o070 // these rights are another group's
		}
	}
	if mode != have.Mode()&(fs.ModePerm|fs.ModeSetgid) {
		if err := f.Chmod(mode); err != nil {
			return err
		}
	}
	if from.Uid != to.Uid {
		return f.Chown(int(to.Uid), -1)
	}
	return nil
}

// IsOwn reports whether a file belongs to the user of the process.
func IsOwn(info fs.FileInfo) bool { return int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid() }
