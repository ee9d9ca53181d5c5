package testsched

import (
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

func TestUse(t *testing.T) {
	runtime.LockOSThread() // the thread ends with the test, and so does its namespace
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		t.Skipf("the process cannot have mounts of its own: %v", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		t.Skipf("the process cannot have mounts of its own: %v", err)
	}
	for _, c := range []struct {
		name, size   string
		flags        uintptr
		tmpdir, want string
	}{
		{name: "large", size: "4g", want: shared},
		{name: "small", size: "64m"},
		{name: "noexec", size: "4g", flags: unix.MS_NOEXEC},
		{name: "read-only", size: "4g", flags: unix.MS_RDONLY},
		{name: "TMPDIR is set", size: "4g", tmpdir: "/var/tmp", want: "/var/tmp"},
	} {
		if err := unix.Mount("shm", shared, "tmpfs", c.flags, "size="+c.size); err != nil {
			t.Fatal(err)
		}
		t.Setenv("TMPDIR", c.tmpdir)
		UseMemoryDir()
		if got := os.Getenv("TMPDIR"); got != c.want {
			t.Errorf("%s: TMPDIR is %q, want %q", c.name, got, c.want)
		}
	}
}
