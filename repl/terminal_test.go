//go:build slow

package repl

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/playground"
	"kv/repl/shelltest/ptytest"
)

const (
	// shellNodes in the environment makes the test binary a shell on a playground of so many nodes.
	shellNodes = "KV_TEST_NODES"
	// shellHistory names the file of its history.
	shellHistory = "KV_TEST_HISTORY"
	// shellPatientTab lets the Tab key wait a minute for the cluster.
	shellPatientTab = "KV_TEST_PATIENT_TAB"
	// shellEcho lets the terminal show what is typed while a command runs, as terminals do.
	shellEcho = "KV_TEST_ECHO"
)

// shell is the program that the tests of this file run.
func shell() int {
	signal.Ignore(syscall.SIGHUP) // the end of the terminal is enough
	if os.Getenv(shellEcho) != "" {
		stty := exec.Command("stty", "echo")
		stty.Stdin = os.Stdin
		_ = stty.Run() // on Unix, the test fails without it
	}
	nodes, _ := strconv.Atoi(os.Getenv(shellNodes))
	cluster, err := playground.Open(context.Background(), playground.Config{Nodes: nodes, FreePorts: true, Tune: func(c *node.Config) { c.HeartbeatTimeout = time.Second }})
	if err != nil {
		fmt.Println(err)
		return 1
	}
	defer cluster.Close()
	c, err := client.Dial(cluster.Addresses())
	if err != nil {
		fmt.Println(err)
		return 1
	}
	defer c.Close()
	s := New(Config{Client: c, Playground: cluster, In: os.Stdin, Out: os.Stdout, Err: os.Stderr})
	defer s.Close()
	ctx := context.Background()
	if os.Getenv(shellPatientTab) != "" {
		s.Env.TabWait = time.Minute
	}
	if err := Interactive(ctx, s, os.Stdin, os.Stdout, os.Getenv(shellHistory), "Welcome."); err != nil {
		fmt.Println(err)
		return 1
	}
	return 0
}

// terminal is a shell on a terminal.
type terminal struct {
	*ptytest.Terminal
	t       *testing.T
	history string
}

// newTerminal starts a shell on nodes of its own and waits for its prompt.
func newTerminal(t *testing.T, nodes int, env ...string) *terminal {
	t.Helper()
	x := &terminal{t: t, history: filepath.Join(t.TempDir(), "history")}
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), append(env, "TERM=xterm", "NO_COLOR=1", fmt.Sprint(shellNodes, "=", nodes), shellHistory+"="+x.history)...)
	x.Terminal = ptytest.Start(t, cmd, 100)
	x.Wait(fmt.Sprintf(`^playground n1\[leader\] t\d+ %d/%d>$`, nodes, nodes))
	return x
}

// leave presses Ctrl-D, which ends the shell.
func (x *terminal) leave() {
	x.t.Helper()
	x.Press("\x04")
	if code := x.Exit(); code != 0 {
		x.t.Errorf("the shell ends with exit code %d:\n%s", code, x.Screen())
	}
}

func TestConversation(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 1)
	x.Wait(`^Welcome.\nSee it in a browser: http://127.0.0.1:\d+/#\w+\nCluster playground: n1 is the leader, 1 of 1 voters are up.\nTry `)
	x.Press("put a 1\r")
	x.Wait(`^OK  revision \d+  leader n1`)
	x.Press(" get a\r") // a line that begins with a space is not kept
	x.Wait(`>  get a\n1\nrevision \d+  version 1.*\n.*>$`)
	x.Press("put a 2\x03")
	x.Wait(`> put a 2\^C\n.*>$`)
	x.Press("put b 'one\r")
	x.Wait(`> put b 'one\n\.\.\.> +\(a quote is open: close it, or press Ctrl-C\)$`)
	x.Press("two'\r")
	x.Wait(`two'\nOK  revision \d+.*\n.*>$`)  // only at the prompt does a terminal bracket a paste
	x.Press("\x1b[200~get a\rget b\x1b[201~") // pasted text waits for Enter
	x.Wait(`> get a\n\.\.\.> get b`)
	x.Press("\r")
	x.Wait(`get b\n1\nrevision .*\none\ntwo\nrevision `)
	x.leave()
	if got, err := os.ReadFile(x.history); err != nil || !strings.HasPrefix(string(got), "put a 1\nput b 'one") {
		t.Errorf("the history is %q, %v", got, err)
	}
}

