//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/ptytest"
)

// pipeBackups runs lines of sh with a node that has the keys a and b.
type pipeBackups struct{ env []string }

func newPipeBackups(t *testing.T) pipeBackups {
	m := newMember(t, "n1")
	m.start(t, m.environment(), "-bootstrap")
	m.ready(t)
	c := connect(t, m)
	put(t, c, "a", "1")
	put(t, c, "b", "2")
	return pipeBackups{newAccount(t).withKV(t).with("KV_ADDR=" + m.address())}
}

func (p pipeBackups) command(t *testing.T, line string) *exec.Cmd {
	model := kvCommand(t, p.env)
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", line)
	cmd.Dir, cmd.Env = model.Dir, model.Env
	return cmd
}

// run fails the test unless a line prints exactly a text, and writes a whole backup to the file data.
func (p pipeBackups) run(t *testing.T, line, want string) {
	t.Helper()
	cmd := p.command(t, line)
	if r := finish(t, cmd); r.code != 0 || r.out != want {
		t.Errorf("%s: %+v, want the output %q", line, r, want)
	}
	if r := call(t, "", "backup", "-verify", filepath.Join(cmd.Dir, "data")); r.code != 0 || r.out != "2\n" {
		t.Errorf("%s: the check of the backup gives %+v", line, r)
	}
}

func TestAnswerStaysOutOfThePipeOfABackup(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	p := newPipeBackups(t)
	for _, line := range []string{
		`kv backup /dev/stdout | cat > data`,
		`kv backup /dev/fd/1 -full | cat > data`,
		`kv backup /dev/stdout -o json | cat > data`,
		`kv backup /dev/fd/3 3>&1 | cat > data`,
		`mkfifo pipe; cat pipe > data & kv backup pipe > pipe; wait`,
		`kv repl -c 'backup /dev/stdout' | cat > data`,
		`echo 'backup /dev/stdout' | kv repl -o table | cat > data`,
		`kv repl -c 'every -n 1 1s backup /dev/stdout' | cat > data`,
	} {
		p.run(t, line, "")
	}
	p.run(t, `kv backup /dev/stdout | cat > data; { kv delete a; kv restore data; } > /dev/null; kv get a`, "1\n")

	r := finish(t, p.command(t, `kv export /dev/stdout -format env | cat`))
	if r.code != 0 || r.out != "a='1'\nb='2'\n" {
		t.Errorf("an export into a pipe gives %+v", r)
	}
}

func TestAnswerOfABackupReachesEachOtherPlace(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	p := newPipeBackups(t)
	for _, line := range []string{
		`kv backup data`,
		`mkfifo pipe; cat pipe > data & kv backup pipe; wait`,
		`{ kv backup /dev/fd/3 3>&1 >&4 | cat > data; } 4>&1`,
		`kv repl -c 'backup /dev/stdout > count' | cat > data; cat count`,
		`kv repl -c 'backup /dev/stdout | cat > count' | cat > data; cat count`,
		`kv repl -c 'set n = backup /dev/stdout; echo $n > count' | cat > data; cat count`,
		`kv repl -c 'backup /dev/stdout > /dev/null' | cat > data; echo 2`,
	} {
		p.run(t, line, "2\n")
	}

	terminal := ptytest.Start(t, p.command(t, `kv backup /dev/stdout`), 200)
	terminal.Wait(`(?s)"sha256".*OK  2 keys saved`)
}

// The changelog says how to mend a backup that an earlier release has written into a pipe.
func TestBackupWithAnAnswerIsMended(t *testing.T) {
	t.Parallel()
	const mend = `sed '/^{"sha256":/q' old.kv > mended.kv`
	steps, err := os.ReadFile("../../CHANGELOG.md")
	must(t, err)
	if !strings.Contains(string(steps), mend) {
		t.Errorf("the changelog lacks %s", mend)
	}
	p := newPipeBackups(t)
	for _, flags := range []string{"", "-full"} {
		p.run(t, "{ kv backup - "+flags+"; echo 2; } > old.kv; "+mend+"; mv mended.kv data", "")
	}
}
