//go:build unix

package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"

	"kv/cmd/kv/internal/target"
	"kv/internal/safefile"
	"kv/internal/words"
)

// workspace is the temporary directory of -run and -serve. It does not outlive this process, even after SIGKILL: a
// script removes it when its input ends. If the script is killed, too, the next playground removes the directory.
type workspace struct {
	dir     string
	temp    *safefile.Temp // of dir
	remover *exec.Cmd
	alive   io.Closer // the input of the remover
}

func newWorkspace() (*workspace, error) {
	temp, err := safefile.TempDir("kv-playground-")
	if err != nil {
		return nil, fmt.Errorf("create the directory of the playground: %w", err)
	}
	w := &workspace{dir: temp.Path, temp: temp}
	w.remover = exec.Command("/bin/sh", "-c", `read -r line; rm -rf -- "$1"`, "kv-watchdog", w.dir)
	w.remover.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // signals for our group must not reach it
	if w.alive, err = w.remover.StdinPipe(); err == nil {
		err = w.remover.Start()
	}
	if err != nil {
		return nil, errors.Join(err, temp.Remove())
	}
	return w, nil
}

func (w *workspace) close() {
	_ = w.temp.Remove() // the remover tries again
	w.alive.Close()
	_ = w.remover.Wait()
}

// environment returns that of the program. In it, `kv` is this very program, and has no credentials for another cluster.
func (w *workspace) environment(v variables) ([]string, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	bin, err := filepath.Abs(filepath.Join(w.dir, "bin"))
	if err := cmp.Or(err, os.Mkdir(bin, 0o700), os.Symlink(self, filepath.Join(bin, "kv"))); err != nil {
		return nil, err
	}
	if err := wrapEtcdctl(bin); err != nil {
		return nil, err
	}
	path := "PATH=" + bin + ":" + cmp.Or(os.Getenv("PATH"), "/usr/local/bin:/usr/bin:/bin")
	return slices.Concat(target.PlaygroundEnvironment(v.Endpoints), v.environment(), []string{path}), nil
}

// etcdctlWrapper is a script that runs the etcdctl whose quoted path takes the place of %s.
const etcdctlWrapper = `#!/bin/sh
# kv playground -run sets ETCDCTL_ENDPOINTS, and etcdctl refuses --endpoints beside that variable.
for argument do
	case $argument in
	--) break ;;
	--endpoints | --endpoints=*) unset ETCDCTL_ENDPOINTS ;;
	esac
done
exec %s "$@"
`

// wrapEtcdctl writes etcdctlWrapper to a directory. Without an etcdctl in PATH it writes nothing, so that a test can
// still find out that etcdctl is missing.
func wrapEtcdctl(dir string) error {
	found, err := exec.LookPath("etcdctl")
	// A shell obeys a relative directory in PATH, but Go programs refuse it, because it may be one like /tmp. The
	// wrapper must not lead them to a file that another user has put there.
	if err != nil && (!errors.Is(err, exec.ErrDot) || !isOwnFile(found)) {
		return nil
	}
	path, err := filepath.Abs(found)
	if err != nil {
		return err
	}
	quoted := words.ShellWord(path)
	return os.WriteFile(filepath.Join(dir, "etcdctl"), fmt.Appendf(nil, etcdctlWrapper, quoted), 0o700)
}

func isOwnFile(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && safefile.IsOwn(info)
}

// shellCommand returns the call that runs the line of -run.
func shellCommand(line string) (*exec.Cmd, error) { return exec.Command("/bin/sh", "-c", line), nil }
