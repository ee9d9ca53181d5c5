//go:build kubernetes && linux

package kubernetes

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	repository = "../../.."
	// chart is also the directory of the Dockerfile.
	chart = repository + "/examples/operate"
	// scratch has all files of the test. It is a file system in memory that no other process sees.
	scratch = "/run"
	// timeout bounds each wait.
	timeout = 5 * time.Minute
)

var (
	program    = flag.String("kv", "", "the absolute `path` of kv, statically linked")
	oldProgram = flag.String("old-kv", "", "the absolute `path` of the last release, statically linked")
	oldChart   = flag.String("old-chart", "", "the absolute `path` of the last release's chart")
)

// TestMain runs the tests in new namespaces for the network, mounts and processes. They have no route outside, and the
// kernel removes all that is in them, however the test ends.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "kubectl" {
		os.Exit(kubectl(os.Args[1:]))
	}
	const marker = "KV_TEST_ISOLATED"
	if os.Getenv(marker) != "" && os.Getpid() == 1 {
		os.Exit(m.Run())
	}
	cmd := exec.Command(os.Args[0], os.Args[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), marker+"=1"), os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:   syscall.CLONE_NEWNET | syscall.CLONE_NEWPID,
		Unshareflags: syscall.CLONE_NEWNS,
		Pdeathsig:    syscall.SIGKILL,
	}
	if err := cmd.Run(); cmd.ProcessState == nil {
		fmt.Fprintln(os.Stderr, "cannot make namespaces, which needs root:", err)
		os.Exit(1)
	}
	os.Exit(cmd.ProcessState.ExitCode())
}

// mountScratch prepares the file systems of the test, and has the end of each log printed if it fails.
func mountScratch(t *testing.T) {
	syscall.Umask(0o022)
	must(t, syscall.Mount("proc", "/proc", "proc", 0, ""))
	must(t, syscall.Mount("tmpfs", scratch, "tmpfs", 0, "mode=755"))
	t.Setenv("HOME", scratch)
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		logs, _ := filepath.Glob(filepath.Join(scratch, "*.log"))
		for _, file := range logs {
			text, _ := os.ReadFile(file)
			t.Logf("the end of %s:\n%s", filepath.Base(file), text[max(0, len(text)-3000):])
		}
	})
}

// write makes a file in the scratch directory, and returns its path.
func write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(scratch, name)
	must(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

func logFile(name string) string { return filepath.Join(scratch, name+".log") }

// start starts a program that appends its output to the log with a name.
func start(cmd *exec.Cmd, name string) error {
	log, err := os.OpenFile(logFile(name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	return cmd.Start()
}

// output runs a program, and returns its standard output. An error has all that it has printed.
func output(cmd *exec.Cmd) (string, error) {
	var errs strings.Builder
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &errs)
	}
	return string(out), nil
}

// await waits until a check returns nil.
func await(t *testing.T, check func() error) {
	t.Helper()
	end := time.Now().Add(timeout)
	for err := check(); err != nil; err = check() {
		if t.Failed() || time.Now().After(end) {
			t.Fatal("gave up waiting:", err)
		}
		time.Sleep(250 * time.Millisecond)
	}
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := cmp.Or(errs...); err != nil {
		t.Fatal(err)
	}
}
