//go:build slow

package repl

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
)

// quotingShell runs lines that store one key.
type quotingShell struct {
	*script.Session
	t *testing.T
}

// newQuotingShell returns a shell in which $n is 5, and $q has the characters that quote.
func newQuotingShell(t *testing.T) quotingShell {
	s := transcript.Start(t, Commands, 1)
	if code, _ := s.Run(t.Context(), `set n 5; set q "\"'"`); code != print.ExitOK {
		t.Fatal("the variables were not set")
	}
	return quotingShell{s, t}
}

// run returns what a line stores, as KEY=VALUE, and the lines that its error suggests. It deletes the key again.
func (s quotingShell) run(line string) (stored string, suggested []string) {
	s.t.Helper()
	var said strings.Builder
	s.Err.Out = &said
	s.Run(s.t.Context(), line)
	keys, err := s.Env.Client.List(s.t.Context(), "")
	if err != nil {
		s.t.Fatal(err)
	}
	for kv, err := range keys.All() {
		if err == nil {
			_, err = s.Env.Client.Delete(s.t.Context(), kv.Key)
		}
		if err != nil {
			s.t.Fatal(err)
		}
		stored += kv.Key + "=" + string(kv.Value)
	}
	for _, advice := range strings.Split(said.String(), "write\n  ")[1:] {
		line, _, _ := strings.Cut(advice, "\nOtherwise")
		suggested = append(suggested, strings.TrimSuffix(line, "\n"))
	}
	return stored, suggested
}

// check runs a line, which must store want if kept is "". Otherwise it must be refused with two suggestions: one that
// stores kept, and one that stores want.
func (s quotingShell) check(line, want, kept string) {
	s.t.Helper()
	stored, suggested := s.run(line)
	if kept == "" && stored == want && suggested == nil {
		return
	}
	if kept == "" || stored != "" || len(suggested) != 2 {
		s.t.Errorf("%s stores %q and suggests %q; want %q, and a line for %q", line, stored, suggested, want, kept)
		return
	}
	for i, want := range []string{kept, want} {
		if stored, again := s.run(suggested[i]); stored != want || again != nil {
			s.t.Errorf("%s suggests %s, which stores %q and suggests %q; want %q",
				line, suggested[i], stored, again, want)
		}
	}
}

// escapesInManual returns the escapes that docs/use/scripts.md lists, such as \n.
func escapesInManual(t *testing.T) []string {
	page, err := os.ReadFile("../docs/use/scripts.md")
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(strings.Trim(regexp.MustCompile("`\\\\n [^`]*`").FindString(string(page)), "`"))
}

