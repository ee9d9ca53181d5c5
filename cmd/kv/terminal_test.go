package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/ptytest"
)

// open runs a command of kv on a terminal.
func open(t testing.TB, env []string, args ...string) *ptytest.Terminal {
	t.Helper()
	return ptytest.Start(t, kvCommand(t, append([]string{"TERM=xterm"}, env...), args...), 120)
}

// tempDirIs returns the variables that choose the directory for temporary files, on Unix and on Windows.
func tempDirIs(dir string) []string { return []string{"TMPDIR=" + dir, "TMP=" + dir} }

// readmeBlock returns the first block of the README that begins with a line.
func readmeBlock(t *testing.T, first string) string {
	t.Helper()
	readme, err := os.ReadFile("../../README.md")
	must(t, err)
	_, rest, ok := strings.Cut(string(readme), "\n"+first+"\n")
	block, _, closed := strings.Cut(rest, "\n```\n")
	if !ok || !closed {
		t.Fatalf("the README has no block that begins with %q", first)
	}
	return block
}

// TestReadmeConversation types what the README shows first. The screen is the same, but for times.
func TestReadmeConversation(t *testing.T) {
	t.Parallel()
	const first = "playground n1[leader] t2 3/3> put color blue"
	want := first + "\n" + readmeBlock(t, first)
	times := regexp.MustCompile(`\d\d:\d\d:\d\d\.\d+|[\d.]+ (ms|s)\b( ago)?|just now`)
	reader := regexp.MustCompile(`from n\d  `) // any member may answer a read
	plain := func(text string) string {
		return reader.ReplaceAllString(times.ReplaceAllString(text, "TIME"), "from a member  ")
	}
	want = plain(want)
	x := open(t, nil, "playground", "-free-ports", "-color", "never", "-heartbeat", "10s") // only the kill causes an election
	for line := range strings.Lines(want) {
		if prompt, command, ok := strings.Cut(strings.TrimSpace(line), "> "); ok && strings.HasPrefix(prompt, "playground ") {
			x.Wait(`^playground n\d\[leader\] .*` + regexp.QuoteMeta(prompt[len(prompt)-3:]) + `>$`)
			x.Press(command + "\r")
		} else if strings.Contains(line, "leads now") {
			x.Wait(`leads now`)
		}
	}
	x.Wait(`(?s)> why\n.*\nplayground .*>$`)
	_, got, _ := strings.Cut(x.Screen(), "\nplayground ")
	// On a busy machine the put may take 100 ms or more, and only then does `why` speak of it.
	if regexp.MustCompile(`leader n1  (\d{3} ms|[\d.]+ s)\n`).MatchString(got) {
		got = regexp.MustCompile(`(?s) Your last put took .*? time goes\.`).ReplaceAllString(got, "")
	}
	got = plain("playground " + got[:strings.LastIndex(got, "\nplayground ")])
	if strings.Contains(got, "playground n3[leader]") { // either of the two may win
		got = strings.NewReplacer("n2 and n3", "n2 and n3", "n2", "n3", "n3", "n2").Replace(got)
	}
	if got != want {
		t.Errorf("the README shows\n%s\nand kv\n%s", want, got)
	}
}

// TestPromptComesBack: while no member answers, the prompt says so, and it comes back by itself.
func TestPromptComesBack(t *testing.T) {
	t.Parallel()
	n1 := newMember(t, "n1")
	n1.start(t, n1.environment(), "-bootstrap")
	n1.ready(t)
	x := open(t, []string{"KV_ADDR=" + n1.address(), "NO_COLOR=1"}, "repl")
	x.Wait(`^kv@127.0.0.1:\d+ n1\[leader\] t\d+ 1/1>$`)
	x.Press("put a")
	n1.kill(t)
	x.Wait(`^\(no member answers\)@127.0.0.1:\d+> put a`)
	n1.start(t, nil)
	x.Wait(`^kv@127.0.0.1:\d+ n1\[leader\] t\d+ 1/1> put a`)
	x.Press(" 1; exit\r")
	if code := x.Exit(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, x.Screen())
	}
}

// TestClosedTerminal: a playground whose terminal is closed ends, and leaves no files.
func TestClosedTerminal(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	x := open(t, append(tempDirIs(dir), "NO_COLOR=1"), "playground", "-free-ports", "-nodes", "1")
	x.Wait(`1/1>$`)
	x.Press("every 50ms leader\r")
	x.Wait(`^n1 `)
	x.HangUp()
	code := x.Exit()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("after the exit code %d, %v is left, %v", code, left, err)
	}
}