// TestDocuments: JSON survives a paste, bracketed or not, the history, and a transaction that is typed line by line.
func TestDocuments(t *testing.T) {
	t.Parallel()
	const document = "{\n\t\"a\":\t\"it's; # $x | >\",\n\n\t\"b\": [1.10]\n}"
	dir := t.TempDir()
	x := newTerminal(t, 1)
	for i, keys := range []string{
		"put k " + strings.ReplaceAll(document, "\n", "\r") + "\r",
		"put k " + strings.ReplaceAll(document, "\n", "\r\n") + "\r",
		"put k \x1b[200~" + document + "\n\x1b[201~\r",
		"put k\x1b[A\r",
	} {
		file := filepath.Join(dir, strconv.Itoa(i))
		x.Press("clear; delete k; echo ready " + strconv.Itoa(i) + "\r")
		x.Wait(fmt.Sprintf(`^ready %d\n.*>$`, i))
		x.Press(keys + fmt.Sprintf("get k -raw > %s; echo saved\r", file))
		x.Wait(`^saved\n.*>$`) // before the prompt is back, Ctrl-C would be a signal
		if got, err := os.ReadFile(file); err != nil || string(got) != document {
			t.Errorf("%q stores %q, %v", keys, got, err)
		}
	}
	x.Press("put k [\r1,\r\x03")
	x.Wait(`> put k \[\n\.\.\.> 1,\n\.\.\.> \^C\nplayground .*>$`)
	x.Press("txn\rput k {\"by\":\"me\"}\r")
	x.Wait(`^\[txn: 1 line\] playground .*>$`)
	x.Press("comm\t\rget k\r")
	x.Wait(`^\{\n  "by": "me"\n\}\nrevision .*\nplayground .*>$`)
	x.leave()
}

// TestPastedFile: lines that are pasted as a value are stored whole, whether or not the terminal brackets the paste.
func TestPastedFile(t *testing.T) {
	t.Parallel()
	const text = "A=1\n# it's $x\n\nexport B=\"C:\\dir\"; c\n\tlast\n"
	sent, dir := strings.ReplaceAll(text, "\n", "\r"), t.TempDir()
	x := newTerminal(t, 1)
	for i, c := range []struct{ quote, paste string }{
		{"", "\x1b[200~" + sent + "\x1b[201~"}, {"'", "\x1b[200~" + sent + "\x1b[201~"}, {"", sent},
	} {
		file := filepath.Join(dir, strconv.Itoa(i))
		x.Press(fmt.Sprintf("clear; echo ready %d\r", i))
		x.Wait(fmt.Sprintf(`^ready %d\n.*>$`, i))
		x.Press(fmt.Sprintf("put k%d %s", i, c.quote))
		x.Wait(fmt.Sprintf(`> put k%d`, i))
		x.Press(c.paste)
		x.Wait(`last$`)
		x.Press(fmt.Sprintf("%s\rget k%d -raw > %s; echo saved\r", c.quote, i, file))
		x.Wait(`^saved\n.*>$`)
		if got, err := os.ReadFile(file); err != nil || string(got) != text || strings.Contains(x.Screen(), "warning") {
			t.Errorf("%q stores %q, %v\n%s", c, got, err, x.Screen())
		}
	}
	x.leave()
}

