//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kv/repl/ptytest"
)

// completions are lines that end where Tab is pressed, and the words that are then offered. ADDR is a
// cluster with the keys of TestCompletion.
var completions = map[string][]string{
	"kv pl":                               {"playground"},
	"kv lease g":                          {"grant"},
	"kv -o json mem":                      {"members"},
	"kv get -o ":                          {"csv", "json", "jsonl", "plain", "raw", "table"},
	"kv node -boot":                       {"-bootstrap"},
	"kv restore my":                       {"my.backup"},
	"kv -addr ADDR status n":              {"n1", "n2", "n3"},
	"kv get -addr=ADDR completion/c":      {"completion/color"},
	"kv -addr ADDR get completion/host:8": {"completion/host:80"},
	"kv -addr ADDR get completion/t":      {"completion/two words"},
}

// TestCompletion presses Tab in the shells that are installed.
func TestCompletion(t *testing.T) {
	t.Parallel()
	addr, _, _ := strings.Cut(sharedCluster(t), ",")
	call(t, "", "repl", addr, "-c", "put completion/color blue; put completion/host:80 x; put 'completion/two words' y").expect(t, 0)
	bin := t.TempDir()
	must(t, os.Symlink(os.Args[0], filepath.Join(bin, "kv")))
	for shell, complete := range map[string]func(t *testing.T, start func(args ...string) *exec.Cmd, line string, want []string){
		"bash": completeInBash, "fish": completeInFish, "zsh": completeInZsh,
	} {
		path, err := exec.LookPath(shell)
		if err != nil {
			t.Logf("%s is not installed", shell)
			continue
		}
		for line, want := range completions {
			t.Run(shell+"/"+line, func(t *testing.T) {
				t.Parallel()
				start := func(args ...string) *exec.Cmd {
					cmd := kvCommand(t, []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "TERM=xterm"}, args...)
					cmd.Path, cmd.Args[0] = path, shell
					must(t, os.WriteFile(filepath.Join(cmd.Dir, "my.backup"), nil, 0o600))
					return cmd
				}
				complete(t, start, strings.ReplaceAll(line, "ADDR", addr), want)
			})
		}
	}
}

// expectOffered runs a shell, and fails the test unless it prints the words.
func expectOffered(t *testing.T, words []string, shell *exec.Cmd) {
	t.Helper()
	if r := finish(t, shell); r.out != strings.Join(words, "\n")+"\n" {
		t.Errorf("the shell offers %+v, want %q", r, words)
	}
}

func completeInBash(t *testing.T, start func(args ...string) *exec.Cmd, line string, want []string) {
	const script = `eval "$(kv completion bash)" && complete -p kv >/dev/null || exit
		COMP_LINE=$1; COMP_POINT=${#1}; COMP_WORDS=(kv); _kv; printf '%s\n' "${COMPREPLY[@]}"`
	want = slices.Clone(want)
	for i, word := range want {
		if before, after, ok := strings.Cut(word, ":"); ok && strings.Contains(line, before+":") {
			want[i] = after // bash replaces only what follows a colon
		}
		want[i] = strings.ReplaceAll(want[i], " ", `\ `)
	}
	expectOffered(t, want, start("--norc", "-c", script, "bash", line))
}

func completeInFish(t *testing.T, start func(args ...string) *exec.Cmd, line string, want []string) {
	expectOffered(t, want, start("--no-config", "-c", `kv completion fish | source; complete -C "$argv[1]"`, line))
}

// In zsh only a person at a terminal can press Tab.
func completeInZsh(t *testing.T, start func(args ...string) *exec.Cmd, line string, want []string) {
	x := ptytest.Start(t, start("-f", "-i"), 200)
	x.Press("PS1='ready> '; autoload -Uz compinit; compinit -u -D; source <(kv completion zsh)\r")
	x.Wait(`^ready>`)
	shown := regexp.QuoteMeta(strings.Join(want, "  ")) // a list
	if len(want) == 1 {
		part := line[strings.LastIndex(line, " ")+1:]
		shown = regexp.QuoteMeta(line + strings.ReplaceAll(strings.TrimPrefix(want[0], part), " ", `\ `))
	}
	x.PressUntil("\x15"+line+"\t", strings.ReplaceAll(shown, "  ", " +"))
}
