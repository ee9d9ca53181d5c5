package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/ptytest"
)

const closedWindow = "A closed window does not stop a node."

// inClosedWindow starts a node on a terminal, and closes the terminal.
func inClosedWindow(t *testing.T, cmd *exec.Cmd) *ptytest.Terminal {
	x := ptytest.Start(t, cmd, 400)
	x.Wait(`is a member of cluster`)
	x.HangUp()
	return x
}

// errorOnTerminal runs a command that must fail, and returns its screen as one line.
func errorOnTerminal(t *testing.T, env []string, args ...string) string {
	t.Helper()
	cmd := kvCommand(t, env, args...)
	cmd.Path, cmd.Args = "/bin/sh", append([]string{"sh", "-c", `"$@"; echo "exit code $?."`, "sh"}, cmd.Args...)
	x := ptytest.Start(t, cmd, 400)
	x.Wait(`^exit code 1\.`)
	return strings.Join(strings.Fields(x.Screen()), " ")
}

func expectText(t *testing.T, shown, text string, want bool) {
	t.Helper()
	if strings.Contains(shown, text) != want {
		t.Errorf("has %q: %t, want %t:\n%s", text, !want, want, shown)
	}
}

func killOf(x *ptytest.Terminal) string { return fmt.Sprintf("`kill %d`", x.Process.Pid) }

func TestHolderIsNamed(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	m, metrics := newMember(t, "n1"), fmt.Sprint("-metrics-addr=127.0.0.1:", freePort(t))
	// A terminal that is a service itself passes these variables on.
	env := append(m.environment(), "INVOCATION_ID=1", fmt.Sprint("SYSTEMD_EXEC_PID=", os.Getpid()))
	old := inClosedWindow(t, kvCommand(t, env, "-bootstrap", "node", metrics))
	other := newMember(t, "n2").environment()
	for _, args := range [][]string{
		{"node", "-data-dir", m.dir},
		{"node", "-kv-port", fmt.Sprint(m.kv)},
		{"node", "-raft-port", fmt.Sprint(m.raft)},
		{"node", "-kv-port", fmt.Sprint(m.raft)},
		{"node", "-kv-port", fmt.Sprint(m.kv), "-peers", m.address()},
		{"node", metrics},
		{"recover", "-data-dir", m.dir},
	} {
		shown := errorOnTerminal(t, other, args...)
		expectText(t, shown, killOf(old), true)
		expectText(t, shown, "deleted", false)
	}

	advice, _, _ := strings.Cut(errorOnTerminal(t, env, "node", "-bootstrap"), closedWindow)
	expectText(t, advice, "kv node -join", true)
	expectText(t, kv(t, env, "node", "-bootstrap").err, closedWindow, false)

	must(t, os.Remove(filepath.Join(m.dir, "LOCK")))
	expectText(t, errorOnTerminal(t, other, "node", metrics), "deleted", false)
	must(t, os.RemoveAll(m.dir))
	shown := errorOnTerminal(t, env, "node", "-bootstrap")
	expectText(t, shown, killOf(old), true)
	expectText(t, shown, "loses the keys that no other member has", true)

	must(t, old.Process.Signal(syscall.SIGTERM))
	old.Exit()
	m.start(t, m.environment(), "-bootstrap")
	m.ready(t)
	put(t, connect(t, m), "a", "1")
}

// A node that Ctrl-Z has suspended handles SIGTERM only when it runs again.
func TestHolderIsSuspended(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	m := newMember(t, "n1")
	old := inClosedWindow(t, kvCommand(t, m.environment(), "node", "-bootstrap"))
	expectText(t, errorOnTerminal(t, m.environment(), "node"), "-CONT", false)
	must(t, old.Process.Signal(syscall.SIGSTOP))
	waitFor(t, "the node to be suspended", func() (bool, any) {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", old.Process.Pid))
		return strings.Contains(string(status), "(stopped)"), err
	})
	shown := errorOnTerminal(t, m.environment(), "node")
	expectText(t, shown, killOf(old), true)
	expectText(t, shown, fmt.Sprintf("`kill -CONT %d`", old.Process.Pid), true)
	for _, advice := range regexp.MustCompile("`(kill [^`]+)`").FindAllStringSubmatch(shown, -1) {
		must(t, exec.Command("sh", "-c", advice[1]).Run())
	}
	old.Exit()
}

func TestHolderWhoseProgramIsDeleted(t *testing.T) {
	testsched.Slow(t)
	m := newMember(t, "n1")
	cmd := kvCommand(t, m.environment(), "node", "-bootstrap")
	renamed := filepath.Join(t.TempDir(), "my store")
	// A file that this process has written may still be open in a child, and Linux then refuses to run the file.
	must(t, exec.Command("cp", cmd.Path, renamed).Run())
	cmd.Path, cmd.Args[0] = renamed, renamed
	old := inClosedWindow(t, cmd)
	must(t, os.Remove(renamed))
	expectText(t, errorOnTerminal(t, m.environment(), "node"), killOf(old), true)
}

func TestHolderHasTheSameHost(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	m := newMember(t, "n1")
	for _, host := range []string{"127.0.0.1", "127.0.0.2"} { // other tests look for free ports on the first
		m.dir = t.TempDir()
		old := inClosedWindow(t, kvCommand(t, m.environment(), "node", "-bootstrap", "-host", host))
		m.dir = t.TempDir()
		expectText(t, errorOnTerminal(t, m.environment(), "node", "-host", host), killOf(old), true)
	}
}

func TestHolderThatIsAServiceIsNotNamed(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	m := newMember(t, "n1")
	m.start(t, append(m.environment(), "INVOCATION_ID=1"), "-bootstrap")
	m.ready(t)
	for _, dir := range []string{m.dir, t.TempDir()} {
		shown := errorOnTerminal(t, m.environment(), "node", "-data-dir", dir)
		expectText(t, shown, "kill", false)
		expectText(t, shown, fmt.Sprintf("`ss -ltnp sport = :%d`", m.kv), true)
	}
}

func TestHolderThatIsNoNodeGetsNoRemark(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	playground, _, _ := strings.Cut(sharedCluster(t), ",")
	for _, address := range []string{l.Addr().String(), playground} {
		_, port, _ := net.SplitHostPort(address)
		shown := errorOnTerminal(t, newMember(t, "n1").environment(), "node", "-kv-port", port)
		expectText(t, shown, "already in use", true)
		expectText(t, shown, closedWindow, false)
	}
}
