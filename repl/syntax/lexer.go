package syntax

import (
	"bytes"
	"strconv"
	"strings"
)

// The limits of a statement. Quotes may take four bytes for one of a value.
const MaxBytes, maxWords = 8 << 20, 100_000

// Lexer is Parse for a text that comes in pieces. Its zero value begins at line 1.
type Lexer struct {
	text  []byte // what follows the last statement
	at    int    // how much of text was read; the rest waits for the next piece
	lines int    // before text

	words   []Word // of the statement that has begun; their At and End count from text
	piped   bool   // one of them begins with the operator |
	inWord  bool   // another word has begun, though it may be empty, as in ''
	word    Word
	buffer  []byte // word.Text so far
	doubts  doubts
	quote   byte // the quote that is open: ' or ", 0 for none
	quoteAt int  // where it stands in text
	err     *Error
}

// Feed reads the next piece and returns the statements that end in it. After an error it ignores
// everything.
func (l *Lexer) Feed(piece string) []Statement {
	var done []Statement
	l.text = append(l.text, piece...)
	for l.err == nil && l.at < len(l.text) {
		c, n := l.text[l.at], l.next(l.text[l.at:])
		if n == 0 {
			break
		}
		l.at += n
		if l.quote == 0 && (c == '\n' || c == ';') {
			done = l.endStatement(done)
		}
		if l.at > MaxBytes || len(l.words)+len(done)+len(l.word.variables) > maxWords {
			l.fail(0, "this line has more than 8 MiB or 100,000 words; is a quote not closed?")
			return nil
		}
	}
	return done
}

// Finish ends the text and returns the statement that no separator ended.
func (l *Lexer) Finish() []Statement {
	if l.quote == 0 && l.rest() == `\` {
		l.fail(l.at, "the backslash at the end needs a character after it")
	}
	last := l.Feed("\n")
	if l.quote != 0 {
		l.fail(l.quoteAt, "this quote is not closed")
	}
	return last
}

// Err returns what is wrong so far, nil if nothing is.
func (l *Lexer) Err() error {
	if l.err == nil {
		return nil
	}
	return l.err
}

// fail notes an error at a place in text, unless there is one already.
func (l *Lexer) fail(at int, text string) {
	if l.err == nil {
		l.err = &Error{Line: l.line(at), Text: text}
	}
}

// line returns the line of a place in text.
func (l *Lexer) line(at int) int { return l.lines + bytes.Count(l.text[:at], []byte("\n")) + 1 }

// rest returns the text that was not read yet, because its meaning depends on the next piece.
func (l *Lexer) rest() string { return string(l.text[l.at:]) }

// next reads the beginning of rest and returns how many bytes it took: 0 if that depends on the next piece, or after
// an error.
func (l *Lexer) next(rest []byte) int {
	c := rest[0]
	switch {
	case l.quote != 0 && c == l.quote:
		l.quote = 0
		return 1
	case l.quote == '\'':
		return l.add(rest, "'")
	case c == '$':
		return l.variable(rest)
	case l.quote == '"' && c == '\\':
		return l.escape(rest)
	case l.quote == '"':
		return l.add(rest, `"\$`)
	}
	switch c {
	case '\n', ';', ' ', '\t', '\r':
		l.endWord()
		return 1
	case '\'', '"':
		l.begin()
		l.quote, l.quoteAt, l.word.Quoted = c, l.at, true
		l.doubts.quotes = l.doubts.quotes || l.doubts.brackets > 0
		l.doubts.bare = append(l.doubts.bare, 'x')
		return 1
	case '\\':
		if len(rest) == 1 {
			return 0
		}
		if rest[1] != '\n' {
			l.begin()
			if !needsBackslash(rest[1], l.at == l.word.At) {
				l.loseBackslash()
			}
			l.buffer, l.doubts.bare = append(l.buffer, rest[1]), append(l.doubts.bare, rest[1])
		}
		return 2
	case '#':
		if !l.inWord {
			return max(0, bytes.IndexByte(rest, '\n'))
		}
	}
	return l.add(rest, special+"\n\t\r")
}

// add adds text to the word up to the next of the bytes in ends.
func (l *Lexer) add(rest []byte, ends string) int {
	l.begin()
	n := 1 + bytes.IndexAny(rest[1:], ends)
	if n == 0 {
		n = len(rest)
	}
	l.buffer = append(l.buffer, rest[:n]...)
	if l.quote == 0 {
		l.doubts.addBare(rest[:n])
	}
	return n
}

// loseBackslash notes that the backslash which is being read escapes nothing.
func (l *Lexer) loseBackslash() { l.doubts.backslashes = append(l.doubts.backslashes, l.at-l.word.At) }

var escapes = map[byte]byte{'n': '\n', 't': '\t', 'r': '\r', '0': 0}

