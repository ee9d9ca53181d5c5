package keyfile_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/keyfile"
)

// shells are started without the files of the user.
var shells = map[string][]string{"sh": nil, "dash": nil, "bash": {"--norc"}, "zsh": {"-f"}}

// program returns the output of a program, and skips the test if that program is not installed.
func program(t *testing.T, name string, args ...string) string {
	t.Helper()
	if _, err := exec.LookPath(name); err != nil || runtime.GOOS == "windows" {
		t.Skipf("%s is not installed", name)
	}
	cmd := exec.Command(name, args...)
	cmd.Env = []string{"LC_ALL=C"} // bash warns of a locale that is not installed
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%s: %v", name, err)
	}
	return string(out)
}

// exported writes those keys to a file that the format holds. want has their values, each followed by |.
func exported(t *testing.T, format keyfile.Format, keys map[string]string) (file string, names []string, want string) {
	t.Helper()
	maps.DeleteFunc(keys, func(key, value string) bool {
		_, err := write(format, map[string]string{key: value})
		return err != nil
	})
	text, err := write(format, keys)
	file = filepath.Join(t.TempDir(), "variables")
	if err = errors.Join(err, os.WriteFile(file, []byte(text), 0o600)); err != nil || len(keys) == 0 {
		t.Fatalf("%d keys, %v", len(keys), err)
	}
	names = slices.Sorted(maps.Keys(keys))
	for _, name := range names {
		want += keys[name] + "|"
	}
	return file, names, want
}

// checkNothingRuns lets a shell read each line of .env by itself, because the shell may refuse some of the names.
func checkNothingRuns(t *testing.T, shell string, keys map[string]string) {
	t.Helper()
	file, _, _ := exported(t, keyfile.Env, maps.Clone(keys))
	const script = `while read -r line; do (eval "$line") 2>&1; done <"$1"; :`
	got := program(t, shell, slices.Concat(shells[shell], []string{"-c", script, shell, file})...)
	if slices.Contains(strings.Split(got, "\n"), "RUN") {
		t.Errorf("%s has run a value of .env:\n%s", shell, got)
	}
}

func checkSourced(t *testing.T, shell string, format keyfile.Format, keys map[string]string) {
	t.Helper()
	file, names, want := exported(t, format, keys)
	script := `. "$1"; printf '%s|' "$` + strings.Join(names, `" "$`) + `"`
	if got := program(t, shell, slices.Concat(shells[shell], []string{"-c", script, shell, file})...); got != want {
		t.Errorf("%s\n got %q\nwant %q", format, got, want)
	}
}

func randomVariables() map[string]string {
	keys, random := map[string]string{}, rand.New(rand.NewPCG(1, 0))
	for i := range 1000 {
		keys[fmt.Sprint("K", i)] = randomText(random)
	}
	return keys
}

// A shell that sources an exported file gets the same bytes, and runs nothing.
func TestValuesInShells(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for shell := range shells {
		t.Run(shell, func(t *testing.T) {
			checkSourced(t, shell, keyfile.Env, randomVariables())
			checkSourced(t, shell, keyfile.Shell, randomVariables())
		})
	}
}

// Each variable that a shell has of its own is refused, or keeps its value.
func TestNamesInShells(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for shell, listNames := range map[string]string{"bash": "compgen -v", "zsh": "print -rl -- ${(k)parameters}"} {
		t.Run(shell, func(t *testing.T) {
			names := strings.Fields(program(t, shell, slices.Concat(shells[shell], []string{"-c", listNames})...))
			for _, value := range []string{"path[$(echo RUN >&2)]", "a:b", "1000"} {
				keys := map[string]string{}
				for _, name := range names {
					keys[name] = value
				}
				delete(keys, "LC_ALL") // bash takes the value, but warns of an unknown locale
				checkNothingRuns(t, shell, keys)
				checkSourced(t, shell, keyfile.Shell, keys)
			}
		})
	}
}

func TestValuesInNode(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	var major, minor int
	version := program(t, "node", "--version")
	if _, err := fmt.Sscanf(version, "v%d.%d", &major, &minor); err != nil || major*100+minor < 2012 {
		t.Skipf("Node.js %s reads no values of several lines from .env", version)
	}
	file, names, want := exported(t, keyfile.Env, randomVariables())
	const script = `for (const name of process.argv.slice(1)) process.stdout.write(process.env[name] + "|")`
	if got := program(t, "node", append([]string{"--env-file", file, "-e", script}, names...)...); got != want {
		t.Errorf("\n got %q\nwant %q", got, want)
	}
}

func TestVariables(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ key, value, env, sh string }{
		{"A", "O'Neill", `A="O'Neill"`, `export A='O'\''Neill'`},
		{"A", `a "b" $c #d \n`, `A='a "b" $c #d \n'`, `export A='a "b" $c #d \n'`},
		{"A", "it's $5", "Node.js would misread", `export A='it'\''s $5'`},
		{"A", `C:\`, "Docker Compose and python-dotenv would misread", `export A='C:\'`},
		{"A", "${x}", "python-dotenv would misread", `export A='${x}'`},
		{"NODE_OPTIONS", "--import=./x.js", "Node.js would run", `export NODE_OPTIONS='--import=./x.js'`},
		{"NODE_OPTIONS", "--trace-warnings", `NODE_OPTIONS='--trace-warnings'`, "export NODE_OPTIONS="},
		{"HISTSIZE", "500", "HISTSIZE='500'", "export HISTSIZE='500'"},
		{"HISTSIZE", "a[$(id)]", "would evaluate", "would evaluate"},
		{"path", "/data", "path='/data'", "a variable of its own"},
		{"USERNAME", "ada", "USERNAME='ada'", "a variable of its own"},
		{"UID", "1000", "UID='1000'", "a variable of its own"},
		{"GID", "a[$(id)]", "would evaluate", "a variable of its own"},
		{"PS4", "$(id)", "may run", "may run"},
		{"A;id", "a", "only letters", "only letters"},
		{"1A", "a", "only letters", "only letters"},
		{"A", "\r", "carriage return", "carriage return"},
	} {
		for format, want := range map[keyfile.Format]string{keyfile.Env: c.env, keyfile.Shell: c.sh} {
			got, err := write(format, map[string]string{c.key: c.value})
			if err != nil {
				got += err.Error()
			}
			if !strings.Contains(got, want) || (err == nil) != strings.Contains(want, "=") {
				t.Errorf("%s=%s as %s: %s, want %s", c.key, c.value, format, got, want)
			}
		}
	}
}
