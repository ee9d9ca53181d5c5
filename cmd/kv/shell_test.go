package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/node/playground"
)

// write writes a file into a directory of its own and returns its name.
func write(t testing.TB, name, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	must(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

func TestScripts(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	addr := sharedCluster(t)
	file := write(t, "script.kv", "# a script\nput file/a 'two words'\nget file/a\n")
	greet := write(t, "greet.kv", "set who $1\necho hello $who and $2\n")
	for name, c := range map[string]struct {
		stdin string
		args  []string
		code  int
		out   string   // the end of the output
		want  []string // in the output or the errors
	}{
		"several commands":   {"", []string{"-c", "put c/a 1; put c/b 2; list c/"}, 0, "c/a\t1\nc/b\t2\n", nil},
		"two lines":          {"", []string{"-c", "set a 1", "-c", "echo $a"}, 0, "1\n", nil},
		"a pipe":             {"put p/a 1\nget p/a\nexit\nget nope\n", nil, 0, "1\n", nil},
		"a file":             {"", []string{"-f", file}, 0, "two words\n", nil},
		"no such file":       {"", []string{"-f", file + "x"}, 1, "", []string{file + "x"}},
		"arguments":          {"", []string{"-f", greet, "--", "-x y", "2"}, 0, "hello -x y and 2\n", nil},
		"missing arguments":  {"", []string{"-f", greet}, 2, "", []string{greet + ":1: ", "$1"}},
		"a missing key":      {"get nope\nput m/a 1\n", nil, 3, "", []string{"line 1: "}},
		"keep going":         {"get nope\nput g/a 1\nget g/a\n", []string{"-k"}, 3, "1\n", []string{"line 1: "}},
		"an open quote":      {"put q/a 1\nput q/b 'x\n", nil, 2, "", []string{"line 2", "quote"}},
		"an unknown command": {"gte a\n", nil, 2, "", []string{"line 1: ", "did you mean get?"}},
		"a failure":          {"", []string{"-c", "join localhost:1"}, 1, "", []string{"localhost:1"}},
		"an unknown member":  {"", []string{"-c", "remove n9"}, 3, "", []string{"n9"}},
		"a playground's":     {"", []string{"-c", "kill n1"}, 1, "", []string{"kv playground"}},
		"both -c and -f":     {"", []string{"-c", "leader", "-f", file}, 2, "", []string{"not both"}},
		"an unknown format":  {"", []string{"-o", "xml", "-c", "leader"}, 2, "", []string{"xml"}},
		"colors":             {"", []string{"-color=always", "-o", "table", "-c", "expect leader succeeds"}, 0, "", []string{"\x1b[32mas expected"}},
		"no colors":          {"", []string{"--color", "never", "-o", "table", "-c", "expect leader succeeds"}, 0, "as expected\n", nil},
		"a stale read":       {"", []string{"-c", "put s/a 1; expect get s/a -stale -all == 1 within 1m"}, 0, "", nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := call(t, c.stdin, append([]string{"repl", addr}, c.args...)...)
			r.expect(t, c.code, c.want...)
			if !strings.HasSuffix(r.out, c.out) {
				t.Errorf("the output is %q, want the end %q", r.out, c.out)
			}
		})
	}
}

// TestSingleCommands: each command of the shell is one of kv, too. Flags may stand before it.
func TestSingleCommands(t *testing.T) {
	t.Parallel()
	addr := sharedCluster(t)
	call(t, "", "put", "single", "-addr", addr, "--", "-5 'x").expect(t, 0)
	for _, c := range []struct {
		args string
		code int
		out  string
		err  string
	}{
		{"-addr=ADDR get single", 0, "-5 'x\n", ""},
		{"get single --addr ADDR -raw", 0, "-5 'x", ""},
		{"-o json -addr ADDR leader", 0, `{"leader":"n`, ""},
		{"get nope -addr ADDR", 3, "", "not found"},
		{"put -addr ADDR", 2, "", "KEY is missing"},
		{"pt a 1 -addr ADDR", 2, "", "did you mean put?"},
		{"get a -addr", 2, "", "-addr needs a value"},
		{"get a -addr no:such:address", 2, "", "HOST:PORT"},
		{"get a -addr localhost:1", 1, "", "localhost:1"},
		{"get single -stale -addr localhost:1,ADDR", 0, "-5 'x\n", "may be old"},
	} {
		r := call(t, "", strings.Fields(strings.ReplaceAll(c.args, "ADDR", addr))...)
		if r.code != c.code || !strings.HasPrefix(r.out, c.out) || !strings.Contains(r.err, c.err) || c.err == "" && r.err != "" {
			t.Errorf("kv %s: exit code %d, want %d\noutput %s, want %s\nerrors %s, want %s", c.args, r.code, c.code, r.out, c.out, r.err, c.err)
		}
	}
}

// TestBackup moves keys from one cluster into another.
func TestBackup(t *testing.T) {
	t.Parallel()
	addr, file := sharedCluster(t), filepath.Join(t.TempDir(), "all.kv")
	call(t, "", "repl", addr, "-c", "put backup/1 ann; put backup/2 'two words'; backup "+file+" backup/").expect(t, 0)
	r := call(t, "", "playground", "-free-ports", "-nodes", "1", "-c", "put backup/3 cy; put other 1; restore "+file+"; list")
	if want := "backup/1\tann\nbackup/2\t'two words'\nother\t1\n"; r.code != 0 || !strings.HasSuffix(r.out, want) {
		t.Errorf("exit code %d; the other cluster has\n%s%s, want\n%s", r.code, r.out, r.err, want)
	}
}

// TestOddArguments: each of these once was accepted, or ended in a panic.
func TestOddArguments(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"completion words":             `unknown shell "words"`,
		"-addr":                        "-addr needs a value",
		"get a -color blue":            "not one of auto, always, never",
		"repl -echo blue":              "not one of auto, always, never",
		"node -heartbeat-timeout 1ns":  "less than 100ms",
		"node -heartbeat-timeout 25h":  "more than 24h",
		"node -quota-bytes 9999999TiB": "not a size",
		"node -max-txn-ops 9999999999": "from 0 to 2147483647",
		"node -join-timeout -1s":       "not a duration",
		"bench -timeout -1s":           "not a duration",
	} {
		call(t, "", strings.Fields(line)...).expect(t, 2, want)
	}
	// A value cannot come from standard input if the commands do: the put would store what the shell has
	// not read ahead.
	call(t, "put odd before\nput odd -\n", "repl", sharedCluster(t)).expect(t, 1, "line 2: error: `-` stands for standard input")
}

