//go:build unix

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/ptytest"
)

// typeIn opens a terminal of 80 columns whose home and working directory are dir, and types a line there.
func typeIn(t *testing.T, dir, line string) *ptytest.Terminal { return typeOn(t, 80, dir, line) }

func typeOn(t *testing.T, columns int, dir, line string) *ptytest.Terminal {
	cmd := interactiveBash(t, fmt.Sprint("127.0.0.1:", freePort(t))) // a command must name its cluster
	cmd.Dir, cmd.Env = dir, append(cmd.Env, "HOME="+dir, "XDG_CONFIG_HOME="+dir)
	cmd.Cancel = nil // the clean-up still needs the shell
	x := ptytest.StartWithRows(t, cmd, columns, 100)
	x.Wait(`^\$$`)
	x.Press("echo; " + line + "\r") // the terminal does not echo the end of the line
	return x
}

// typeNode is typeIn for a line that starts a node. A node outlives its terminal, so the end of the test stops it.
func typeNode(t *testing.T, dir, line string) *ptytest.Terminal {
	x := typeIn(t, dir, line)
	t.Cleanup(func() { stopTyped(x) })
	return x
}

// typeNodeWide is typeNode on a terminal that does not break the whole path of dir.
func typeNodeWide(t *testing.T, dir, line string) *ptytest.Terminal {
	x := typeOn(t, len(dir)+50, dir, line)
	t.Cleanup(func() { stopTyped(x) })
	return x
}

func stopTyped(x *ptytest.Terminal) {
	x.Press("\x03")
	x.Wait(`\$\z`)
}

// portWithNext returns a free port, and also keeps the next one from other tests.
func portWithNext(t *testing.T) int {
	for {
		if port := freePort(t); claimPort(t, port+1) {
			return port
		}
	}
}

func ownPorts(t *testing.T) string {
	return fmt.Sprintf("KV_PORT=%d RAFT_PORT=%d ", portWithNext(t), portWithNext(t))
}

// printedCommand returns the command behind a label. The node must have printed another row after it.
func printedCommand(x *ptytest.Terminal, label string) string {
	return x.Wait(`^` + label + `\s+((?:.*\\\n)*.*[^\\\n])\n\S`)
}

// lastCommand is printedCommand for a node that may print nothing more by itself.
func lastCommand(x *ptytest.Terminal, label, end string) string {
	return x.Wait(`^` + label + `\s+((?:.*\\\n)*.*` + end + `)$`)
}

func TestNodeGreetsAPerson(t *testing.T) {
	t.Parallel()
	x := typeNodeWide(t, t.TempDir(), ownPorts(t)+"kv node -bootstrap")
	x.Wait(`^node-\d+ has created cluster kv, new and empty,\swith its data in /.+/data/node1.
Open a shell:  kv repl localhost:\d+
Add a node:    KV_PORT=\d+ RAFT_PORT=\d+[\s\\]+DATA_DIR=/.+/data/node2[\s\\]+kv node -join localhost:\d+$`)
	x.Wait(`^\d\d:\d\d:\d\d  node-\d+ became leader of term \d+: it is the only voter$`)
	stopTyped(x)
	expected := regexp.MustCompile(`became leader|shut down|is loading|warning:`) // the machine may be slow or small
	for _, event := range regexp.MustCompile(`(?m)^\d\d:.*`).FindAllString(x.Screen(), -1) {
		if !expected.MatchString(event) {
			t.Errorf("the start has the needless row %q", event)
		}
	}
}

func TestNodeThatLacksAdvertiseSuggestsNoFurtherNode(t *testing.T) {
	t.Parallel()
	x := typeNode(t, t.TempDir(), ownPorts(t)+"kv node -bootstrap -host 0.0.0.0 -insecure-allow-anyone")
	x.Wait(`^Open a shell:`)
	stopTyped(x)
	shown := x.Screen()
	if !strings.Contains(shown, "-advertise") || strings.Contains(shown, "-join") {
		t.Errorf("the next step should be -advertise, and not -join:\n%s", shown)
	}
}

func TestNodeLogsForPrograms(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"kv node -log-format text", "kv node -log-level info", "kv node >out", "kv node </dev/null",
		"kv source node.kv",
	} {
		t.Run(line, func(t *testing.T) {
			dir := t.TempDir()
			must(t, os.WriteFile(filepath.Join(dir, "node.kv"), []byte("node\n"), 0o600))
			typeNode(t, dir, ownPorts(t)+line).Wait(`^time=\S+ level=INFO msg=memory`)
		})
	}
}

// The log of a container is read on its host, which has the mapped port, but not the files of the container.
func TestLogOfAContainerHasOnlyTheAdvertisedAddress(t *testing.T) {
	t.Parallel()
	mapped, withoutHome := fmt.Sprint(":", freePort(t)), account{"XDG_CONFIG_HOME=" + os.DevNull}
	m := newMember(t, "n1")
	m.start(t, append(m.environment(), withoutHome...), "-bootstrap", "-host", "0.0.0.0", "-advertise", mapped)
	m.waitWritten(t, "Open a shell with: kv repl 127.0.0.1"+mapped+"\n")
	if strings.Contains(m.text(), "pass -advertise") {
		t.Errorf("the node warns of the address that it was given:\n%s", m.text())
	}
}

func TestPrintedCommandsWork(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, flags := range []string{"", "-secure -data-dir 'my data'"} {
		t.Run(flags, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			first := typeNodeWide(t, dir, ownPorts(t)+"kv node -bootstrap -stop-timeout 1ms "+steadyLeader+" "+flags)
			first.Wait(`^Add a node:`)
			shell := printedCommand(first, "Open a shell:")
			typeIn(t, dir, shell+" "+patiently+" -c 'put a 1'").Wait(`^OK`)
			add := lastCommand(first, "Add a node:", steadyLeader)
			second := typeNode(t, dir, add+" -stop-timeout 1ms")
			second.Wait(`has joined`)
			first.Wait(`made node-\d+ a voter`)

			// The same command restarts the member, although no cluster runs that could give a token.
			stopTyped(second)
			stopTyped(first)
			typeNode(t, dir, add).Wait(`has restarted`)
		})
	}
}

func TestNodeSaysWhomItWaitsFor(t *testing.T) {
	testsched.Slow(t)
	dir := t.TempDir()
	first := typeNode(t, dir, ownPorts(t)+"kv node -bootstrap -node-id n1 -stop-timeout 1ms "+steadyLeader)
	second := typeNode(t, dir, ownPorts(t)+"kv node -node-id n2 -data-dir n2 -stop-timeout 1ms "+steadyLeader)
	join := printedCommand(second, "In the shell of a member, type:")
	typeIn(t, dir, printedCommand(first, "Open a shell:")+" "+patiently+" -c '"+join+"'").Wait(`^OK`)
	second.Wait(`n2 has joined cluster kv`)
	stopTyped(second)
	stopTyped(first)
	first.Press("kv node\r")
	first.Wait(`n1 has restarted in cluster kv`)
	first.Wait(`n1 is waiting for n2 to elect a leader`)
}

func TestNeededVoters(t *testing.T) {
	t.Parallel()
	for voters, want := range map[string]string{
		"a b": "b", "c a b": "b or c", "a b c d e": "2 of b, c, d and e", "b c": "b and c",
	} {
		got := neededVoters("a", strings.Fields(voters))
		if got != want {
			t.Errorf("among %s, a needs %q, want %q", voters, got, want)
		}
	}
}