// TestEditAsSingleCommand: the editor gets the terminal and a .json file, and a text that is not stored is kept.
func TestEditAsSingleCommand(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	addr, dir := sharedCluster(t), t.TempDir()
	call(t, "", "put", "edited", `{"on":false}`, "-addr", addr).expect(t, 0)
	env := append(tempDirIs(dir), ptytest.PathWith(t, "replace-false"), "VISUAL=replace-false")
	edit := func(word string) *ptytest.Terminal {
		x := open(t, env, "edit", "edited", "-addr", addr)
		x.Wait(`^editing value.json$`)
		x.Press(word + "\r")
		return x
	}
	x := edit("tru")
	x.Wait(`line 2: .* Edit it again\? \[Y/n\]$`)
	x.Press("n\r")
	// Only on Windows does the terminal of a test show the answer. Elsewhere, the line with the address is broken.
	x.Wait(`\] (n\n)?Using the[\sa-z]+[\d.:,\n]+\nStore it`)
	x.Press("n\r")
	kept, err := os.ReadFile(strings.ReplaceAll(x.Wait(`Your text is in\s+([^;]+);`), "\n", ""))
	if code := x.Exit(); code != 1 || err != nil || string(kept) != "{\n  \"on\": tru\n}" {
		t.Errorf("exit code %d, and the text %q, %v", code, kept, err)
	}
	if x := edit("true"); x.Exit() != 0 {
		t.Error(x.Screen())
	}
	call(t, "", "get", "edited", "-addr", addr).expect(t, 0, `{"on":true}`)
}

// TestEditAgain: the file has the key's extension, Enter opens it again after a typo, and the text of an editor that
// fails is not lost.
func TestEditAgain(t *testing.T) {
	t.Parallel()
	addr := sharedCluster(t)
	call(t, "", "put", "again.tfstate", `[1]`, "-addr", addr).expect(t, 0)
	env := []string{ptytest.PathWith(t, "mistype"), "VISUAL=mistype"}
	x := open(t, env, "edit", "again.tfstate", "-addr", addr)
	x.Wait(`^editing value.tfstate\n.* Edit it again\? \[Y/n\]$`)
	x.Press("\r")
	x.Until("question", func(screen string) bool {
		return strings.HasSuffix(strings.ReplaceAll(screen, "\n", ""), "[y/N]")
	})
	x.Press("y\r")
	if x.Exit() != 0 {
		t.Error(x.Screen())
	}
	call(t, "", "get", "again.tfstate", "-addr", addr).expect(t, 0, `[2]`)
}

func TestColors(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	addr := sharedCluster(t)
	for name, c := range map[string]struct {
		env, args []string
		color     bool
	}{
		"a terminal":      {nil, nil, true},
		"NO_COLOR":        {[]string{"NO_COLOR=1"}, nil, false},
		"a dumb terminal": {[]string{"TERM=dumb"}, nil, false},
		"never":           {nil, []string{"-color", "never"}, false},
		"always":          {[]string{"NO_COLOR=1"}, []string{"-color", "always"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := open(t, c.env, append([]string{"repl", addr, "-c", "expect leader succeeds"}, c.args...)...)
			x.Wait(`^as expected$`)
			if color := x.Colored(); color != c.color {
				t.Errorf("colors: %t", color)
			}
		})
	}
}

// TestShellFollowsLesson: a lesson asks before it deletes keys, and a shell in another process goes on with the new
// cluster.
func TestShellFollowsLesson(t *testing.T) {
	t.Parallel()
	x := open(t, []string{"NO_COLOR=1"}, "playground", "-free-ports")
	x.Wait(`^playground n1\[leader\] .*>$`)
	address := regexp.MustCompile(`kv repl (\S+)`).FindStringSubmatch(x.Screen())[1]
	other := open(t, []string{"NO_COLOR=1"}, "repl", address)
	other.Wait(` 3/3>$`)
	other.Press("put mine 1\r")
	other.Wait(`^OK `)
	x.Press("learn three-answers\r")
	x.Wait(`Delete your keys \(mine\)\? \[y/N\]`)
	x.Press("y\r")
	x.Wait(`^\[challenge\] playground n1\[leader\] t2 5/5>$`)
	other.Wait(` 5/5>$`)
	other.Press("get city\r")
	other.Wait(`^Rome\n`)
}
