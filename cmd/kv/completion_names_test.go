//go:build unix

package main

import (
	"flag"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"kv/internal/words"
	"kv/node/nodetest/testsched"
	"kv/repl"
	"kv/repl/syntax"
)

var (
	namesSeed  = flag.Uint64("names-seed", 1, "the seed of the random names that shells complete and paste")
	namesCount = flag.Int("names", 2500, "with KV_LONG, how many such names each shell gets in each locale")
)

func seeded(t *testing.T) *rand.Rand {
	t.Logf("-names-seed %d", *namesSeed)
	sum := uint64(0) // each shell and locale gets other names
	for _, c := range []byte(t.Name()) {
		sum = 31*sum + uint64(c)
	}
	return rand.New(rand.NewPCG(*namesSeed, sum))
}

// Random names are made of these pieces. A person can type the first kind in any locale.
var (
	typablePieces = append(strings.Split("ab'\"$`\\-- !#&()*;<>?[]^{}|~=:@,%", ""),
		"$(touch ran)", "`touch ran`", ";touch ran;", ">ran ", `\'`, "!#", "$HOME", " -run=id", "%self")
	printablePieces = append([]string{"é", "ß", "日", "\u00a0", "क\u200d"}, typablePieces...)
	allPieces       = append(strings.Split("\x01 \x1b[2J \x7f \t \n \r \u0085 \xc3", " "), printablePieces...)
)

// harmfulNames run a command in one of the shells, act as a flag, or change, unless a line quotes them with care.
var harmfulNames = []string{"\u00a0`touch ran`", `\';touch ran;#`, "\u00a0!#;touch ran;#", "-a=b c", "a\n^b"}

// quotes are those in which a person may begin a word.
var quotes = []string{"", `"`, "'"}

// randomText joins up to most pieces.
func randomText(random *rand.Rand, pieces []string, most int) (text string) {
	for range random.IntN(most + 1) {
		text += pieces[random.IntN(len(pieces))]
	}
	return text
}