// TestBackslashInDoubleQuotes: a backslash begins an escape that the manual lists, or the line is refused.
func TestBackslashInDoubleQuotes(t *testing.T) {
	t.Parallel()
	meanings := map[string]string{
		`\n`: "\n", `\t`: "\t", `\r`: "\r", `\0`: "\x00", `\"`: `"`, `\\`: `\`, `\$`: "$", `\xNN`: "A",
	}
	listed := escapesInManual(t)
	testsched.Virtual(t, func(t *testing.T) {
		s := newQuotingShell(t)
		for c := ' '; c <= '~'; c++ {
			name, typed := `\`+string(c), `\`+string(c)
			if c == 'x' {
				name, typed = `\xNN`, `\x41`
			}
			text, kept := string(c), typed
			if slices.Contains(listed, name) {
				text, kept = meanings[name], meanings[name]
			}
			refused := ""
			if kept != text {
				refused = "k=a" + kept + "n"
			}
			s.check(fmt.Sprintf(`put k "a%sn"`, typed), "k=a"+text+"n", refused)
			// Beside \d, each character is refused.
			s.check(fmt.Sprintf(`put k "\d%sn"`, typed), "k=d"+text+"n", `k=\d`+kept+"n")
		}
	})
}

// TestSuggestedLineKeepsBackslashes: the suggested line stores the same text as the typed one, plus the lost
// backslashes.
func TestSuggestedLineKeepsBackslashes(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := newQuotingShell(t)
		for _, c := range []struct{ line, stored, kept string }{
			{`put k "shop\.example"`, `k=shop.example`, `k=shop\.example`},
			{`put k shop\.example`, `k=shop.example`, `k=shop\.example`},
			{`put k "^\d+$"`, `k=^d+$`, `k=^\d+$`},
			{`put k "{\"re\":\"a\d\"}"`, `k={"re":"ad"}`, `k={"re":"a\d"}`},
			{`put k "it's \d, isn't it\?"`, `k=it's d, isn't it?`, `k=it's \d, isn't it\?`},
			{`put k "\d\n\\\x41"`, "k=d\n\\A", "k=\\d\n\\A"},
			{`put k "\ü\d"`, `k=üd`, `k=\ü\d`},
			{`put k "\d$n \$n ${q}"`, `k=d5 $n "'`, `k=\d5 $n "'`},
			{`put k "\d"'\. $n'\f"\g"`, `k=d\. $nfg`, `k=\d\. $n\f\g`},
			{`put k "\d"'\e'`, `k=d\e`, `k=\d\e`},
			{`put "k\d" -ttl 600 "\e"`, `kd=e`, `k\d=\e`},
			{"put k \"\\d\\\ne\"", `k=de`, `k=\de`},

			// In a path, \n and \t are not meant as escapes.
			{`put k "C:\new\table"`, "k=C:\new\table", `k=C:\new\table`},
			{`put k "C:\dir\\a \"b\" $n"`, `k=C:dir\a "b" 5`, `k=C:\dir\a "b" 5`},
			{`put k "C:\$n"`, `k=C:$n`, ""},

			{`put k C:\my\ dir\new`, `k=C:my dirnew`, `k=C:\my dir\new`},
			{`put k \d'a \b'\'\;\#\$n$n`, `k=da \b';#$n5`, `k=\da \b';#$n5`},
			{`put k \d\ `, `k=d `, `k=\d `},
			{`put k \\host\share`, `k=\hostshare`, `k=\\host\share`},
			{"put k \\d \\\n-ttl 600", `k=d`, `k=\d`},

			{`txn 'put k "\"\d\""'`, `k="d"`, `k="\d"`},
			{`txn 'put k "\d$q\$n"'`, `k=d"'$n`, `k=\d"'$n`},
			{`txn "put k \\d$n"`, `k=d5`, `k=\d5`},
			{`txn "put k '\d'"`, `k=d`, `k=\d`},

			// The shell pastes $n into the block, and the block itself reads \$q.
			{`txn "put k\\d$n \$q"`, `kd5="'`, `k\d5="'`},
			{`txn "put k \"\\d$n \\\$n\""`, `k=d5 $n`, `k=\d5 $n`},
			{`txn "put k\\d '${n}0 \$unset $'"`, `kd=50 $unset $`, `k\d=50 $unset $`},
			{`txn "put k\\d$n "'$q'`, `kd5="'`, `k\d5="'`},
			{`txn "put \"k\\d\\x24\" '$n'"`, `kd$=5`, `k\d$=5`},
			{`txn "put k\\d '\$\0$n'"`, "kd=$\x005", "k\\d=$\x005"},
		} {
			s.check(c.line, c.stored, c.kept)
		}
	})
}

func TestSuggestedLinePrefersSingleQuotes(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := newQuotingShell(t)
		for line, want := range map[string]string{
			`put k C:\dir\new`:         `put k 'C:\dir\new'`,
			`put k "{\"re\":\"a\d\"}"`: `put k '{"re":"a\d"}'`,
		} {
			if _, suggested := s.run(line); len(suggested) == 0 || suggested[0] != want {
				t.Errorf("%s suggests %s, want %s", line, suggested, want)
			}
		}
	})
}

// TestSuggestedArgumentsKeepBackslashes: of the arguments of kv, only the block of a transaction loses backslashes.
func TestSuggestedArgumentsKeepBackslashes(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("the suggested line is for sh")
	}
	testsched.Virtual(t, func(t *testing.T) {
		s := newQuotingShell(t)
		s.Single = true
		s.check(script.Quote([]string{"put", "k", `"it's \d"`}), `k="it's \d"`, "")
		// The shell reads the quotes of the suggested line as sh does, and ignores its first word, kv.
		s.check(script.Quote([]string{"txn", `put k "it's \"\d\""`}), `k=it's "d"`, `k=it's "\d"`)
	})
}
