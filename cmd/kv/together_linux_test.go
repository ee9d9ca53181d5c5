package main

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/ptytest"
)

// This file runs playgrounds and real nodes side by side, on their usual ports.

// inOwnNetwork runs a test in a new process, in a network namespace where all ports are free.
func inOwnNetwork(t *testing.T, test func()) {
	const inside = "KV_TEST_OWN_NETWORK"
	if os.Getenv(inside) != "" {
		test()
		return
	}
	t.Parallel()
	unshare := []string{"-rn", "sh", "-c", `ip link set lo up && exec "$0" "$@"`}
	if out, err := exec.Command("unshare", append(unshare, "true")...).CombinedOutput(); err != nil {
		t.Skipf("cannot make a network namespace: %v: %s", err, out)
	}
	cmd := exec.Command("unshare", append(unshare, os.Args[0], "-test.run=^"+t.Name()+"$")...)
	cmd.Env = append(os.Environ(), inside+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}

// typePlayground opens a playground of three nodes, which the end of the test leaves.
func typePlayground(t *testing.T, dir string) *ptytest.Terminal {
	x := typeIn(t, dir, "kv playground -heartbeat 10s")
	x.Wait(`3/3>$`)
	t.Cleanup(func() {
		x.Press("exit\r")
		x.Wait(`\$\z`)
	})
	return x
}

func TestNodeBesideAPlayground(t *testing.T) {
	testsched.Slow(t)
	inOwnNetwork(t, func() {
		dir := t.TempDir()
		shows := func(line, want string) {
			t.Helper()
			if got := screenOf(t, dir, line); !strings.Contains(got, want) {
				t.Fatalf("`%s` does not show %q:\n%s", line, want, got)
			}
		}
		playground := typePlayground(t, dir)
		playground.Wait(`kv repl 127.0.0.1:8080$`)
		const second = "KV_PORT=8081 RAFT_PORT=9091 DATA_DIR=data/node2 kv node -join localhost:8080"
		shows("kv node -bootstrap", "a playground has the port 8080\nLeave the playground first")
		shows("kv node -bootstrap -kv-port 7000", "a playground has the port 9090")
		shows(second, "a playground has the port 8081")
		shows("sh -c 'kv node -bootstrap; true'", "in use")

		const fourth = "KV_PORT=8083 RAFT_PORT=9093 DATA_DIR=data/node4 kv node"
		waiting := typeNode(t, dir, fourth)
		waiting.Wait(`warning: a playground runs at localhost:8080`)
		stopTyped(waiting)
		typeNode(t, dir, fourth+" -join localhost:8080").Wait(`warning: this node is a member of a playground`)

		playground.Press("kill n2 -y\r")
		playground.Wait(`(?s)n2 was killed.*>$`)
		shows(second, "a playground has the port 8081")
	})
}

func TestPlaygroundBesideANode(t *testing.T) {
	testsched.Slow(t)
	inOwnNetwork(t, func() {
		dir := t.TempDir()
		typeNode(t, dir, "KV_PORT=8081 RAFT_PORT=9091 kv node -bootstrap").Wait(`has created`)
		typePlayground(t, dir).Wait(`^Another kv runs at localhost:8081, so this playground uses other ports.$`)
		if !refusesLocally("127.0.0.1:8080") {
			t.Error("the playground has taken the port 8080, so it gets the commands for the real cluster")
		}
		if got := screenOf(t, dir, "kv playground -nodes 1 -c members"); !strings.Contains(got, "127.0.0.1:8080") {
			t.Errorf("a script's playground does not have its usual port:\n%s", got)
		}
	})
}

// The playground's greeting names the address of n1, which the README kills.
func TestAddressOfAKilledNodeLeadsToALivingOne(t *testing.T) {
	testsched.Slow(t)
	inOwnNetwork(t, func() {
		dir := t.TempDir()
		playground := typePlayground(t, dir)
		playground.Press("transfer n2; kill n1 -y\r")
		playground.Wait(`(?s)n1 was killed.*>$`)

		const found = "Another kv answers at localhost:8081.\nTo use it, "
		shell := typeIn(t, dir, "kv repl 127.0.0.1:8080")
		shell.Wait("(?s)" + found + "run `kv repl localhost:8081`.*>$")
		shell.Press("exit\r")
		shell.Wait(`\$\z`)
		single := screenOf(t, dir, "kv get a")
		if !strings.Contains(single, found+"add -addr localhost:8081") {
			t.Errorf("a single command shows:\n%s", single)
		}
		if both := shell.Screen() + single; strings.Contains(both, "-bootstrap") {
			t.Errorf("kv advises a new cluster:\n%s", both)
		}
		if got := screenOf(t, dir, "sh -c 'kv get a; true'"); strings.Contains(got, "Another kv") {
			t.Errorf("a script has looked for other nodes:\n%s", got)
		}
	})
}

// kv gives this advice only while no other kv has one of the usual ports.
func TestAdviceToStartTheFirstNode(t *testing.T) {
	testsched.Slow(t)
	inOwnNetwork(t, func() {
		const start = `(?s)\n  ./kv node -bootstrap\n  ./kv playground\n.*To use another member`
		dir, afterCommand := newClone(t), regexp.MustCompile(start+", add -addr HOST:PORT.$")
		for _, line := range []string{"./kv put a 1 -timeout 200ms", "./kv health -timeout 200ms"} {
			if got := screenOf(t, dir, line); !afterCommand.MatchString(got) {
				t.Errorf("`%s` shows\n%s", line, got)
			}
		}
		x := typeIn(t, dir, "./kv repl -timeout 200ms")
		x.Wait(start + `.*>$`)
		x.Press("get a\r")
		x.Wait(`(?s)> get a\n.*` + start + `.*>$`)
		x.Press("exit\r")
		x.Wait(`\$\z`)
	})
}
