//go:build unix

package safefile

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// This file implements KeepOwner.

// refusePlanted returns an error if name, or a link on the way to its file, may have been planted by another user.
func refusePlanted(name string) error {
	for _, step := range linkChain(name) {
		info, err := os.Lstat(step)
		if err != nil {
			continue // a file that does not exist has no owner, and the write reports any other error
		}
		if err := refuseIfPlanted(step, info); err != nil {
			return err
		}
	}
	return nil
}

// refuseIfPlanted returns an error for another user's file in a directory that all may write, such as /tmp. Any user
// can create such a file in order to get the data. Root can read the data anyway.
func refuseIfPlanted(name string, file fs.FileInfo) error {
	if IsOwn(file) || file.Sys().(*syscall.Stat_t).Uid == 0 {
		return nil
	}
	dir, _ := filepath.Split(name)
	info, err := os.Stat(cmp.Or(dir, "."))
	if err != nil || info.Mode().Perm()&0o002 == 0 {
		return about(name, err)
	}
	const text = "%s belongs to another user, and all users may write its directory, " +
		"so anybody may have put it there; delete it, or choose another directory"
	return fmt.Errorf(text, name)
}

// keepOwner gives f, which has mode 0600, the owner and the group of the file that it will replace. f also gets the
// permissions of that file, unless they let all users read.
func keepOwner(f *os.File, name string) error {
	old, err := os.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return about(name, err)
	}
	if err := refuseIfPlanted(name, old); err != nil { // it may have appeared during the write
		return err
	}
	created, err := f.Stat()
	if err != nil {
		return about(name, err)
	}
	have, want, mode := created.Sys().(*syscall.Stat_t), old.Sys().(*syscall.Stat_t), old.Mode().Perm()
	isPublic := mode&0o004 != 0
	if isPublic {
		mode = 0o600
	}
	const refusal = "%s: cannot keep its %s (%w); run this as root, or choose another file"
	if have.Gid != want.Gid {
		if err := f.Chown(-1, int(want.Gid)); err != nil && mode&0o070 != 0 { // a group without rights loses nothing
			return fmt.Errorf(refusal, name, "group", cause(err))
		}
	}
	if model, err := os.Open(name); err == nil {
		defer model.Close()
		if !isPublic {
			copyACL(f, model)
		}
	}
	_ = f.Chmod(mode) // it fails only on a file system without permissions
	if have.Uid != want.Uid {
		if err := f.Chown(int(want.Uid), -1); err != nil {
			return fmt.Errorf(refusal, name, "owner", cause(err))
		}
	}
	return nil
}
