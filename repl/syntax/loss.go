package syntax

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"kv/internal/words"
)

// Loss says why the text of a word is hardly what its author meant. The shell refuses such a word. It is no error of
// Parse, because the words after a `|` are read by another shell, and Windows has backslashes in the names of files.
type Loss struct {
	// Kind is zero for a word that loses nothing.
	Kind LossKind
	// Why is a clause for an error.
	Why string
	// Meant is the word that keeps the backslashes, or the text that has its quotes. For a ForeignEscape, it is
	// the text that bash would read. It is "" for the other kinds.
	Meant string
}

// LossKind is a kind of Loss.
type LossKind uint8

// The kinds of Loss, with an example each.
const (
	LostBackslash LossKind = iota + 1 // "shop\.example" and C:\dir
	LostQuotes                        // {"a":1} and "say "hi" now"
	Lookalike                         // “Rome” and –prefix
	NotUTF8                           // a word of a file in Latin-1
	Guillemets                        // «oui», which is more often text than a lookalike
	ForeignEscape                     // a\,b and $'a\nb', as `printf %q` writes them
)

// doubts is what a Lexer notes about the word that it reads.
type doubts struct {
	backslashes []int  // where those that escape nothing stand in the word as it is written
	escapes     []int  // where \n, \t, \r and \0 stand
	brackets    int    // how many are open outside quotes
	quotes      bool   // a quote has opened between such brackets
	bare        []byte // the word outside quotes, with an x for all that is in quotes
}

var (
	// innerQuotes matches a text in double quotes that has double quotes around a word, as "{"a":1}" has.
	innerQuotes = words.Regexp(`^"[^"$\\]*[ {\[=:,]"[\pL\pN][^"$]*".*"$`)
	// indexed matches a name whose only quotes are around variables, such as user:{"$id"}:name.
	indexed = words.Regexp(`^[^"'{\[=]+([^"'=]|"\$[^"]+")*$`)
	// drivePath matches a path of Windows, such as "C:\new". "c:\n" and "E:\tError" are texts with escapes.
	drivePath = words.Regexp(`^"[C-Zc-z]:\\([ntr][a-z]|[^ntr0x"\\$])`)
	// escapedForSh matches a word without quotes, in which each backslash escapes a character that is special in bash.
	escapedForSh = words.Regexp("^([^\\\\'\"$]|\\\\[][ !\"#$&'()*,;<>?\\\\^`{|}~])+$")
	// dollarQuoted matches $'…' of bash with an escape in it.
	dollarQuoted = words.Regexp(`^\$'[^']*\\[^']*'$`)
	// octal matches the escape of other languages in "\033[0m".
	octal = words.Regexp(`^\\0[0-7][0-7]`)
)

// needsBackslash reports whether a character outside quotes may mean something without a backslash before it.
func needsBackslash(c byte, beginsWord bool) bool {
	return strings.IndexByte(special+"\t\r{[", c) >= 0 || (beginsWord && operator(c))
}

// addBare notes text that stands outside quotes.
func (d *doubts) addBare(text []byte) {
	d.bare = append(d.bare, text...)
	for _, c := range text {
		switch c {
		case '{', '[':
			d.brackets++
		case '}', ']':
			d.brackets--
		}
	}
}

// loss returns the Loss of a word that is written so. before are the earlier words of its statement.
func (d *doubts) loss(written string, before []Word) Loss {
	isPath := len(d.backslashes)+len(d.escapes) > 0 && drivePath.MatchString(written)
	for _, at := range d.escapes {
		if isPath || octal.MatchString(written[at:]) {
			d.backslashes = append(d.backslashes, at)
		}
	}
	slices.Sort(d.backslashes)
	namesField := len(before) > 0 && before[len(before)-1].Keyword("{") && strings.Contains(written, `":`)
	switch {
	case !utf8.ValidString(written):
		return Loss{Kind: NotUTF8, Why: `the text is not UTF-8; save it as UTF-8, or write a byte as "\xNN"`}
	case d.quotes && !indexed.MatchString(written), namesField && written[0] == '"':
		return Loss{LostQuotes, "the shell would remove the quotes", written}
	case written[0] == '"' && strings.Count(written, `"`) > 2 && innerQuotes.MatchString(written):
		return Loss{LostQuotes, "the shell would remove the inner quotes", written[1 : len(written)-1]}
	case dollarQuoted.MatchString(written):
		return Loss{ForeignEscape, "the shell has no $'…', and would keep the $ and each backslash", unescaped(written)}
	case isPath:
		return Loss{LostBackslash, "the shell would take the backslashes of a path for escapes", d.doubled(written)}
	case len(d.backslashes) > 0:
		rest := written[d.backslashes[0]:]
		after, _ := utf8.DecodeRuneInString(rest[1:])
		why := fmt.Sprintf(`\%c is not an escape, so the shell would remove the backslash`, after)
		if octal.MatchString(rest) {
			why = octal.FindString(rest) + ` is not an escape; the escape for a byte is \xNN`
		}
		if escapedForSh.MatchString(written) {
			return Loss{ForeignEscape, why, escaped.ReplaceAllString(written, "$1")}
		}
		return Loss{LostBackslash, why, d.doubled(written)}
	}
	switch first, why := firstLookalike(string(d.bare)); {
	case strings.ContainsRune(guillemets, first):
		return Loss{Kind: Guillemets, Why: why}
	case why != "":
		return Loss{Kind: Lookalike, Why: why}
	}
	return Loss{}
}

var escaped = words.Regexp(`\\(.)`)

// unescaped returns the text of a word $'…'.
func unescaped(written string) string {
	var text []byte
	for rest := strings.NewReplacer(`\\`, `\\`, `\E`, `\x1b`).Replace(written[2 : len(written)-1]); rest != ""; {
		r, isRune, tail, err := strconv.UnquoteChar(rest, '\'')
		switch {
		case err != nil: // bash keeps a backslash that escapes nothing
			text, tail = append(text, rest[0]), rest[1:]
		case isRune:
			text = utf8.AppendRune(text, r)
		default:
			text = append(text, byte(r))
		}
		rest = tail
	}
	return string(text)
}

// doubled returns a word with two backslashes for each that escapes nothing.
func (d *doubts) doubled(written string) string {
	var b strings.Builder
	if strings.HasPrefix(strings.TrimPrefix(written, `"`), `\\`) { // both are meant in \\server\share
		first := strings.IndexByte(written, '\\')
		d.backslashes = append([]int{first, first}, d.backslashes...)
	}
	end := 0
	for _, at := range d.backslashes {
		b.WriteString(written[end:at] + `\`)
		end = at
	}
	return b.String() + written[end:]
}
