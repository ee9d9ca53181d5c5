//go:build slow

package repl

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
	"kv/repl/syntax"
)

// TestTranscripts: the forms of e01555d, and what users of other tools type, in a script.
func TestTranscripts(t *testing.T) { transcript.Run(t, Commands) }

// TestTyped: what a line stores in the key k at a prompt, on the page and in a script, and which line is suggested in
// its place. The suggested line stores what was typed.
func TestTyped(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, Commands, 1)
	var said strings.Builder
	s.Err.Out = &said
	if err := s.Set("n", "5"); err != nil {
		t.Fatal(err)
	}
	const nothing = "(nothing)"
	stored := func() string {
		t.Helper()
		r, err := s.Env.Client.Get(t.Context(), "k")
		if _, failed := s.Env.Client.Delete(t.Context(), "k"); err != nil || failed != nil {
			t.Fatal(err, failed)
		}
		if r.KV == nil {
			return nothing
		}
		return string(r.KV.Value)
	}
	for _, c := range []struct{ line, prompt, script, meant string }{
		{`put k {"a":1}`, `{"a":1}`, nothing, `{"a":1}`},
		{`put k "{"a":1}"`, `{"a":1}`, nothing, `{"a":1}`},
		{`put k ["a", "b"]`, `["a", "b"]`, nothing, `["a", "b"]`},
		{`put k {"a": "it's; \"x\"\n # y"} -ttl 600`, `{"a": "it's; \"x\"\n # y"}`, nothing, `{"a": "it's; \"x\"\n # y"}`},
		{`kv PUT -ttl 600 k [{"a":null}]`, `[{"a":null}]`, nothing, `[{"a":null}]`},
		{`put k [1,2]`, `[1,2]`, `[1,2]`, `[1,2]`},
		{`put k {"n":$n}`, nothing, nothing, `{"n":5}`},
		{`put k {"price":"$5"}`, `{"price":"$5"}`, nothing, `{"price":"$5"}`},
		{`put k {'a':1}`, nothing, nothing, `{'a':1}`},
		{`put k C:\Users\me`, nothing, nothing, `C:\Users\me`},
		{`put k "C:\new dir"`, nothing, nothing, `C:\new dir`},
		{`put k \\host\share`, nothing, nothing, `\\host\share`},
		{`put k “Rome”`, nothing, nothing, `Rome`},
		{`put k ‘New York’`, nothing, nothing, `New York`},
		{"put\u00a0k 1", nothing, nothing, `1`},
		{`put k 1 –prev`, nothing, nothing, `1`},
		{`put k "a\tb"`, "a\tb", "a\tb", "a\tb"},
		{`put k a\ b\\c`, `a b\c`, `a b\c`, `a b\c`},
		{`put k '{"a":"\d"}'`, `{"a":"\d"}`, `{"a":"\d"}`, `{"a":"\d"}`},
		{`put k hello world`, nothing, nothing, `hello world`},
		{`put -ttl 600 k hello  big world -prev`, nothing, nothing, `hello  big world`},
		{`put k $n apples`, nothing, nothing, `5 apples`},
		{`put k $5`, nothing, nothing, `$5`},
		{`put k "costs $5"`, nothing, nothing, `costs $5`},
		{`put k #f00`, nothing, nothing, `#f00`},
		{`put k #f00 -ttl 600`, nothing, nothing, `#f00`},
		{`put k a=1;b=2`, `a=1`, `a=1`, `a=1;b=2`},
		{`put k a=1; b=2`, `a=1`, `a=1`, `a=1; b=2`},
		{`put k @all`, `@all`, `@all`, `@all`},
		{`txn 'put k {"by":"me"}'`, `{"by":"me"}`, nothing, `{"by":"me"}`},
		{`txn 'put k {"by": "me"}'`, `{"by": "me"}`, nothing, `{"by": "me"}`},
		{`txn 'put j ["x"]; put k {"by":"me"}' -y`, `{"by":"me"}`, nothing, `{"by":"me"}`},
		{`set r = txn 'put k {"by":"me"}'`, `{"by":"me"}`, nothing, `{"by":"me"}`},
		{`txn 'put k C:\me'`, nothing, nothing, `C:\me`},
		{`txn; put k '{'; commit`, `{`, `{`, `{`},
		{`txn put k 1; get k`, nothing, nothing, `1`},
	} {
		for _, where := range []string{"prompt", "page", "script"} {
			said.Reset()
			s.Env.Audience = command.Unattended
			want := c.prompt
			switch where {
			case "prompt":
				s.Env.Audience = command.AtPrompt
				s.Run(t.Context(), c.line)
			case "page":
				s.Env.Serve(t.Context(), command.Guest{Out: io.Discard,
					Audience: command.OnPage, Person: command.Nobody{}}, "set n = echo 5")
				s.Env.Serve(t.Context(),
					command.Guest{Out: &said, Audience: command.OnPage, Person: command.Nobody{}}, c.line)
			default:
				want = c.script
				s.Play(t.Context(), strings.NewReader(c.line), "", nil)
			}
			if got := stored(); got != want {
				t.Errorf("%s: %s stores %q, want %q", where, c.line, got, want)
			}
			_, suggested, found := strings.Cut(strings.ReplaceAll(said.String(), "line 1: ", ""), "write\n  ")
			if found != (want != c.meant) {
				t.Errorf("%s: the answer to %s is %q", where, c.line, &said)
			} else if found {
				suggested, _, _ = strings.Cut(suggested, "\n")
				said.Reset()
				s.Play(t.Context(), strings.NewReader(suggested), "", nil)
				if got := stored(); got != c.meant || said.Len() > 0 {
					t.Errorf("%s: %s suggests %s, which stores %q and says %q", where, c.line, suggested, got, &said)
				}
			}
		}
	}
}

