package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/ptytest"
)

// This file tries the prompt with the pipes, terminals, locales and slides that people have.

func TestPromptBeforeAPipe(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, redirection := range []string{"", "2>&1"} {
		t.Run(redirection, func(t *testing.T) {
			t.Parallel()
			notes := filepath.Join(t.TempDir(), "notes")
			kv := kvCommand(t, []string{"TERM=xterm"}, "playground", "-free-ports")
			kv.Args = append([]string{"with-tee", notes, redirection, kv.Path}, kv.Args[1:]...)
			x := ptytest.Start(t, kv, 120)
			x.Wait(`See it in a browser: http`)
			x.Wait(`^playground n1\[leader\] .*>$`)
			x.Press("pot color blue\r")
			x.Wait(`unknown command`)
			x.Press("put color blue; get color; watch color -from-rev 2\r")
			x.Wait(`(?s)blue\nput.*color.*blue`)
			x.PressUntil("\x03", `(?s)\nput.*color.*blue.*playground n1.*>$`)
			waitFor(t, "the Ctrl-C to end tee, too", func() (bool, any) {
				_, err := os.Stat(notes + ".ended")
				return err == nil, err
			})
			x.Press("echo still here\r")
			x.Wait(`answers appear here from now on.\nstill here`)
			saved, err := os.ReadFile(notes)
			must(t, err)
			if !strings.Contains(string(saved), "2\nblue\n") || strings.Contains(string(saved), "http") {
				t.Errorf("the notes should have the answers, and not the link:\n%s", saved)
			}
		})
	}
}

func TestPromptOnADumbTerminal(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	x := open(t, []string{"TERM=dumb"}, "playground", "-free-ports", "-heartbeat", "10s")
	x.Wait(`^playground n1\[leader\] t2 3/3>$`)
	x.Press("kill n1\r")
	prompt := x.Wait(`(?s)was killed.*\n(playground .*>)$`)
	if strings.Contains(prompt, "n1[") || !strings.Contains(prompt, "2/3") {
		t.Errorf("the prompt after the kill is %q", prompt)
	}
	x.Press("put a it's\r")
	x.Wait(`a quote is open.*\n\.\.\.>$`)
}

func TestWidthsInAChineseLocale(t *testing.T) {
	t.Parallel()
	x := open(t, []string{"LC_ALL=zh_CN.UTF-8"}, "playground", "-free-ports", "-nodes", "1")
	x.Wait(`^playground n1\[leader\] .*>$`)
	x.Press("put ключ 1; put keys 2; list\r")
	if latin, cyrillic := x.Wait(`^ *keys( +)2`), x.Wait(`^ *ключ( +)1`); latin != cyrillic {
		t.Errorf("the columns are not aligned:\n%s", x.Screen())
	}
}

func TestLinesFromSlides(t *testing.T) {
	t.Parallel()
	x := open(t, []string{ptytest.PathWith(t, "cat")}, "playground", "-free-ports", "-nodes", "1")
	x.Wait(`^playground n1\[leader\] .*>$`)
	for _, c := range []struct{ typed, answer string }{
		{"list –count", `– \(U\+2013\) is a dash(?s:.*)\n  list -count\n`},
		{"put “dark blue”", `“ \(U\+201C\) is a curly quote(?s:.*)\n  put "dark blue"\n`},
		{"get “dark | cat", `get "dark" \| cat\n`},
		{"put\u00a0a 1", `U\+00A0 is a no-break space(?s:.*)\n  put a 1\n`},
		{"get a\u200b", `U\+200B is an invisible character(?s:.*)\n  get a\n`},
		{"put O’Neill '“a – b”'", `> put O’Neill .*\nOK`},
	} {
		x.Press(c.typed + "\r")
		x.Wait(c.answer)
	}
}
