package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"kv/node/nodetest/testsched"
)

const (
	// imageVariable and volumeVariable make a process of the test binary enter a container before it acts as kv.
	imageVariable, volumeVariable = "KV_TEST_IMAGE", "KV_TEST_VOLUME"
	// serviceUser runs the node in a container, and volumeGroup may write the volume.
	serviceUser, volumeGroup = 65532, 2000
)

func init() {
	if image := os.Getenv(imageVariable); image != "" {
		if err := enterContainer(image, os.Getenv(volumeVariable)); err != nil {
			fmt.Fprintln(os.Stderr, "enter the container:", err)
			os.Exit(98)
		}
	}
}

// enterContainer makes image the read-only root of the process, with volume at /data, and gives up all privileges.
// If the image has /tmp, that is writable.
func enterContainer(image, volume string) error {
	for _, step := range []func() error{
		func() error { return unix.Mount(image, image, "", unix.MS_BIND, "") },
		func() error { return unix.Mount("", image, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, "") },
		func() error { return unix.Mount(volume, filepath.Join(image, "data"), "", unix.MS_BIND, "") },
		func() error {
			if err := unix.Mount("tmpfs", filepath.Join(image, "tmp"), "tmpfs", 0, ""); !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			return nil
		},
		func() error { return syscall.Chroot(image) },
		func() error { return os.Chdir("/") },
		refuseFchmodat2,
		func() error { return syscall.Setgroups([]int{volumeGroup}) },
		func() error { return syscall.Setgid(serviceUser) },
		func() error { return syscall.Setuid(serviceUser) },
		func() error {
			return errors.Join(os.Unsetenv("HOME"), os.Unsetenv("XDG_CONFIG_HOME"), os.Unsetenv("TMPDIR"))
		},
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// refuseFchmodat2 installs the seccomp filter of a container runtime that is older than that system call.
func refuseFchmodat2() error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FCHMODAT2, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if _, _, err := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC, uintptr(unsafe.Pointer(&program))); err != 0 {
		return err
	}
	return nil
}

// container runs kv as Kubernetes does with a restricted pod: as an unprivileged user, in a read-only root that has no
// home, no /tmp and no /proc, with a volume that belongs to root and to a group of the user (fsGroup).
type container struct{ image, volume string }

// newContainer skips the test if this machine does not allow a container.
func newContainer(t testing.TB) container {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root can make a mount namespace and change the user")
	}
	c := container{t.TempDir(), t.TempDir()}
	must(t, errors.Join(os.Chmod(c.image, 0o755), os.Mkdir(filepath.Join(c.image, "data"), 0o755)))
	if out, err := c.command(t, nil, "help").CombinedOutput(); err != nil {
		t.Skipf("cannot make a mount namespace and change the user: %v: %s", err, out)
	}
	must(t, errors.Join(os.Chown(c.volume, 0, volumeGroup), os.Chmod(c.volume, 0o775|fs.ModeSetgid)))
	return c
}

// addToImage adds files and folders that the container's user can read, whatever the umask of the test is.
func (c container) addToImage(t testing.TB, files fs.FS) {
	t.Helper()
	must(t, os.CopyFS(c.image, files))
	must(t, fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Chmod(filepath.Join(c.image, name), 0o755))
	}))
}

