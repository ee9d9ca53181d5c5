//go:build unix

package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"kv/node/testsched"
)

// tryLine is a function of bash for Ctrl-T. It runs the line as it is, and with each quote after it, because the old
// script may leave a quote open.
const tryLine = `try() {
	for end in '' "'" '"'; do (eval "$READLINE_LINE$end") 2>/dev/null; done
	READLINE_LINE=
	kv tried
}
bind -x '"\C-t": try'
`

// startOldBash starts bash with the script of kv 0.10.1.
func startOldBash(t *testing.T, locale string) *keyboard {
	t.Helper()
	k := newKeyboard(t, "bash", locale)
	if k.command("bash", "-c", "type compopt").Run() != nil {
		t.Skip("bash 3.2 has no $READLINE_LINE")
	}
	script, err := os.ReadFile("testdata/completion-0.10.1.bash")
	must(t, err)
	k.writeFile(".bashrc", string(script)+tryLine)
	k.start()
	return k
}

// try presses keys after `kv watch`, and returns the further words of all commands that kv gets from tryLine. It fails
// the test if one of them begins with a dash, or if the line has a side effect.
func (k *keyboard) try(keys string) (words []string) {
	k.t.Helper()
	k.Press("kv watch " + keys + "\x14")
	for got := k.nextCommand(keys); got[0] != "tried"; got = k.nextCommand(keys) {
		words = append(words, got[1:]...)
	}
	if slices.ContainsFunc(words, func(word string) bool { return strings.HasPrefix(word, "-") }) {
		k.t.Errorf("%q gives a flag: %q", keys, words)
	}
	k.expectNoEffect("%q", keys)
	return words
}

func TestOldBashScriptIsSafe(t *testing.T) {
	t.Parallel()
	names := testsched.Size(t, 5, *namesCount)
	for _, locale := range []string{anyUTF8, "C"} {
		t.Run(locale, func(t *testing.T) {
			t.Parallel()
			k := startOldBash(t, locale)
			for _, c := range []struct {
				keys  []string
				typed string
			}{
				{[]string{"job\x01$(touch ran)"}, "\"job\t"},
				{[]string{"job\x01;touch ran;"}, "'job\t"},
				{[]string{"jobé`touch ran`"}, "\"job\t"},
				{[]string{"jobé>ran;"}, "'job\t"},
				{[]string{"job\x01$(touch ran)a", "job\x01$(touch ran)b"}, "\"job\t"},
				{[]string{"jobé -run=id"}, "'job\t"},
				{[]string{"jobé {-run=id,}"}, "'job\t"},
				{[]string{"job1\xc3", "job2$(touch ran)"}, "\"job\t"},
				{[]string{"\x00-run=id"}, "\t"},
				{[]string{"svc:-run=id"}, "\"svc:\t"},
				{[]string{"old -run=id", "old app/port"}, "old\t-\t"},
			} {
				k.store(c.keys...)
				k.try(c.typed)
			}
			for _, key := range []string{"color", "café", "café crème", "cost$5", "can't", "c:8-0"} {
				k.store(key)
				if got := k.try("c\t"); !slices.Equal(got, []string{key}) {
					t.Errorf("%q is completed as %q", key, got)
				}
			}
			k.store("job\x01 #")
			if got := k.try("'job\t' last"); !slices.Contains(got, "last") {
				t.Errorf("a key has made a comment of the rest of the line: %q", got)
			}
			random := seeded(t)
			for range names {
				start := "k" + randomText(random, typablePieces, 2)
				k.store(start+randomText(random, allPieces, 5), start+randomText(random, allPieces, 5))
				if random.IntN(2) == 0 {
					k.store(start + randomText(random, allPieces, 5))
				}
				k.try(k.keysFor(start, quotes[random.IntN(len(quotes))]) + "\t\t")
			}
		})
	}
}

func TestAnswersToOldScripts(t *testing.T) {
	t.Parallel()
	addr, keys := oneNode(t)
	for _, key := range []string{"-5", "-run=id", "color", "old app/port"} {
		_, err := keys.Put(t.Context(), key, nil)
		must(t, err)
	}
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"line", "--", "kv pl"}, "pl\nplayground\n"},
		{[]string{"line", "--", "kv -addr " + addr + " get 'old "}, "old \nold app/\n"},
		{[]string{"words", "--", "lease", "g"}, "grant\n"},
		{[]string{"words", "--", "restore", "deprecated_completion_t"}, "deprecated_completion_test.go\n"},
		{[]string{"words", "--", "get", "-addr", addr, ""}, "-5\ncolor\nold app/\n"},
		{[]string{"words", "--", "get", "-addr", addr, "--", "-"}, "-5\n-run=id\n"},
	} {
		if r := call(t, "", append([]string{"completion"}, c.args...)...); r.out != c.want {
			t.Errorf("%q: %+v, want %q", c.args, r, c.want)
		}
	}
}
