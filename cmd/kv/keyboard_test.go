//go:build unix

package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/repl/shelltest/ptytest"
)

// This file lets tests type into real shells on a terminal, and see which words kv gets.

// recorder is the program kv of such a shell. It passes requests for completion on to the real program. It appends the
// words of any other command to the file $KV_TEST_WORDS: a zero byte ends each word, and endOfCommand follows the last.
const recorder = `#!/bin/sh
case " $* " in
*" completion "*) exec "$KV_TEST_PROGRAM" "$@" ;;
esac
printf '%s\0' "$@" ` + endOfCommand + ` >>"$KV_TEST_WORDS"
`

const endOfCommand = "END-OF-COMMAND"

// Keys that edit a line.
const left, home, clearScreen = "\x1b[D", "\x01", "\x0c"

// keyboard is an interactive shell with a new home folder, which is also its working directory. It has a cluster of its
// own at $KV_ADDR.
type keyboard struct {
	*ptytest.Terminal
	t     *testing.T
	shell string // the name of the program
	home  string
	env   []string
	// knowsPastes: the shell asks the terminal to mark a paste. bash does so from 5.1 on.
	knowsPastes bool

	program string // the real kv
	addr    string
	keys    *client.Client

	words   *os.File // that the recorder writes
	unread  string   // what was read from words, but not used yet
	entered int      // lines at kv's own prompt
}

// anyUTF8 stands for a locale of this machine that uses UTF-8. macOS has C.UTF-8 only from version 15.
const anyUTF8 = "UTF-8"

// utf8Locale returns the name of such a locale. It skips the test if there is none.
func utf8Locale(t *testing.T) string {
	t.Helper()
	installed, err := exec.Command("locale", "-a").Output()
	if err != nil { // musl comes without this program, and always has C.UTF-8
		return "C.UTF-8"
	}
	for _, language := range []string{"C", "en_US", ".+"} {
		if name := regexp.MustCompile(`(?mi)^` + language + `\.UTF-?8$`).Find(installed); name != nil {
			return string(name)
		}
	}
	t.Skip("no locale with UTF-8 is installed")
	return ""
}

// newKeyboard prepares a shell, but does not start it. It skips the test if the shell is not installed.
func newKeyboard(t *testing.T, shell, locale string) *keyboard {
	t.Helper()
	if _, err := exec.LookPath(shell); err != nil && shell != "kv" {
		t.Skipf("%s is not installed", shell)
	}
	if locale == anyUTF8 {
		locale = utf8Locale(t)
	}
	addr, keys := oneNode(t)
	program, err := os.Executable()
	must(t, err)
	program = cmp.Or(os.Getenv("KV_TEST_PROGRAM"), program) // to see what another release does
	bin := t.TempDir()
	k := &keyboard{t: t, shell: shell, home: t.TempDir(), program: program, addr: addr, keys: keys}
	writeScript(t, filepath.Join(bin, "kv"), recorder)
	k.words, err = os.Create(filepath.Join(bin, "words"))
	must(t, err)
	t.Cleanup(func() { k.words.Close() })
	k.env = []string{
		"PATH=" + bin + ":" + os.Getenv("PATH"), "HOME=" + k.home, "TERM=xterm", "LC_ALL=" + locale, "KV_ADDR=" + addr,
		actAsKV + "=1", "GORACE=atexit_sleep_ms=0", "KV_TEST_PROGRAM=" + program, "KV_TEST_WORDS=" + k.words.Name(),
		"fish_features=no-query-term", // fish 4 would wait for answers that this terminal does not give
	}
	k.knowsPastes = shell != "sh"
	if shell == "bash" {
		k.knowsPastes = k.command(shell, "-c", "((BASH_VERSINFO[0] * 10 + BASH_VERSINFO[1] >= 51))").Run() == nil
	}
	// Without this folder, fish would read all man pages of the machine in the background.
	must(t, os.MkdirAll(filepath.Join(k.home, ".local/share/fish/generated_completions"), 0o700))
	// Without a file of the user, zsh would offer to write one. Debian's own files would run compinit.
	k.writeFile(".zshenv", "unsetopt global_rcs\n")
	return k
}

// writeFile writes a file below the home folder.
func (k *keyboard) writeFile(name, text string) {
	k.t.Helper()
	file := filepath.Join(k.home, name)
	must(k.t, os.MkdirAll(filepath.Dir(file), 0o700))
	must(k.t, os.WriteFile(file, []byte(text), 0o600))
}

// writeScript writes a program through another process. If this process had the file open for writing, a child that it
// starts at that moment would inherit it, and Linux would refuse to run the program.
func writeScript(t *testing.T, file, text string) {
	t.Helper()
	write := exec.Command("sh", "-c", `cat >"$1" && chmod 700 "$1"`, "sh", file)
	write.Stdin = strings.NewReader(text)
	must(t, write.Run())
}

// command returns a program that runs in the home folder, with the environment of the shell.
func (k *keyboard) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env = k.home, k.env
	return cmd
}

// start starts the shell, and types lines that set it up.
func (k *keyboard) start(lines ...string) {
	k.t.Helper()
	k.Terminal = ptytest.Start(k.t, k.command(k.shell, "-i"), 200)
	k.enter(strings.Join(append(lines, "kv ready"), "\r"))
}

// startCompleting installs kv's script with the command in its first lines, and starts the shell.
func (k *keyboard) startCompleting() {
	k.t.Helper()
	if k.shell == "kv" {
		k.startPrompt()
		return
	}
	if k.shell != "sh" {
		script, err := k.command(k.program, "completion", k.shell).Output()
		must(k.t, err)
		line := regexp.MustCompile(`(?m)^#   (.*)`).FindSubmatch(script)
		if line == nil {
			k.t.Fatalf("there is no command that installs\n%s", script)
		}
		if out, err := k.command(k.shell, "-c", string(line[1])).CombinedOutput(); err != nil {
			k.t.Fatalf("%s: %v\n%s", line[1], err, out)
		}
	}
	k.start()
}

// enter presses keys and Enter, and returns the words of the command that kv then gets.
func (k *keyboard) enter(keys string) []string {
	k.t.Helper()
	k.Press(keys + "\r")
	return k.nextCommand(keys)
}

// nextCommand waits until kv gets a command after some keys, and returns its words.
func (k *keyboard) nextCommand(keys string) []string {
	k.t.Helper()
	for deadline := time.Now().Add(mostWait); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		more, err := io.ReadAll(k.words)
		must(k.t, err)
		k.unread += string(more)
		words, rest, found := strings.Cut(k.unread, endOfCommand+"\x00")
		if found {
			k.unread = rest
			return strings.Split(strings.TrimSuffix(words, "\x00"), "\x00")
		}
	}
	k.t.Fatalf("kv gets no command after %q:\n%s", keys, k.Screen())
	return nil
}

// store replaces all keys of the cluster.
func (k *keyboard) store(keys ...string) {
	k.t.Helper()
	_, err := k.keys.DeleteRange(k.t.Context(), client.Prefix(""))
	must(k.t, err)
	for _, key := range keys {
		_, err := k.keys.Put(k.t.Context(), key, nil)
		must(k.t, err)
	}
}

// expectNoEffect fails the test if a name has made the shell create the file `ran`.
func (k *keyboard) expectNoEffect(format string, args ...any) {
	k.t.Helper()
	if os.Remove(filepath.Join(k.home, "ran")) == nil {
		k.t.Errorf("%s: the shell has run a command", fmt.Sprintf(format, args...))
	}
}