// keysFor returns the keys that begin a word with a text, and leave a quote open unless that is "".
func (k *keyboard) keysFor(text, quote string) string {
	keys, escaped := quote, "\"$\\`"
	if k.shell == "fish" || k.shell == "kv" {
		escaped = strings.TrimSuffix(escaped, "`")
	}
	for c := range strings.SplitSeq(text, "") {
		// bash takes a bare @ after \( or \; for the start of a command, and does not ask kv.
		seemsCommand := k.shell == "bash" && c == "@" && strings.TrimRight(keys, ";|&{(`") != keys
		// kv refuses a backslash that escapes nothing.
		isPlainInKV := !strings.Contains(` ;'"\#${[`, c) && (keys != "" || !strings.Contains("|>", c))
		switch {
		case k.shell == "kv" && isPlainInKV:
			keys += c
		case quote == "" && seemsCommand:
			keys += `\@`
		case unicode.IsLetter(rune(c[0])), quote == "" && keys != "" && strings.Contains("-=:@,", c):
			keys += c
		case quote == "", quote == `"` && strings.Contains(escaped, c):
			keys += `\` + c
		case quote == "'" && strings.Contains(`'\`, c), quote == `"` && c == "!":
			keys += quote + `\` + c + quote
		default:
			keys += c
		}
	}
	return keys
}

// TestRandomNames completes random names in each interactive shell, and pastes them as kv quotes them.
func TestRandomNames(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	names := testsched.Size(t, 8, *namesCount)
	for _, shell := range []string{"sh", "bash", "zsh", "fish", "kv"} {
		for _, locale := range []string{anyUTF8, "C"} {
			t.Run(shell+"/"+locale, func(t *testing.T) {
				t.Parallel()
				k, random := newKeyboard(t, shell, locale), seeded(t)
				if !k.knowsPastes && locale == "C" && k.command(shell, "-c", `test "$BASH_VERSION"`).Run() == nil {
					t.Skip("this bash takes the bytes of a pasted accent for keys that edit the line")
				}
				k.startCompleting()
				for _, name := range harmfulNames {
					k.store(name)
					k.expectPasted(name)
				}
				for range names {
					start := randomText(random, typablePieces, 2)
					if shell == "fish" { // whose Tab takes even a quoted * for a wildcard
						start = strings.ReplaceAll(start, "*", "")
					}
					pieces := [][]string{printablePieces, printablePieces, allPieces}[random.IntN(3)]
					name := start + randomText(random, pieces, 2) + "Z" + randomText(random, pieces, 3)
					k.store(name)
					if shell != "sh" {
						k.expectCompleted(name, start, quotes[random.IntN(len(quotes))])
					}
					k.expectPasted(name)
				}
			})
		}
	}
}

func TestAtSignAfterSeparatorInBash(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	k := newKeyboard(t, "bash", anyUTF8)
	k.startCompleting()
	for _, start := range []string{";@", "|@", "&@", "{@", "(@", "`@"} {
		k.store(start + "Z")
		k.expectCompleted(start+"Z", start, "")
	}
}

// TestNamesThatZshMayNotPrint: U+200D is unprintable for Apple's zsh, and the unassigned U+0378 for most others.
func TestNamesThatZshMayNotPrint(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	k := newKeyboard(t, "zsh", anyUTF8)
	k.startCompleting()
	for _, name := range []string{"aक\u200dZ", "aé\u0378Z"} {
		k.store(name)
		for _, quote := range quotes {
			k.expectCompleted(name, "a", quote)
		}
		k.expectPasted(name)
	}
}

// expectCompleted types the start of the only key, and presses Tab.
func (k *keyboard) expectCompleted(name, start, quote string) {
	k.t.Helper()
	keys, want := "get -- "+k.keysFor(start, quote)+"\t", []string{"get", "--", name}
	switch {
	case !k.completes(name, start, quote):
		keys, want[2] = keys+quote+"X", start+"X"
	case k.shell == "fish" && strings.ContainsAny(name[len(name)-1:], "=:@,-"): // fish takes the word for unfinished
		keys += quote
	}
	var got []string
	if k.shell == "kv" {
		k.tabAtPrompt(keys, "Z")
		got = k.enterAtPrompt(keys)
	} else {
		got = k.enter("kv " + keys)
	}
	if !slices.Equal(got, want) {
		k.t.Errorf("with the key %q, %q gives %q", name, keys, got)
	}
	k.expectNoEffect("with the key %q, %q", name, keys)
}

// completes reports whether the shell offers a key after its start was typed. Otherwise Tab inserts nothing.
func (k *keyboard) completes(name, start, quote string) bool {
	switch {
	case k.shell == "kv":
		return true
	case !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return false
	case k.shell == "zsh" && quote != "": // what zsh can print depends on the locale and the system
		return k.command("zsh", "-fc", `[[ $1 != *[^[:print:]]* ]]`, "zsh", name).Run() == nil
	case k.shell == "fish":
		return start != "" || name[0] != '~'
	}
	return true
}

// expectPasted pastes a line that kv advises for a key. Into the other shells, it also pastes the name as kv quotes it
// for sh alone.
func (k *keyboard) expectPasted(name string) {
	k.t.Helper()
	var note strings.Builder
	session := repl.New(repl.Config{Client: k.keys, Out: io.Discard, Err: &note})
	session.Run(k.t.Context(), "revert -dry-run -- "+syntax.Quote(name)+" 1")
	session.Close()
	_, line, _ := strings.Cut(note.String(), "needs -prefix\n`")
	line, _, found := strings.Cut(line, "` shows how")
	if !found {
		k.t.Fatalf("there is no line to paste in %q", &note)
	}
	isExact := k.shell == "kv" || syntax.Printable(name)
	if got := k.paste(line); isExact && !slices.Contains(got[1:], name) {
		k.t.Errorf("%s gives %q, want %q", line, got, name)
	}
	k.expectNoEffect("%s", line)
	line = "get " + words.ShellWord(name)
	// After a substitution in double quotes, fish 3 takes a $ in single quotes for an error, and does not run the line.
	isRefused := k.shell == "fish" && strings.Contains(line, `"$(printf`) && strings.Contains(name, "$")
	if k.shell != "kv" && !isRefused {
		if got := k.paste(line); !slices.Equal(got, []string{"get", name}) {
			k.t.Errorf("%s gives %q, want %q", line, got, name)
		}
		k.expectNoEffect("%s", line)
	}
}

// paste pastes a command of kv as a terminal does, and returns the words that kv gets.
func (k *keyboard) paste(line string) []string {
	k.t.Helper()
	const begin, end = "\x1b[200~", "\x1b[201~"
	switch {
	case k.shell == "kv":
		k.Press(begin + line + end)
		return k.enterAtPrompt(line)
	case !k.knowsPastes:
		return k.enter("kv " + line)
	}
	return k.enter(begin + "kv " + line + end)
}
