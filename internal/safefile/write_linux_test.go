package safefile_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"kv/internal/safefile"
	"kv/internal/test/must"
)

// aclFor returns an access control list that lets another user read; see linux/posix_acl_xattr.h.
func aclFor(uid uint32) []byte {
	type entry struct {
		Tag, Rights uint16
		ID          uint32
	}
	const nobody = ^uint32(0)
	list, _ := binary.Append([]byte{2, 0, 0, 0}, binary.LittleEndian, []entry{{1, 6, nobody}, {2, 4, uid}, {4, 0, nobody}, {16, 4, nobody}, {32, 0, nobody}})
	return list
}

// A file keeps its list, and gets none from its directory.
func TestACLStays(t *testing.T) {
	t.Parallel()
	const access = "system.posix_acl_access"
	dir := t.TempDir()
	with, without := filepath.Join(dir, "with"), filepath.Join(dir, "without")
	must.NoError(t, write(with, "old"), write(without, "old"), os.Chmod(without, 0o640))
	if err := unix.Setxattr(with, access, aclFor(1234), 0); err != nil {
		t.Skipf("the file system has no access control lists: %v", err)
	}
	must.NoError(t, unix.Setxattr(dir, "system.posix_acl_default", aclFor(5678), 0))
	must.NoError(t, write(with, "new"), write(without, "new"))
	list := make([]byte, 100)
	if n, err := unix.Getxattr(with, access, list); err != nil || !bytes.Equal(list[:n], aclFor(1234)) {
		t.Errorf("the list is %x: %v", list, err)
	}
	if _, err := unix.Getxattr(without, access, list); !errors.Is(err, unix.ENODATA) {
		t.Errorf("the file has the list of its directory: %v", err)
	}
	expectMode(t, without, 0o640)
}

func TestDeviceIsWrittenInto(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	null, link := filepath.Join(dir, "null"), filepath.Join(dir, "link")
	if err := errors.Join(unix.Mknod(null, unix.S_IFCHR, int(unix.Mkdev(1, 3))), os.WriteFile(null, nil, 0)); err != nil {
		t.Skipf("the process cannot have a null device of its own: %v", err)
	}
	must.NoError(t, os.Chmod(null, 0o666), os.Symlink(null, link), write(link, "text"))
	expectMode(t, null, fs.ModeDevice|fs.ModeCharDevice|0o666)
	expectNames(t, dir, "link", "null")
}

// The here-string of a shell may be such a file. Linux gives it a name that another file can have.
func TestDeletedFileIsRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	f, err := os.Create(filepath.Join(dir, "app.pem"))
	must.NoError(t, err)
	defer f.Close()
	descriptor, namesake := fmt.Sprint("/proc/self/fd/", f.Fd()), f.Name()+" (deleted)"

	must.NoError(t, write(descriptor, "first")) // the file still has its name, and loses it here
	expectText(t, f.Name(), "first")
	if err := write(descriptor, "second"); err == nil {
		t.Error("a deleted file was replaced")
	}
	expectNames(t, dir, "app.pem")

	must.NoError(t, write(namesake, "copy"))
	if err := write(descriptor, "third"); err == nil {
		t.Error("a deleted file with a namesake was replaced")
	}
	expectText(t, namesake, "copy")
	expectText(t, f.Name(), "first")
}

func TestMountedFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "f")
	must.NoError(t, write(file, "old"))
	runtime.LockOSThread() // the thread ends with the test, and so does its namespace
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		t.Skipf("the process cannot have mounts of its own: %v", err)
	}
	must.NoError(t, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	must.NoError(t, unix.Mount(file, file, "", unix.MS_BIND, ""))
	defer unix.Unmount(file, 0)
	if err := write(file, "new"); err == nil || !strings.Contains(err.Error(), "mount its directory") {
		t.Errorf("got %v", err)
	}
	expectText(t, file, "old")
	expectNames(t, dir, "f")
}

func TestFileOfAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can act as two users")
	}
	t.Chdir(t.TempDir()) // the other user may not search the directories above
	must.NoError(t, os.Chmod(".", 0o777), write("f", "old"), os.Chmod("f", 0o644), os.Mkdir("closed", 0o755))
	must.NoError(t, os.Chmod("closed", 0o755)) // whatever the umask is
	runtime.LockOSThread()
	must.NoError(t, unix.Setfsuid(65532)) // for this thread
	defer unix.Setfsuid(0)
	err := safefile.WriteFile("f", safefile.WriteOptions{SameOwner: true}, func(io.Writer) error { return nil })
	if !errors.Is(err, fs.ErrPermission) || !strings.Contains(err.Error(), "f: cannot keep its owner") {
		t.Errorf("got %v", err)
	}
	expectText(t, "f", "old")
	must.NoError(t, write("f", "new"))
	expectText(t, "f", "new")
	expectMode(t, "f", 0o644)
	if err := write("closed/f", ""); !errors.Is(err, fs.ErrPermission) || !strings.Contains(err.Error(), "in its directory") {
		t.Errorf("got %v", err)
	}
	expectNames(t, ".", "closed", "f")
}

// A pipe stands in for a file whose sync fails: it takes writes, but no sync.
func TestFailedSyncKeepsTheOldFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "backup")
	reader, pipe, err := os.Pipe()
	if err := errors.Join(err, os.WriteFile(name, []byte("old"), 0o600)); err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	defer pipe.Close()
	err = safefile.WriteFile(name, safefile.WriteOptions{}, func(w io.Writer) error {
		if err := unix.Dup3(int(pipe.Fd()), int(safefile.FileOf(w).Fd()), unix.O_CLOEXEC); err != nil {
			t.Fatal(err)
		}
		_, err := io.WriteString(w, "new")
		return err
	})
	if data, _ := os.ReadFile(name); !errors.Is(err, unix.EINVAL) || string(data) != "old" {
		t.Errorf("the result is %v, and the file has %q", err, data)
	}
}
