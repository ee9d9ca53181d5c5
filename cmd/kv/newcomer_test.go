//go:build unix

package main

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/ptytest"
)

// Under the name go, the test binary does what `go run PACKAGE ARGUMENT…` does once it has compiled kv.
func init() {
	if filepath.Base(os.Args[0]) != "go" {
		return
	}
	signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	program, _ := os.Executable()
	cmd := &exec.Cmd{Path: program, Args: append([]string{"/tmp/go-build1/exe/kv"}, os.Args[3:]...)}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	_ = cmd.Run()
	os.Exit(cmd.ProcessState.ExitCode())
}

const goRun = "./go run ./cmd/kv"

// newClone returns a directory in which ./kv and goRun work.
func newClone(t *testing.T) string {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux shows the command line of a parent")
	}
	program, err := os.Executable()
	must(t, err)
	dir := t.TempDir()
	must(t, os.Symlink(program, filepath.Join(dir, "kv")))
	must(t, os.Symlink(program, filepath.Join(dir, "go")))
	return dir
}

// screenOf types a line, and returns what it has printed by its end.
func screenOf(t *testing.T, dir, line string) string {
	x := typeIn(t, dir, "printf '\\033[2J\\033[H'; "+line+"; echo ended $?")
	x.Wait(`^ended \d`)
	shown, _, _ := strings.Cut(x.Screen(), "\nended ")
	return shown
}

func TestFirstScreensAreShort(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	dir := newClone(t)
	for line, want := range map[string]string{
		"kv":                           `(?s)^kv is a replicated.*\n  kv node -bootstrap .*: kv help$`,
		"./kv --help":                  `(?s)^kv is a replicated.*\n  ./kv node -bootstrap .*: ./kv help$`,
		goRun + " -h":                  `(?s)^kv is a replicated.*\n  ./go run ./cmd/kv playground  .*/kv help$`,
		"kv node -h":                   `(?s)KV_PORT.*RAFT_PORT.*DATA_DIR.*NODE_ID.*kv help node$`,
		"kv -h repl":                   `kv help repl$`,
		"kv playground -nodes 5 -help": `kv help playground$`,
		"./kv help":                    "(?s)^To begin with kv.*`./kv node -bootstrap`.*`./kv help all`",
		"./kv -bootstrap":              `\n  ./kv node -bootstrap$`,
		goRun + " demo":                "`./go run ./cmd/kv playground`",
	} {
		got := screenOf(t, dir, line)
		if !regexp.MustCompile(want).MatchString(got) || strings.Count(got, "\n") >= 22 {
			t.Errorf("`%s` shows\n%s", line, got)
		}
	}
}

// TestShortHelpNamesRealFlags keeps the short texts in step with the flags.
func TestShortHelpNamesRealFlags(t *testing.T) {
	t.Parallel()
	for name, text := range shortHelps {
		whole, _ := answerOf(t, "help", name)
		for _, word := range regexp.MustCompile(` -[a-z-]+ |\b[A-Z]+_[A-Z]+\b|\S*\d\b`).FindAllString(text, -1) {
			if !strings.Contains(whole, word) {
				t.Errorf("`kv help %s` lacks %q", name, word)
			}
		}
	}
}

func TestScriptsOnATerminalGetNoFirstScreens(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	dir := newClone(t)
	for _, line := range []string{
		"sh " + write(t, "plain.sh", "./kv playground -h; true\n"),
		"sh " + write(t, "go.sh", goRun+" playground -h; true\n"),
		"sh " + write(t, "exec.sh", "exec "+goRun+" playground -h\n"),
		"bash " + write(t, "jobs.sh", "set -m\n"+goRun+" playground -h; true\n"),
		goRun + " playground -h | cat",
		"kv help playground",
	} {
		if got := screenOf(t, dir, line); !strings.Contains(got, "-snapshot-bytes") {
			t.Errorf("`%s` shows\n%s", line, got)
		}
	}
	script := write(t, "node.sh", goRun+" node; true\n")
	typeNode(t, dir, ownPorts(t)+"sh "+script).Wait(`^time=\S+ level=INFO msg=memory`)
}

