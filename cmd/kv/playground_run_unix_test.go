//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"kv/node/nodetest/testsched"
)

// expectEmpty waits until a directory is empty.
func expectEmpty(t *testing.T, dir string) {
	t.Helper()
	waitFor(t, "the temporary files to go", func() (bool, any) {
		entries, err := os.ReadDir(dir)
		return err == nil && len(entries) == 0, entries
	})
}

func TestRunReportsAFailure(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	tmp := t.TempDir()
	env := []string{"TMPDIR=" + tmp, "KV_PLAYGROUND=stale", "KV_CREDENTIALS=/none"}
	cmd := kvCommand(t, env, "playground", "-seed", "7", "-run", `
		read word
		kv -timeout 30s get -stale missing; echo "get: $?"
		kv isolate n3 -timeout 30s; kv faults -o json; kv kill n9; echo "kill: $?"
		kv kill all; echo "$word $ETCD_ENDPOINTS"; exit 42`)
	cmd.Stdin = strings.NewReader("input\n")
	r := finish(t, cmd)
	r.expect(t, 42, "get: 3", `"kind":"isolate"`, "kill: 3", "input http://127.0.0.1:", "exit code 42",
		"  isolate n3\n", "  kill n2\n", "Timeline:", "-seed 7")
	if !strings.Contains(r.err, `"n9" does not exist`) || strings.Contains(r.out, "Faults") {
		t.Errorf("errors and the report belong on standard error; output:\n%s", r.out)
	}
	if strings.Count(r.err, "isolate n3") != 1 {
		t.Errorf("the report must name a fault once:\n%s", r.err)
	}
	expectEmpty(t, tmp)
}

func TestRunWithoutFaultsNamesNoSeed(t *testing.T) {
	t.Parallel()
	r := kv(t, nil, "playground", "-nodes", "1", "-run", "exit 42")
	r.expect(t, 42, "There were no faults.")
	if strings.Contains(r.err, "-seed") {
		t.Errorf("the report is:\n%s", r.err)
	}
}

// The child holds the output open, so the test waits for its end.
func TestRunLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	for sig, code := range map[syscall.Signal]int{syscall.SIGTERM: 143, syscall.SIGKILL: -1} {
		t.Run(sig.String(), func(t *testing.T) {
			t.Parallel()
			tmp := t.TempDir()
			const line = "sleep 300 & echo began; wait"
			p := startCommand(t, kvCommand(t, []string{"TMPDIR=" + tmp}, "playground", "-nodes", "1", "-run", line))
			waitFor(t, "the program", func() (bool, any) { return strings.Contains(p.text(), "began"), p.text() })
			p.signal(t, sig)
			waitFor(t, "the end of all processes", func() (bool, any) {
				select {
				case <-p.exited:
					return true, nil
				default:
					return false, p.text()
				}
			})
			if got := p.cmd.ProcessState.ExitCode(); got != code {
				t.Errorf("exit code %d, want %d", got, code)
			}
			expectEmpty(t, tmp)
		})
	}
}

// A stand-in for etcdctl tells whether it has got the variable. `make programs` runs the real etcdctl.
func TestRunWrapsEtcdctl(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "it's a $dir")
	must(t, os.Mkdir(dir, 0o700))
	const standIn = "#!/bin/sh\necho \"$# ${ETCDCTL_ENDPOINTS:+variable}\"\n"
	syscall.ForkLock.RLock() // a file cannot be executed while a fork holds it open for writing
	err := os.WriteFile(filepath.Join(dir, "etcdctl"), []byte(standIn), 0o700)
	syscall.ForkLock.RUnlock()
	must(t, err)
	const line = `etcdctl put a 'b c'; etcdctl --endpoints $KV_ADDR get a; etcdctl get a --endpoints=$KV_ADDR
		etcdctl put a -- --endpoints`
	r := kv(t, []string{"PATH=" + dir + ":" + os.Getenv("PATH")}, "playground", "-nodes", "1", "-run", line)
	r.expect(t, 0, "3 variable\n4 \n3 \n4 variable\n")
}

func TestEtcdctlOfAnotherUserIsNotWrapped(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file to another user")
	}
	t.Chdir(t.TempDir())
	t.Setenv("PATH", ".")
	must(t, os.WriteFile("etcdctl", nil, 0o755))
	for user, want := range map[int]bool{0: true, 65534: false} {
		bin := t.TempDir()
		must(t, os.Chown("etcdctl", user, -1))
		must(t, wrapEtcdctl(bin))
		if _, err := os.Stat(filepath.Join(bin, "etcdctl")); (err == nil) != want {
			t.Errorf("the wrapper for the file of user %d: %v", user, err)
		}
	}
}