func (c container) command(t testing.TB, env []string, args ...string) *exec.Cmd {
	cmd := kvCommand(t, append(env, imageVariable+"="+c.image, volumeVariable+"="+c.volume, "DATA_DIR=/data"), args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	return cmd
}

// start starts a member with its data in the volume.
func (c container) start(t testing.TB, m *member, env []string, args ...string) {
	t.Helper()
	m.dir = c.volume
	args = append([]string{"node", "-node-id", m.name, "-kv-port", fmt.Sprint(m.kv), "-raft-port", fmt.Sprint(m.raft)}, args...)
	m.process = startCommand(t, c.command(t, env, args...))
}

// ownership returns the owner, the group and the mode of a file.
func ownership(t *testing.T, path string) string {
	t.Helper()
	info, err := os.Stat(path)
	must(t, err)
	stat := info.Sys().(*syscall.Stat_t)
	return fmt.Sprintf("%d:%d %s", stat.Uid, stat.Gid, info.Mode())
}

// TestContainer runs a secured member in a container. Then root recovers a cluster from its volume.
func TestContainer(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	c, n1, n2 := newContainer(t), newMember(t, "n1"), newMember(t, "n2")
	must(t, errors.Join(os.Mkdir(filepath.Join(c.volume, ".snapshot"), 0o555), os.Mkdir(filepath.Join(c.volume, "lost+found"), 0o700)))
	inside := func(line string) result {
		return finish(t, c.command(t, []string{"KV_CREDENTIALS=/data/member.pem"}, strings.Fields(line+" -timeout 1m")...))
	}
	c.start(t, n1, nil, "-bootstrap", "-secure")
	n1.ready(t)
	n1.waitWritten(t, "-credentials /data/member.pem")
	n2.start(t, append(n2.environment(), "KV_TOKEN="+strings.TrimSpace(inside("token").out)), "-join", n1.address())
	n2.waitWritten(t, "n2 is a member")
	inside("put k v").expect(t, 0)
	inside("snapshot n1").expect(t, 0)
	n1.kill(t)
	n2.kill(t)

	identity := filepath.Join(c.volume, "member.json")
	must(t, os.Chmod(identity, 0o660))
	volumeBefore, identityBefore := ownership(t, c.volume), ownership(t, identity)
	must(t, os.Remove(filepath.Join(c.volume, "LOCK")))
	kv(t, nil, "recover", "-y", "-data-dir", c.volume).expect(t, 0)
	if got, want := ownership(t, c.volume)+", "+ownership(t, identity), volumeBefore+", "+identityBefore; got != want {
		t.Errorf("the volume and member.json are %s, want %s", got, want)
	}
	must(t, filepath.WalkDir(c.volume, func(path string, _ fs.DirEntry, err error) error {
		ours := !strings.HasSuffix(path, ".snapshot") && !strings.HasSuffix(path, "lost+found") && path != c.volume
		if got := ownership(t, path); ours && !strings.HasPrefix(got, fmt.Sprint(serviceUser, ":", volumeGroup)) {
			t.Errorf("%s is %s", path, got)
		}
		return err
	}))
	c.start(t, n1, nil)
	n1.ready(t)
	inside("get k").expect(t, 0, "v\n")
	n1.kill(t)

	// Missing rights are no reason to give up the data.
	snapshots, _ := filepath.Glob(filepath.Join(c.volume, "snapshots", "*", "*"))
	for _, file := range append(snapshots[max(0, len(snapshots)-2):], filepath.Join(c.volume, "member.key"), filepath.Join(c.volume, "ca.key")) {
		must(t, os.Chown(file, 0, 0))
		r := finish(t, c.command(t, nil, "node"))
		if r.expect(t, 1, "permission denied"); strings.Contains(r.err, "damaged") {
			t.Errorf("%s is root's: %s", file, r.err)
		}
		must(t, os.Chown(file, serviceUser, volumeGroup))
	}
}

// TestImage runs commands with the variables and the directories of the Dockerfile.
func TestImage(t *testing.T) {
	t.Parallel()
	c, n1 := newContainer(t), newMember(t, "n1")
	dockerfile, err := os.ReadFile("../../examples/operate/Dockerfile")
	must(t, err)
	if strings.Contains(string(dockerfile), "mkdir -m 1777 /image/tmp") {
		must(t, os.Mkdir(filepath.Join(c.image, "tmp"), 0o755))
	}
	env := strings.Fields(string(regexp.MustCompile(`(?m)^ENV (.*)`).FindSubmatch(dockerfile)[1]))
	inside := func(args ...string) result { return finish(t, c.command(t, env, append(args, "-timeout=1m")...)) }

	inside("playground", "-nodes=1", "-free-ports", "-c", "put k v").expect(t, 0)
	c.start(t, n1, env, "-bootstrap")
	n1.ready(t)
	inside("health", "-addr", n1.address()).expect(t, 0)
	// Any other file that is missing is a mistake.
	inside("health", "-addr", n1.address(), "-credentials", "/data/member.pem").expect(t, 2, "member.pem")
	env = append(env, "KV_CREDENTIALS=/data/app.pem")
	inside("health", "-addr", n1.address()).expect(t, 2, "app.pem")
}

// TestOwnVolume: the user owns the directory, as under systemd, and root starts the node first.
func TestOwnVolume(t *testing.T) {
	t.Parallel()
	c, n1 := newContainer(t), newMember(t, "n1")
	must(t, cmp.Or(os.Chown(c.volume, serviceUser, serviceUser), os.Chmod(c.volume, 0o755)))
	n1.dir = c.volume
	n1.start(t, n1.environment(), "-bootstrap")
	n1.ready(t)
	n1.kill(t)
	c.start(t, n1, nil)
	n1.ready(t)
	if got, want := ownership(t, c.volume), "65532:65532 drwx------"; got != want {
		t.Errorf("the directory is %s, want %s", got, want)
	}
}
