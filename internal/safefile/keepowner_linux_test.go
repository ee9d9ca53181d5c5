package safefile_test

import (
	"io"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"kv/internal/safefile"
	"kv/internal/test/must"
)

// The IDs of two users and of a group that need not exist.
const app, bob, services = 65530, 65531, 65529

// inFolderAsRoot runs a test in a new directory with a mode.
func inFolderAsRoot(t *testing.T, mode fs.FileMode) {
	if os.Geteuid() != 0 {
		t.Skip("only root can act as several users")
	}
	t.Chdir(t.TempDir()) // the other users may not search the directories above
	must.NoError(t, os.Chmod(".", mode))
}

func oldFile(t *testing.T, name string, uid, gid int, mode fs.FileMode) {
	must.NoError(t, os.WriteFile(name, []byte("old"), 0o600), os.Chown(name, uid, gid), os.Chmod(name, mode))
}

// export replaces a file with KeepOwner. meanwhile runs during the write.
func export(name string, meanwhile ...func()) error {
	return safefile.WriteFile(name, safefile.WriteOptions{}, func(w io.Writer) error {
		if err := safefile.KeepOwner(w); err != nil {
			return err
		}
		for _, f := range meanwhile {
			f()
		}
		_, err := io.WriteString(w, "new")
		return err
	})
}

func expectOwner(t *testing.T, name string, uid, gid uint32) {
	t.Helper()
	info, err := os.Stat(name)
	must.NoError(t, err)
	if got := info.Sys().(*syscall.Stat_t); got.Uid != uid || got.Gid != gid {
		t.Errorf("%s belongs to %d:%d, and not to %d:%d", name, got.Uid, got.Gid, uid, gid)
	}
}

func expectRefusal(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("want an error with %q, but got %v", text, err)
	}
}

func TestKeepOwner(t *testing.T) {
	inFolderAsRoot(t, 0o755)
	must.NoError(t, os.Symlink("f", "link"))
	for before, after := range map[fs.FileMode]fs.FileMode{
		0o600: 0o600, 0o640: 0o640, 0o440: 0o440, 0o660: 0o660, 0o644: 0o600, 0o666: 0o600, 0o404: 0o600,
	} {
		for _, name := range []string{"f", "link"} {
			oldFile(t, "f", app, services, before)
			must.NoError(t, export(name))
			expectText(t, "f", "new")
			expectMode(t, "f", after)
			expectOwner(t, "f", app, services)
		}
	}
	must.NoError(t, export("first"))
	expectMode(t, "first", 0o600)
}

func TestKeepOwnerRefusesWhatMayBePlanted(t *testing.T) {
	inFolderAsRoot(t, 0o777|fs.ModeSticky)
	must.NoError(t, os.Mkdir("home", 0o755))
	oldFile(t, "f", bob, bob, 0o600)
	oldFile(t, "home/f", bob, bob, 0o600)
	must.NoError(t, os.Symlink("../f", "home/link"))
	const planted = "belongs to another user"
	expectRefusal(t, export("f"), planted)
	expectRefusal(t, export("home/link"), planted)
	expectRefusal(t, export("late", func() { oldFile(t, "late", bob, bob, 0o600) }), planted)
	expectText(t, "f", "old")
	expectText(t, "late", "old")

	must.NoError(t, os.Chmod(".", 0o777)) // Linux itself may guard the links and pipes of a sticky directory
	must.NoError(t, os.Symlink("home/f", "link"), os.Lchown("link", bob, bob))
	expectRefusal(t, export("link"), planted)
	expectText(t, "home/f", "old")
	must.NoError(t, unix.Mkfifo("pipe", 0o600), os.Chown("pipe", bob, bob))
	reader, err := os.OpenFile("pipe", os.O_RDWR, 0)
	must.NoError(t, err)
	defer reader.Close()
	expectRefusal(t, export("pipe"), planted)

	oldFile(t, "own", 0, services, 0o640)
	must.NoError(t, export("own"))
	expectMode(t, "own", 0o640)
}

func TestKeepOwnerFailsWithoutTheRight(t *testing.T) {
	inFolderAsRoot(t, 0o755)
	must.NoError(t, os.Chown(".", bob, bob))
	oldFile(t, "readable", app, 0, 0o644)
	oldFile(t, "unreadable", app, 0, 0o600)
	oldFile(t, "shared", bob, services, 0o640)
	oldFile(t, "private", bob, services, 0o600)
	runtime.LockOSThread()
	must.NoError(t, unix.Setfsuid(bob)) // for this thread
	defer unix.Setfsuid(0)
	errs := []error{export("readable"), export("unreadable"), export("shared"), export("private")}
	must.NoError(t, unix.Setfsuid(0))

	expectRefusal(t, errs[0], "cannot keep its owner")
	expectRefusal(t, errs[1], "cannot keep its owner")
	expectRefusal(t, errs[2], "cannot keep its group")
	must.NoError(t, errs[3])
	for _, name := range []string{"readable", "unreadable", "shared"} {
		expectText(t, name, "old")
	}
	expectNames(t, ".", "private", "readable", "shared", "unreadable")
}