// escape reads a backslash between double quotes, and what belongs to it.
func (l *Lexer) escape(rest []byte) int {
	switch {
	case len(rest) == 1:
		return 0
	case rest[1] == 'x':
		digits := string(rest[2:min(4, len(rest))])
		c, err := strconv.ParseUint("0"+digits, 16, 8)
		if err != nil {
			l.fail(l.at, `\x needs two hexadecimal digits`)
		}
		if err != nil || len(digits) < 2 {
			return 0
		}
		l.buffer = append(l.buffer, byte(c))
		return 4
	case strings.IndexByte(`"\$`, rest[1]) >= 0:
		l.buffer = append(l.buffer, rest[1])
	case rest[1] != '\n':
		c, ok := escapes[rest[1]]
		if ok {
			l.doubts.escapes = append(l.doubts.escapes, l.at-l.word.At)
		} else {
			c = rest[1]
			l.loseBackslash()
		}
		l.buffer = append(l.buffer, c)
	}
	return 2
}

// variable reads a dollar sign, and the name that may follow it.
func (l *Lexer) variable(rest []byte) int {
	name, braces := bytes.CutPrefix(rest[1:], []byte("{"))
	n := nameLength(name)
	short := len(name) > 0 && (name[0] == '?' || !braces && digit(name[0])) // $? or $1
	if short {
		n = 1
	}
	switch {
	case n == len(name) && (braces || !short):
		return 0 // the name may go on
	case braces && (n == 0 || name[n] != '}'):
		l.fail(l.at, "${…} needs the name of a variable; for the text, write '${'")
		return 0
	case n == 0: // any other $ is text
		return l.add(rest[:1], "")
	}
	end := len(rest) - len(name) + n
	if braces {
		end++
	}
	l.begin()
	l.doubts.bare = append(l.doubts.bare, 'x')
	l.word.variables = append(l.word.variables, variable{string(name[:n]), len(l.buffer), len(l.buffer) + end})
	l.buffer = append(l.buffer, rest[:end]...)
	return end
}

// begin begins a word, unless one has begun.
func (l *Lexer) begin() {
	if !l.inWord {
		l.inWord, l.word, l.buffer = true, Word{At: l.at}, l.buffer[:0]
		l.doubts = doubts{bare: l.doubts.bare[:0]}
	}
}

func (l *Lexer) endWord() {
	if !l.inWord {
		return
	}
	written := l.text[l.word.At:l.at]
	l.word.Text, l.word.End = string(l.buffer), l.at
	l.word.Literal = len(l.word.variables) > 0 || string(written) != l.word.Text
	l.word.Operator = operator(written[0])
	l.word.Loss = l.doubts.loss(string(written), l.words)
	l.piped = l.piped || written[0] == '|'
	l.words, l.inWord, l.buffer = append(l.words, l.word), false, l.buffer[:0]
}

// endStatement appends the statement that was read to done, unless it has no words.
func (l *Lexer) endStatement(done []Statement) []Statement {
	if len(l.words) > 0 {
		begin, end := l.words[0].At, l.words[len(l.words)-1].End
		for i := range l.words {
			l.words[i].At -= begin
			l.words[i].End -= begin
		}
		done = append(done, Statement{Words: l.words, Text: string(l.text[begin:end]), Line: l.line(begin)})
	}
	l.lines = l.line(l.at) - 1
	l.text, l.at, l.words, l.piped = l.text[l.at:], 0, nil, false
	return done
}

// Open reports whether the text continues in the next line: it ends inside a quote or with a backslash.
func (l *Lexer) Open() bool {
	return l.err == nil && (l.quote != 0 || l.rest() == `\` || bytes.HasSuffix(l.text[:l.at], []byte("\\\n")))
}

// OpenQuote returns the quote inside of which the text ends: ' or ", or 0 for none.
func (l *Lexer) OpenQuote() byte { return l.quote }

// Begun returns the words of the statement that has no end yet, and the text of the unfinished word at the end, "" if
// there is none.
func (l *Lexer) Begun() (words []Word, word string) {
	word = string(l.buffer)
	if _, ok := l.Variable(); ok {
		word += l.rest()
	}
	return l.words, word
}

// Variable returns the unfinished name of a variable at the end of the text, and whether there is one.
func (l *Lexer) Variable() (name string, ok bool) {
	name, ok = strings.CutPrefix(l.rest(), "$")
	return strings.TrimPrefix(name, "{"), ok
}

// Tail returns the keys that complete the word at the end of the text to word, and end it. It returns false if a key
// cannot be typed.
func (l *Lexer) Tail(word string) (string, bool) {
	_, begun := l.Begun()
	tail := word[len(begun):]
	_, variable := l.Variable()
	switch {
	case !Printable(tail) || l.rest() != "" && !variable: // the latter after a backslash or in a comment
		return "", false
	case l.quote == '\'':
		return tail + "' ", !strings.Contains(tail, "'")
	case l.quote == '"':
		return escapeDouble.Replace(tail) + `" `, true
	}
	if FindLookalike(word) != "" {
		return `"` + escapeDouble.Replace(tail) + `" `, true
	}
	inWord := l.inWord || variable
	var b strings.Builder
	for i, c := range []byte(tail) {
		at := len(begun) + i
		mayBeginJSON := (c == '[' || c == '{') && (at == 0 || strings.IndexByte(besideJSON, word[at-1]) >= 0)
		if strings.IndexByte(special, c) >= 0 || mayBeginJSON || (!inWord && i == 0 && operator(c)) {
			b.WriteByte('\\')
		}
		b.WriteByte(c)
	}
	return b.String() + " ", inWord || word != ""
}