// TestLesson: what happens in the background is told above the line that is being typed, and changes the
// prompt. The line and its cursor stay as they are.
func TestLesson(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 3)
	x.Press("learn election\r")
	x.Wait(`^\[learn 1/4\] playground n1\[leader\] t\d+ 3/3>$`)
	x.Press("leader\r")
	x.Wait(`^\[learn 2/4\] playground n1\[leader\] .*>$`)
	x.Press("kill n1\rput color 'while others elect'\x1b[D")
	x.Wait(`n2 and n3 noticed .*\n(.*\n)*\[learn 3/4\] playground n[23]\[leader\] t\d+ 2/3> put color 'while others elect'$`)
	x.Press("!\rget color\r")
	x.Wait(`get color\nwhile others elect!\n`)
	x.leave()
}

// TestQuestions: the shell asks before the cluster loses its majority.
func TestQuestions(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 3)
	x.Press("kill n3\rkill n2\r")
	x.Wait(`^The cluster loses its majority: .* \[y/N\]$`)
	x.Press("no\r")
	x.Wait(`^Nothing was changed.\n.*2/3>$`)
	x.Press("kill n2\r")
	x.Wait(`2/3> kill n2\n.*\[y/N\]$`)
	x.Press("y\rput color blue")
	x.Wait(`^playground .* NO QUORUM 1/3> put color blue`)
	x.Press("\x15start n2\rput color blue")
	x.Wait(`^playground n\d\[leader\] t\d+ 2/3> put color blue`)
	x.Press("\r")
	x.Wait(`blue\nOK`)
	x.leave()
}

// TestInterrupt: Ctrl-C ends a command and what reads its answer, but never the shell.
func TestInterrupt(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 1, ptytest.PathWith(t, "cat"))
	file := filepath.Join(t.TempDir(), "slow.kv")
	if err := os.WriteFile(file, []byte("echo begun\nexpect get a == 1 within 1h\necho never\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ line, shown, after string }{
		{"watch -count 9", `^Watching. Press Ctrl-C to stop.$`, `to stop.\n.*>$`},
		{"every 10ms echo tick", `^tick$`, `echo tick\ntick\n.*>$`}, // each in the place of the last
		{"every 10ms echo tock | cat", `^tock$`, `cat\ntock\n.*>$`},
		// Between two commands, Ctrl-C causes no error. After a long path, the error wraps at any space.
		{"source " + file, `^begun$`, `^begun\n(.*slow.kv:2:\s+error:\s+.*canceled.*\n(.*\n)*)?.*>$`},
		{"pause n1 -y; get a", `get a\nOK`, `get a\nOK.*\n(.*canceled.*\n(.*\n)*)?.*>$`},
	} {
		x.Press(c.line + "\r")
		x.Wait(c.shown)
		x.PressUntil("\x03", c.after)
	}
	x.Press("resume n1; put a 2\r")
	x.Wait(`^OK  revision`)
	if screen := x.Screen(); strings.Contains(screen, "\nnever") {
		t.Errorf("the script went on:\n%s", screen)
	}
	x.leave()
}

// TestWatchInTheBackground: a person types commands while a watch shows their changes.
func TestWatchInTheBackground(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 1)
	x.Press("watch users/\r")
	x.Wait(`^Watching. You can type .*\n\[watch users/\] playground .*>$`)
	x.Press("put users/eve 1\rget half")
	x.Wait(`^OK .*\nput  users/eve  1  revision \d+  \S+\n\[watch users/\] playground .*> get half`)
	x.Press("\x03every 10ms echo tick\r") // the first Ctrl-C drops the line, and the second one ends the command
	x.Wait(`^tick$`)
	x.Press("\x03")
	x.Wait(`^tick\n\[watch users/\] playground .*>$`)
	x.Press("delete users/eve\r")
	x.Wait(`^delete  users/eve .*\n\[watch users/\] playground .*>$`)
	x.Press("\x03")
	x.Wait("^`watch users/` has ended.\nplayground .*>$")

	x.Press("watch\rlearn 1.1\r")
	x.Wait("^`watch` has ended, because the cluster was replaced.")
	x.leave()
}