func TestGreetingsUnderGoRun(t *testing.T) {
	t.Parallel()
	dir := newClone(t)
	node := typeNode(t, dir, ownPorts(t)+goRun+" node -bootstrap "+steadyLeader)
	node.Wait(`^Open a shell:  ./go run ./cmd/kv repl localhost:\d+$`)
	node.Wait(`./go run ./cmd/kv node -join localhost:\d+`)

	playground := typeIn(t, dir, goRun+" playground -free-ports -nodes 1")
	playground.Wait(`terminal:\s./go run ./cmd/kv repl 127.0.0.1:\d+$`)
	playground.Wait(`1/1>$`)
	playground.Press("node\r")
	playground.Wait("`./go run ./cmd/kv node` is a program")
	playground.Press("exit\r")
	playground.Wait(`\$\z`)
}

func TestOnlyAPersonIsAskedUnderGoRun(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	dir, address := newClone(t), sharedCluster(t)
	fill := func() { call(t, "", "repl", address, "-c", "put go-run/a 1; put go-run/b 2").expect(t, 0) }
	line := goRun + " delete go-run/ -prefix -addr " + address + " " + patiently
	fill()
	x := typeIn(t, dir, line+"; echo ended $?")
	if x.Wait(`\[y/N\]|Deleted`) == "Deleted" {
		t.Fatal("kv has deleted the keys without a question")
	}
	x.Press("n\r")
	x.Wait(`^ended 1`)

	for _, script := range []string{
		"sh " + write(t, "plain.sh", line+"\n"),
		"sh " + write(t, "exec.sh", "exec "+line+"\n"),
		"bash " + write(t, "exec.bash", "exec "+line+"\n"),
		"bash " + write(t, "jobs.sh", "set -m\n"+line+"\ntrue\n"),
		"(exec -a '' bash " + write(t, "nameless.sh", "set -m\n"+line+"\ntrue\n") + ")", // as if /proc hid the shell
		line + " | cat",
	} {
		fill()
		if got := screenOf(t, dir, script); !strings.Contains(got, "Deleted 2 keys") {
			t.Errorf("`%s` shows\n%s", script, got)
		}
	}
}

func TestRewordingKeepsTheUsersText(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]string{
		"no key \"x`help`\"; see `help get`": "no key \"x`help`\"; see `./kv help get`",
		"no key 'a `kv b`'; see `help`":      "no key 'a `kv b`'; see `./kv help`",
		"no key x`help` or `helper`":         "no key x`help` or `helper`",
		"n1's log: `kv log`; n2's: `kv log`": "n1's log: `./kv log`; n2's: `./kv log`",
		"run `kv get '`help`'`":              "run `./kv get '`help`'`",
		"run\n  kv put a \\`help \\`":        "run\n  ./kv put a \\`help \\`",
	} {
		if got := outsideShell("./kv")(message); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if got := screenOf(t, newClone(t), "./kv import '`help`'"); !strings.Contains(got, "`help`") {
		t.Errorf("the error has changed the name of the file:\n%s", got)
	}
}

func TestStartingWith(t *testing.T) {
	t.Parallel()
	const message = "kv has no key \"`kv a`\"; see `kv list`, or run\n  kv put a 1"
	const want = "kv has no key \"`kv a`\"; see `./kv list`, or run\n  ./kv put a 1"
	if got := startingWith("./kv")(message); got != want {
		t.Errorf("got %q", got)
	}
}