func TestFileBeyondItsLimit(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	addr, file := sharedCluster(t), filepath.Join(t.TempDir(), "large")
	must(t, os.WriteFile(file, []byte(strings.Repeat("x", 16<<20+1)), 0o600))
	for want, args := range map[string][]string{
		"the value is larger than": {"put", "large", "-file", file, "-addr", addr},
		"read the CA certificates": {"get", "large", "-cacert", file, "-addr", addr},
		"read the secret":          {"init", addr, "-secret", file},
		"YAML is limited to 4 MiB": {"import", file, "-format", "yaml", "-addr", addr},
		"the limit for a lesson":   {"playground", "-free-ports", "-nodes", "1", "-c", "learn '" + file + "'"},
	} {
		call(t, "", args...).expect(t, 2, want)
	}
}

func TestHelp(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		args string
		code int
		want []string
	}{
		{"", 0, []string{"playground ", "node ", "repl ", "put KEY"}},
		{"--help", 0, []string{"playground ", "put KEY"}},
		{"help put", 0, []string{"put KEY", "Set a key.", "Example:"}},
		{"put -help", 0, []string{"put KEY"}},
		{"help nope", 2, []string{`"nope"`}},
		{"-version", 0, []string{"kv "}},
		{"version -v", 0, []string{"kv 0.", "commit ", "go1.", "protocol version 7", "data format 10"}},
		{"-addr localhost:1 -o json version", 0, []string{`{"version":"`}},
		{"help node", 0, []string{"-bootstrap", "-join", "$KV_PORT (default 8080)", "$RAFT_PORT (default 9090)", "$DATA_DIR", "$NODE_ID"}},
		{"node -h", 0, []string{"-bootstrap"}},
		{"repl --help", 0, []string{"-color", "KV_ADDR"}},
		{"help playground", 0, []string{"-nodes"}},
		{"help bench", 0, []string{"-rate"}},
	} {
		if r := call(t, "", strings.Fields(c.args)...); c.code == 0 && r.err != "" {
			t.Errorf("kv %s writes errors: %s", c.args, r.err)
		} else {
			r.expect(t, c.code, c.want...)
		}
	}
}

// TestWriteWithoutMajority in package repl has the write, whose outcome depends on time.
func TestWithoutMajority(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	c, err := playground.Open(t.Context(), playground.Config{FreePorts: true})
	must(t, err)
	t.Cleanup(func() { c.Close() })
	leader := c.Leader()
	addr := c.Addresses()[slices.Index(c.Names(), leader)]
	for _, name := range c.Names() {
		if name != leader {
			must(t, c.Kill(t.Context(), name))
		}
	}
	waitFor(t, "the leader to step down", func() (bool, any) { return c.Leader() == "", c.Leader() })
	for args, want := range map[string]struct {
		code int
		text string
	}{
		"get a -addr":        {5, "no leader"},
		"get a -stale -addr": {3, "not found"},
		"bench":              {5, "no leader"},
		"bench -mix get -stale -warmup 0 -duration 100ms": {0, "get"},
	} {
		t.Run(args, func(t *testing.T) {
			t.Parallel()
			call(t, "", append(strings.Fields(args), addr)...).expect(t, want.code, want.text)
		})
	}
}

