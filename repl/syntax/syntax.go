// Package syntax is the language of the shell: how a text becomes commands and words, and how a word
// is quoted so that it is read back byte for byte. It is pure, and knows no commands.
package syntax

import (
	"fmt"
	"strings"
)

// Statement is one command as it was written.
type Statement struct {
	// Words has at least one element.
	Words []Word
	// Text is the statement as it was written, from its first word to the end of its last.
	Text string
	// Line is the line in which it begins, from 1.
	Line int
}

// Word is a word of a statement.
type Word struct {
	// Text is the word without its quotes. Until Expand, variables stand in it as they were written.
	Text string
	// Literal: a part of the word is quoted or a variable, so that it is never a keyword.
	Literal bool
	// Quoted: a part of the word is in quotes.
	Quoted bool
	// Loss says what the word loses, if its author has hardly meant that.
	Loss Loss
	// Operator: the word begins with an unquoted `|` or `>`. The command decides whether that means
	// something.
	Operator bool
	// At and End are where the word begins and ends in Statement.Text.
	At, End int

	variables []variable
}

// variable is a variable in a word.
type variable struct {
	name     string
	from, to int // where it stands in Word.Text
}

// Error reports a text that cannot be parsed.
type Error struct {
	Line int // from 1; 0 if there is only one
	Text string
}

// Error implements error.
func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Text
	}
	return fmt.Sprintf("line %d: %s", e.Line, e.Text)
}

// Parse splits a text into statements, as a POSIX shell does:
//
//	a b; c      `;` and newline end a statement, blanks end a word
//	'..'        every byte stands for itself
//	".."        \n \t \r \0 \\ \" \$ \xNN are escapes; any other \c is c, and a Loss
//	\c          is c, and a Loss if c needs no backslash; a backslash before a newline removes both
//	# ..        at the start of a word: a comment up to the newline
//	$name       a variable, outside quotes and inside ".."; also ${name}, $? and
//	            $1; any other $ stands for itself
//	> |         at the start of a word: may be an operator
//
// Quotes may contain newlines, and may join what stands beside them to one word. All other bytes stand
// for themselves. The error is an *Error; the statements before it are
// returned.
func Parse(text string) ([]Statement, error) {
	var l Lexer
	statements := l.Feed(text)
	statements = append(statements, l.Finish()...)
	return statements, l.Err()
}

// Texts returns the texts of words.
func Texts(words []Word) []string {
	texts := make([]string, len(words))
	for i, w := range words {
		texts[i] = w.Text
	}
	return texts
}

// Keyword reports whether the word is a word of the language, written without quotes.
func (w Word) Keyword(text string) bool { return !w.Literal && w.Text == text }

// Variables returns the names of the variables in a word.
func (w Word) Variables() (names []string) {
	for _, v := range w.variables {
		names = append(names, v.name)
	}
	return names
}

// Expand returns the text of a word with the values of its variables. The error is that of value.
func (w Word) Expand(value func(name string) (string, error)) (string, error) {
	if len(w.variables) == 0 {
		return w.Text, nil
	}
	var b strings.Builder
	end := 0
	for _, v := range w.variables {
		text, err := value(v.name)
		if err != nil {
			return "", err
		}
		b.WriteString(w.Text[end:v.from])
		b.WriteString(text)
		end = v.to
	}
	b.WriteString(w.Text[end:])
	return b.String(), nil
}

// Name reports whether a variable can have this name: letters, digits and _, not beginning with a digit.
func Name(name string) bool {
	return name != "" && !digit(name[0]) && nameLength([]byte(name)) == len(name)
}

// nameLength returns how many bytes at the beginning of a text can be a part of a name.
func nameLength(text []byte) int {
	for i, c := range text {
		if c != '_' && !digit(c) && (c|0x20 < 'a' || c|0x20 > 'z') {
			return i
		}
	}
	return len(text)
}

func digit(c byte) bool { return '0' <= c && c <= '9' }
