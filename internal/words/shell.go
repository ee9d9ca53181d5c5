package words

import (
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"unicode"
	"unicode/utf8"
)

// plainWord matches a word that sh, bash, zsh and fish read as it is. At the beginning of a word, zsh gives a meaning
// to =, and fish to %.
var plainWord = regexp.MustCompile(`^[\pL\pN_@+:,./-][\pL\pN_@%+=:,./-]*$`)

// ShellWord returns a text as one argument for sh, bash, zsh and fish, in quotes if it needs them. Apart from newlines,
// the result has only characters that a terminal shows, so a person can copy it. No argument can have a zero byte.
//
// On Windows the argument is for cmd.exe and PowerShell.
func ShellWord(text string) string {
	if runtime.GOOS == "windows" {
		return windowsWord(text)
	}
	if plainWord.MatchString(text) {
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
	plainOnWindows = regexp.MustCompile(`^[\pL\pN_+:./\\-][\pL\pN_@+=:./\\~-]*$`)
	// beforeQuote matches the backslashes that a program would take for escapes.
	beforeQuote = regexp.MustCompile(`(\\+)("|$)`)
)

// windowsWord uses double quotes, because cmd.exe knows no others. No form keeps %NAME% and $NAME in both shells.
// A double quote is doubled. PowerShell 7.3 and later read that themselves, and cmd.exe leaves it to kv.
func windowsWord(text string) string {
	if plainOnWindows.MatchString(text) {
		return text
	}
	return `"` + strings.ReplaceAll(beforeQuote.ReplaceAllString(text, "$1$1$2"), `"`, `""`) + `"`
}