func TestGoRunOf(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"go run ./cmd/kv node -h": "go run ./cmd/kv", "/bin/go -C kv run -race . node -h": "/bin/go -C kv run -race .",
		"go test node -h": "", "cargo run x node -h": "", "go run x repl -h": "", "go": "",
	} {
		if got := goRunOf(strings.Fields(line), []string{"node", "-h"}); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func TestAdviceWhileNoNodeRuns(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	const restart = `repeat its command in the same folder.\nTo use another member, add -addr HOST:PORT.$`
	for name, c := range map[string]struct{ line, want string }{
		"context": {"XDG_CONFIG_HOME=$PWD/c; ./kv context add prod $KV_ADDR; ./kv get a -timeout 200ms", restart},
		"script":  {"sh -c './kv get a -timeout 200ms; true'", `whether the node runs.\nIf only this member`},
		"format":  {"./kv get a -timeout 200ms -o plain", `Check the address, and whether the node runs.$`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := screenOf(t, newClone(t), c.line)
			if !regexp.MustCompile(c.want).MatchString(got) {
				t.Errorf("`%s` shows\n%s", c.line, got)
			}
		})
	}
}

// TestWrongFolder restarts a follower, and then the founder, in a folder without its data.
func TestWrongFolder(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	right, wrong, port := t.TempDir(), t.TempDir(), freePort(t)
	const flags = " -stop-timeout 1ms " + steadyLeader
	founder := fmt.Sprintf("KV_PORT=%d RAFT_PORT=%d kv node -bootstrap", port, freePort(t)) + flags
	join := fmt.Sprint("kv node -join localhost:", port)
	followerPort := freePort(t)
	follower := fmt.Sprintf("KV_PORT=%d RAFT_PORT=%d DATA_DIR=data/node2 ", followerPort, freePort(t)) + join + flags
	says := func(x *ptytest.Terminal, text string) { x.Wait(strings.ReplaceAll(text, " ", `\s+`)) }

	first, second := typeNode(t, right, founder), typeNode(t, right, follower)
	says(second, "has joined")
	otherFollower := ownPorts(t) + "DATA_DIR=data/node3 " + join
	third := typeNode(t, right, otherFollower+flags)
	says(third, "has joined")
	await := func(port int, expectation string) {
		line := "expect " + expectation + " within 1m"
		finish(t, kvCommand(t, nil, "repl", fmt.Sprint("localhost:", port), "-c", line)).expect(t, 0)
	}
	await(port, `health contains "3 of 3 voters"`)
	stopTyped(second)
	got := screenOf(t, wrong, follower)
	if !strings.Contains(got, "Is this the wrong folder?") || strings.Contains(got, "remove") {
		t.Errorf("a follower in the wrong folder shows\n%s", got)
	}

	stopTyped(third)
	stopTyped(first)
	first = typeNode(t, wrong, founder)
	says(first, "has created")
	second = typeNode(t, right, strings.Replace(follower, steadyLeader, "", 1))
	says(second, `is in another cluster(?s:.*)Two clusters by mistake`)
	says(first, `take this node for one of theirs. The call came from node-\d+(?s:.*)Two clusters by mistake`)
	if shown := first.Screen() + second.Screen(); regexp.MustCompile(`\b[0-9a-f]{16}\b`).MatchString(shown) {
		t.Errorf("the nodes show the ID of a cluster:\n%s", shown)
	}
	for _, line := range []string{"get a", "health"} {
		got := screenOf(t, wrong, fmt.Sprintf("kv %s -addr localhost:%d", line, port))
		if !strings.Contains(strings.Join(strings.Fields(got), " "), "Was a node started in the wrong folder") {
			t.Errorf("%s shows\n%s", line, got)
		}
	}

	typeNode(t, right, otherFollower+" -stop-timeout 1ms")
	await(followerPort, fmt.Sprintf(`members contains ":%d"`, port)) // the old cluster has applied its log
	got = screenOf(t, right, fmt.Sprint("kv health -addr localhost:", followerPort))
	got = strings.Join(strings.Fields(got), " ")
	forOperators := regexp.MustCompile(`its (output|log) says`)
	if !strings.Contains(got, "Two clusters by mistake") || forOperators.MatchString(got) {
		t.Errorf("health in the old cluster shows\n%s", got)
	}
	got = screenOf(t, right, fmt.Sprintf("sh -c 'kv health -addr localhost:%d; true'", followerPort))
	if !forOperators.MatchString(strings.Join(strings.Fields(got), " ")) {
		t.Errorf("health in a script on a terminal shows\n%s", got)
	}
}
