//go:build unix

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/ptytest"
)

// interactiveBash returns the command for an interactive bash in which kv is a command.
func interactiveBash(t *testing.T, address string) *exec.Cmd {
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip("bash is not installed")
	}
	program, err := os.Executable()
	must(t, err)
	dir := t.TempDir()
	must(t, os.Symlink(program, filepath.Join(dir, "kv")))
	cmd := kvCommand(t, []string{"TERM=xterm", "NO_COLOR=1", "PS1=$ ", "KV_ADDR=" + address, "PATH=" + dir + ":" + os.Getenv("PATH")})
	cmd.Path, cmd.Args = bash, []string{"bash", "--norc", "--noediting", "-i"}
	return cmd
}

// bashWithKV opens an interactiveBash. run types a line, and wait waits for its exit code.
func bashWithKV(t *testing.T, address string) (x *ptytest.Terminal, run func(line string), wait func(code int)) {
	x = ptytest.Start(t, interactiveBash(t, address), 200)
	lines := 0
	run = func(line string) {
		lines++
		x.Press(fmt.Sprintf("printf '\\033[2J\\033[Hbegin %%d\\n' %d; %s; echo \"line %[1]d: $?\"\r", lines, line))
		x.Wait(fmt.Sprintf(`begin %d\b`, lines)) // the screen of the line before is gone
	}
	return x, run, func(code int) {
		t.Helper()
		if got := x.Wait(fmt.Sprintf(`line %d: \d+`, lines)); got != fmt.Sprintf("line %d: %d", lines, code) {
			t.Fatalf("%s, want the exit code %d:\n%s", got, code, x.Screen())
		}
	}
}

// TestTypedCommandsAsk: a command that destroys much asks the person who typed it.
func TestTypedCommandsAsk(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	address := sharedCluster(t)
	repl := func(lines string) result { return call(t, "", "repl", address, "-c", lines) }
	file := filepath.Join(t.TempDir(), "empty.kv")
	repl("backup "+file+" typed/; lease grant 1h -id 770; put typed/a 1 -lease 770; put typed/b 2 -lease 770; put typed/c 3").expect(t, 0)
	x, run, wait := bashWithKV(t, address)
	for _, c := range []struct{ line, question, answer string }{
		{"kv delete typed/ -prefix", `Delete the 3 keys that begin with typed/\?`, "\r"},
		{"kv delete typed/ -prefix -o json", `Delete the 3 keys.*`, "\x03"},
		{"kv txn 'delete typed/ -prefix'", `Delete the 3 keys that begin with typed/\?`, "no\r"},
		{"kv lease revoke 770", `Revoke lease 770 and delete its 2 keys\?`, "n\r"},
		{"kv restore " + file, `(?s)typed/c.*1 to delete.*\?`, "n\r"},
		{"kv revert typed/c 1", `Delete typed/c\?`, "n\r"},
	} {
		run(c.line)
		x.Wait(c.question + ` \[y/N\]`)
		x.Press(c.answer)
		wait(1)
	}
	repl("expect list typed/ -count == 3").expect(t, 0)
	run("kv delete typed/ -prefix")
	x.Wait(`\[y/N\]`)
	x.Press("y\r")
	wait(0)
	x.Wait(`Deleted 3 keys. To undo`)
	repl("expect list typed/ -count == 0").expect(t, 0)
	repl("lease revoke 770").expect(t, 0) // with -count 2, the next run uses the same cluster
}

// TestScriptsDoNotAsk: on the same terminal, nothing else waits for an answer.
func TestScriptsDoNotAsk(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	address := sharedCluster(t)
	const line = "kv delete scripted/ -prefix"
	fill := func() { call(t, "", "repl", address, "-c", "put scripted/a 1; put scripted/b 2").expect(t, 0) }
	lines := []string{
		"sh " + write(t, "script.sh", line+"\ntrue\n"),
		line + " | cat",
		"true | " + line,
		line + " -y",
		"kv source " + write(t, "script.kv", "delete scripted/ -prefix\n"),
		"kv repl -c 'delete scripted/ -prefix'",
	}
	if runtime.GOOS == "linux" {
		lines = append(lines, "bash "+write(t, "jobs.sh", "set -m\n"+line+"\ntrue\n"), "sh "+write(t, "exec.sh", "exec "+line+"\n"))
	}
	x, run, wait := bashWithKV(t, address)
	for _, typed := range lines {
		fill()
		run(typed)
		wait(0)
		x.Wait(`Deleted 2 keys`)
	}
	fill()
	leader := open(t, []string{"KV_ADDR=" + address}, strings.Fields(line)[1:]...) // leads its session, as under `ssh -t`
	leader.Wait(`Deleted 2 keys`)
	if code := leader.Exit(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, leader.Screen())
	}
}

func TestIsScripted(t *testing.T) {
	t.Parallel()
	for parent, want := range map[string]bool{
		"": false, "-bash": false, "/bin/zsh -l": false, "bash --rcfile x -i": false, "fish": false, "nu --config x": false,
		"bash ./deploy.sh": true, "sh -c kv": true, "bash -o monitor x.sh": true, "sudo -u kv kv": true, "/sbin/docker-init -- kv": true,
	} {
		if got := isScripted(strings.Split(parent, " "), true); got != want {
			t.Errorf("isScripted(%q) = %t", parent, got)
		}
	}
}