// TestCommandForKey: the name of a command in the place of a key is not written.
func TestCommandForKey(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, Commands, 1)
	var said strings.Builder
	s.Err.Out = &said
	for _, c := range []struct {
		line           string
		prompt, writes bool
		says           string
	}{
		{"explain get counter", true, false, "nothing was written"},
		{"expect explain get counter succeeds", true, false, "nothing was written"},
		{"explain 'get' counter", true, true, ""},
		{"explain get counter", false, false, "nothing was written"},
		{"explain -- get counter", false, true, ""},
		{"backup restore f.kv", false, false, "To run restore, write\n  restore f.kv\n"},
		{"backup verify f.kv", false, false, "If you mean the file, write\n  backup 'verify' f.kv\n"},
	} {
		said.Reset()
		s.Env.Audience = command.Unattended
		if c.prompt {
			s.Env.Audience = command.AtPrompt
		}
		s.Run(t.Context(), c.line)
		r, err := s.Env.Client.Get(t.Context(), "get")
		if err != nil || (r.KV != nil) != c.writes || !strings.Contains(said.String(), c.says) || c.says == "" && said.Len() > 0 {
			t.Errorf("%s stores %v, %v and says %q", c.line, r.KV, err, &said)
		}
		s.Run(t.Context(), "delete get")
	}
}

// TestSetSaysSo: a person learns that `set` stores no key. A script gets no remark.
func TestSetSaysSo(t *testing.T) {
	t.Parallel()
	var said strings.Builder
	s := New(Config{Out: &said, Err: &said})
	defer s.Close()
	s.Run(t.Context(), "set a 1")
	s.Env.Audience = command.AtPrompt
	s.Play(t.Context(), strings.NewReader("set a 1"), "sourced.kv", nil)
	s.Run(t.Context(), "set b = echo 2; set color dark blue; echo $color")
	want := "This sets the variable $color of the shell, not a key. " +
		"To store a key, write `put KEY VALUE`.\ndark blue\n"
	if said.String() != want {
		t.Errorf("got %q, want %q", &said, want)
	}
}

// TestHintsNameCommands: each line in backquotes that a hint shows is a command with flags that it has.
func TestHintsNameCommands(t *testing.T) {
	t.Parallel()
	s := New(Config{Out: io.Discard, Err: io.Discard, Format: print.Plain})
	defer s.Close()
	values := strings.NewReplacer("TIME", "1s", "REV", "1", "-o table", "")
	for _, g := range Commands {
		for typed, advice := range g.Hints {
			if _, _, err := s.Table().Find(strings.Fields(typed)); err == nil && len(strings.Fields(typed)) == 1 && typed != "set" {
				t.Errorf("%s is a command, so its hint is never shown", typed)
			}
			for i, line := range strings.Split(advice, "`") {
				if i%2 == 0 || strings.HasPrefix(line, "kv ") {
					continue
				}
				statements, err := syntax.Parse(values.Replace(line))
				if err != nil {
					t.Fatalf("%s: %s: %v", typed, line, err)
				}
				words := syntax.Texts(statements[0].Words)
				c, n, err := s.Table().Find(words)
				if err == nil {
					_, _, err = c.Parse(words[n:], nil)
				}
				if err != nil || c.Hidden {
					t.Fatalf("%s: %s does not work, or is hidden: %v", typed, line, err)
				}
				if c.Writes && !regexp.MustCompile(`[A-Z]{2}`).MatchString(line) {
					t.Errorf("%s: %s has no placeholder, so a paste may change another cluster", typed, line)
				}
			}
		}
	}
}

// TestAdviceKeepsAllWords: the line that is suggested for a mistake does what the typed line was meant to do.
func TestAdviceKeepsAllWords(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"lock x -run ./deploy.sh prod":          "  lock x -run './deploy.sh prod'\n",
		"lock x -run ./deploy.sh prod -ttl 30s": "  lock x -run './deploy.sh prod' -ttl 30s\n",
		"lock x -run ./deploy.sh -v > log":      "  lock x -run './deploy.sh -v' > log\n",
		"watch app/ -run systemctl reload app":  "  watch app/ -run 'systemctl reload app'\n",
	} {
		var said strings.Builder
		s := New(Config{Out: &said, Err: &said})
		if code, _ := s.Run(t.Context(), line); code != print.ExitUsage || !strings.Contains(said.String(), want) {
			t.Errorf("%s: exit code %d and %q, want %q", line, code, &said, want)
		}
		s.Close()
	}
}