// TestPlaygroundConversation puts, kills the leader and gets, as a program that holds both ends of the
// shell.
func TestPlaygroundConversation(t *testing.T) {
	t.Parallel()
	in, typed := io.Pipe()
	read, out := io.Pipe()
	code := make(chan int, 1)
	go func() {
		defer out.Close()
		code <- run(t.Context(), []string{"playground", "-free-ports"}, streams{in, out, io.Discard})
	}()
	answers := bufio.NewScanner(read)
	ask := func(line string) string {
		t.Helper()
		fmt.Fprintln(typed, line)
		if !answers.Scan() {
			t.Fatalf("no answer to %q", line)
		}
		return answers.Text()
	}
	ask("put greeting hello")
	first := ask("leader")
	ask("kill " + first)
	if text := ask("get greeting"); text != "hello" {
		t.Errorf("get: %s", text)
	}
	if second := ask("leader"); second == first {
		t.Errorf("%s leads and was killed", second)
	}
	typed.Close()
	if answers.Scan() {
		t.Errorf("the shell ends with %q", answers.Text())
	}
	if c := <-code; c != 0 {
		t.Errorf("exit code %d", c)
	}
}

// TestPlaygroundScripts: the first line of a script says which playground it needs, and makes it a
// program. Flags that are typed count more.
func TestPlaygroundScripts(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	file := write(t, "story.kv", "#!/usr/bin/env -S kv playground -nodes 5 -free-ports -f\n# Once upon a time.\nput a $1\n\nexpect get a == 1\nexpect nodes matches ^n5\n")
	r := call(t, "", "playground", "-echo", "always", "-f", file, "1")
	r.expect(t, 0, "# Once upon a time.\n> put a $1\nOK  revision", "\n\n> expect get a == 1\nas expected\n", "PASS  story.kv: 2 expectations met")
	if strings.Contains(r.out, "#!") {
		t.Errorf("the first line is for the system: %s", r.out)
	}
	call(t, "", "playground", "-nodes", "1", "-f", file, "1").
		expect(t, 1, file+":6: expected nodes matches ^n5", "FAIL  story.kv: exit code 1 after 1 expectation")
	call(t, "", "playground", "-nodes", "1", "-f", file, "2").expect(t, 1, file+":5: expected get a == 1", file+":5: found    2")
	call(t, "", "playground", "-f", write(t, "wrong.kv", "#!/usr/bin/env -S kv playground -noodles 1 -f\n")).expect(t, 2, "noodles")

	if runtime.GOOS == "windows" { // which does not read the first line
		return
	}
	// The system finds kv in $PATH.
	bin := t.TempDir()
	must(t, os.Symlink(os.Args[0], filepath.Join(bin, "kv")))
	must(t, os.Chmod(file, 0o700))
	cmd := kvCommand(t, []string{"PATH=" + bin + ":" + os.Getenv("PATH")})
	cmd.Path, cmd.Args = file, []string{file, "1"}
	finish(t, cmd).expect(t, 0, "PASS  story.kv")
}

func TestPlaygroundSaysThatItsInputWasEmpty(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		stdin, flags string
		says         bool
	}{{"", "", true}, {"", "-o json", false}, {"", "-c exit", false}, {"# no command\n", "", false}} {
		r := call(t, c.stdin, strings.Fields("playground -nodes 1 -free-ports "+c.flags)...)
		says := strings.Count(r.err, "\n") == 1 && strings.Contains(r.err, "-c") && strings.Contains(r.err, "-serve")
		if r.code != 0 || r.out != "" || says != c.says || (!says && r.err != "") {
			t.Errorf("%+v: %+v", c, r)
		}
	}
}

func TestPlaygroundFlags(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	call(t, "", "playground", "-free-ports", "-nodes", "1", "-data", dir, "-c", "put a 1; get a").expect(t, 0, "\n1\n")
	call(t, "", "playground", "-free-ports", "-data", dir, "-c", "get a").expect(t, 0, "1\n")
	call(t, "", "playground", "-free-ports", "-data", dir, "-nodes", "3", "-c", "get a").expect(t, 1, dir)
	call(t, "", "playground", "-nodes", "10").expect(t, 2, "from 1 to 9")
	call(t, "", "playground", "-heartbeat", "1ms").expect(t, 2, "-heartbeat")
	call(t, "", "playground", "-echo", "sometimes", "-c", "leader").expect(t, 2, "sometimes")
	call(t, "", "playground", "leader").expect(t, 2, `unexpected argument "leader"`)
}

// TestChaos runs on playgrounds of all sizes. More of it is in repl/builtin/chaos and .ci/chaos.
func TestChaos(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, nodes := range testsched.Size(t, []string{"1", "5"}, []string{"1", "5", "9"}) {
		t.Run(nodes, func(t *testing.T) { // one after the other: together they are 15 nodes
			call(t, "", "playground", "-free-ports", "-nodes", nodes, "-c", "chaos -seed 5 -for 1s -faults kill,isolate,pause,delay,snapshot").
				expect(t, 0, "PASS  ")
		})
	}
}