// TestKeysWhileDrawing: what is typed while a command draws does not show until the next prompt.
func TestKeysWhileDrawing(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 1, shellEcho+"=1")
	x.Press("every -n 50 10ms echo drawn\r")
	x.Wait(`^drawn$`)
	x.Press("\r\rtyped\r") // echoed, it would shift the drawing
	x.Wait(`echo drawn\ndrawn\nplayground .*>\nplayground .*>\nplayground .*> typed\nerror: unknown`)
	x.leave()
}

func TestTab(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 1, shellPatientTab+"=1")
	x.Press("put user/ann 1; put user/bob 2\r")
	x.Wait(`OK(.*\n)+OK.*\n.*>$`)
	x.Press("hist\tu\t")
	x.Wait(`> history user/`)
	x.Press("\t")
	x.Wait(`> history user/\nuser/ann +user/bob$`)
	x.Press("\t\t\r")
	x.Wait(`> history user/bob`) // Enter takes a candidate, and runs nothing
	x.Press("-li\t1\r")
	x.Wait(`> history user/bob -limit 1\n(.*\n)+.*\b2\b`)
	x.Press("hi")
	x.Wait(`> history user/bob -limit 1$`) // the suggestion from the history
	x.Press("\x1b[C\r")
	x.Wait(`(?s)-limit 1\n.*-limit 1\n.*>$`)
	x.Press("put c")
	x.Wait(`> put c \[VALUE\] \[-\]`) // the hint
	x.Press(" 3\r")
	x.Wait(`> put c 3\nOK`)
	x.leave()
}

func TestTabWithAPausedMember(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 1)
	x.Press("pause n1 -y\r")
	x.Wait(`-y\nOK`)
	x.Press("get \tc -stale") // a member that does not answer holds up nobody
	x.Wait(`> get c -stale`)
	x.Press("\x03")
	x.leave()
}

// TestPrograms: an editor and a program behind | have the terminal, and leave it as it was.
func TestPrograms(t *testing.T) {
	t.Parallel()
	path := ptytest.PathWith(t, "reader", "editor", "cat", "first-line")
	x := newTerminal(t, 1, path, "READER=reader", "VISUAL=editor")
	reader := "$READER" // the system's shell expands it
	if runtime.GOOS == "windows" {
		reader = "%READER%"
	}
	x.Press("put a 1; get a | " + reader + "\r")
	x.Wait(`^on a terminal: 1$`)
	x.Press("yes\r")
	x.Wait(`^answer yes\n.*>$`)
	x.Press("edit a\r")
	x.Wait(`^editing$`)
	x.Press("edited\r")
	x.Wait(`^editing\nOK`)
	x.Press("get a\x18\x05")
	x.Wait(`> get a -raw \| cat$`)
	x.Press("\r")
	x.Wait(`^edited`)
	x.Press("watch -from-rev 1 | first-line\r")
	x.Wait(`first-line\nput +\d+ +a +1\n.*>$`)
	x.leave()
}

// Ctrl-C is a key of the editor. It ends neither the command nor the system's shell that runs the editor.
func TestCtrlCInAnEditor(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 1, ptytest.PathWith(t, "await-ctrl-c"), "VISUAL=await-ctrl-c")
	x.Press("put a 1; edit a; get a\r")
	x.Wait(`^editing$`)
	x.Press("\x03")
	x.Wait(`^interrupted$`)
	x.Press("edited\r")
	x.Wait(`^interrupted\n(\^C)?OK.*\nedited\n`) // cmd.exe may show the key
	x.leave()
}

// TestHangUp: a shell without its terminal ends, and does not run the line that was being typed.
func TestHangUp(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 1)
	x.Press("put a 1\r")
	x.Wait(`^OK`)
	x.Press("put a 2")
	x.Wait(`> put a 2`)
	x.HangUp()
	x.Exit()
	if got, err := os.ReadFile(x.history); err != nil || string(got) != "put a 1\n" {
		t.Errorf("the history is %q, %v", got, err)
	}
}
