package syntax

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

// Loss says why the text of a word is hardly what its author meant. The shell refuses such a word. It is no error of
// Parse, because the words after a `|` are read by another shell, and Windows has backslashes in the names of files.
type Loss struct {
	// Kind is zero for a word that loses nothing.
	Kind LossKind
	// Why is a clause for an error.
	Why string
	// Meant is the word that keeps the backslashes, or the text that has its quotes. It is "" for the other kinds.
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
)

// doubts is what a Lexer notes about the word that it reads.
type doubts struct {
	backslashes []backslash // those that may be meant as text, unlike the one in \" or \$
	brackets    int         // how many are open outside quotes
	quotes      bool        // a quote has opened between such brackets
	bare        []byte      // the word outside quotes, with an x for all that is in quotes
}

// backslash is a backslash that the shell removes from a word.
type backslash struct {
	at       int // in the word as it is written
	isEscape bool
}

var (
	// innerQuotes matches a text in double quotes that has double quotes around a word, as "{"a":1}" has.
	innerQuotes = regexp.MustCompile(`^"[^"$\\]*[ {\[=:,]"[\pL\pN][^"$]*".*"$`)
	// indexed matches a name whose only quotes are around variables, such as user:{"$id"}:name.
	indexed = regexp.MustCompile(`^[^"'{\[=]+([^"'=]|"\$[^"]+")*$`)
	// windowsPath matches a path that begins with an escape, such as "C:\new". "c:\n" and "E:\tError" are texts.
	windowsPath = regexp.MustCompile(`^"[C-Zcd]:\\[ntr][a-z]`)
	// octal matches the escape of other languages in "\033[0m".
	octal = regexp.MustCompile(`^\\0[0-7][0-7]`)
)

// needsBackslash reports whether a character that is not special may mean something outside quotes.
func needsBackslash(c byte, beginsWord bool) bool {
	return c == '{' || c == '[' || (beginsWord && operator(c))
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
	namesField := len(before) > 0 && before[len(before)-1].Keyword("{") && strings.Contains(written, `":`)
	switch {
	case !utf8.ValidString(written):
		return Loss{Kind: NotUTF8, Why: `the text is not UTF-8; save it as UTF-8, or write a byte as "\xNN"`}
	case d.quotes && !indexed.MatchString(written), namesField && written[0] == '"':
		return Loss{LostQuotes, "the shell would remove the quotes", written}
	case written[0] == '"' && strings.Count(written, `"`) > 2 && innerQuotes.MatchString(written):
		return Loss{LostQuotes, "the shell would remove the inner quotes", written[1 : len(written)-1]}
	case len(d.backslashes) > 0 && windowsPath.MatchString(written):
		return Loss{LostBackslash, "the shell would take the backslashes of a path for escapes", d.doubled(written)}
	}
	for _, b := range d.backslashes {
		if !b.isEscape {
			after, _ := utf8.DecodeRuneInString(written[b.at+1:])
			why := fmt.Sprintf(`\%c is not an escape, so the shell would remove the backslash`, after)
			return Loss{LostBackslash, why, d.doubled(written)}
		}
		if code := octal.FindString(written[b.at:]); code != "" {
			return Loss{LostBackslash, code + ` is not an escape; the escape for a byte is \xNN`, d.doubled(written)}
		}
	}
	if why := FindLookalike(string(d.bare)); why != "" {
		return Loss{Kind: Lookalike, Why: why}
	}
	return Loss{}
}

// doubled returns a word with two backslashes for each that may be meant as text.
func (d *doubts) doubled(written string) string {
	var b strings.Builder
	if strings.HasPrefix(strings.TrimPrefix(written, `"`), `\\`) { // both are meant in \\server\share
		first := backslash{at: strings.IndexByte(written, '\\')}
		d.backslashes = append([]backslash{first, first}, d.backslashes...)
	}
	end := 0
	for _, slash := range d.backslashes {
		b.WriteString(written[end:slash.at] + `\`)
		end = slash.at
	}
	return b.String() + written[end:]
}
