package words

import (
	"fmt"
	"runtime"
	"strings"
	"unicode"
	"unicode/utf8"
)

// isPlain reports whether sh, bash, zsh and fish read a word as it is. At the beginning of a word, zsh gives a meaning
// to =, and fish to %.
func isPlain(word string) bool {
	isSpecial := func(r rune) bool {
		return !unicode.In(r, unicode.L, unicode.N) && !strings.ContainsRune("_@%+=:,./-", r)
	}
	return word != "" && word[0] != '=' && word[0] != '%' && !strings.ContainsFunc(word, isSpecial)
}

// ShellWord returns a text as one argument for sh, bash, zsh and fish, in quotes if it needs them. Apart from newlines,
// the result has only characters that a terminal shows, so a person can copy it. No argument can have a zero byte.
//
// On Windows the argument is for cmd.exe and PowerShell.
func ShellWord(text string) string {
	if runtime.GOOS == "windows" {
		return windowsWord(text)
	}
	if isPlain(text) {
		return text
	}
	var b strings.Builder
	b.WriteString("'")
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		isInvalid := r == utf8.RuneError && size == 1
		switch {
		case r == '\'', r == '\\': // fish reads a backslash as an escape, even between single quotes
			b.WriteString(`'\` + string(r) + `'`)
		case strings.HasPrefix(text, "\n^"): // bash takes a typed line that begins with ^ for a command of its history
			b.WriteString("\n''")
		case r == '\n', unicode.IsPrint(r) && !isInvalid:
			b.WriteRune(r)
		default:
			b.WriteString(`'"$(printf '`)
			for i := range size {
				fmt.Fprintf(&b, `\%03o`, text[i])
			}
			b.WriteString(`')"'`)
		}
		text = text[size:]
	}
	return b.String() + "'"
}

var (
	// plainOnWindows matches a word that cmd.exe and PowerShell read as it is.
	plainOnWindows = Regexp(`^[\pL\pN_+:./\\-][\pL\pN_@+=:./\\~-]*$`)
	// beforeQuote matches the backslashes that a program would take for escapes.
	beforeQuote = Regexp(`(\\+)("|$)`)
)

// windowsWord uses double quotes, because cmd.exe knows no others. No form keeps %NAME% and $NAME in both shells.
// A double quote is doubled. PowerShell 7.3 and later read that themselves, and cmd.exe leaves it to kv.
func windowsWord(text string) string {
	if plainOnWindows.MatchString(text) {
		return text
	}
	return `"` + strings.ReplaceAll(beforeQuote.ReplaceAllString(text, "$1$1$2"), `"`, `""`) + `"`
}
