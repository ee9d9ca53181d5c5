//go:build unix

package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"kv/internal/safefile"
	"kv/internal/words"
)

// This file is about the temporary directory of -run and -serve.

// defaultPath stands in for an empty $PATH.
const defaultPath = "/usr/local/bin:/usr/bin:/bin"

// startRemover keeps a directory from outliving this process, even after SIGKILL: a script removes it when its input
// ends, or stop is called. If the script is killed, too, the next playground removes the directory.
func startRemover(dir string) (stop func(), _ error) {
	remover := exec.Command("/bin/sh", "-c", `read -r line; rm -rf -- "$1"`, "kv-watchdog", dir)
	remover.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // signals for our group must not reach it
	input, err := remover.StdinPipe()
	if err != nil {
		return nil, err
	}
	return func() {
		input.Close()
		_ = remover.Wait()
	}, remover.Start()
}

// installPrograms puts this program into a directory as kv, and a wrapper of etcdctl.
func installPrograms(bin string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return cmp.Or(os.Symlink(self, filepath.Join(bin, "kv")), wrapEtcdctl(bin))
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
func shellCommand(line string) *exec.Cmd { return exec.Command("/bin/sh", "-c", line) }
