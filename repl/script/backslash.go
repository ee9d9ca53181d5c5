package script

import (
	"flag"
	"slices"
	"strings"

	"kv/repl/command"
	"kv/repl/syntax"
)

// This file lets a person write the name of a file as Windows does, in a language where a backslash escapes
// the next character. Keys and values mean the same on every system, so only the names of files are changed.

const (
	// escaped are the characters before which a backslash stays an escape, because the shell gives them a meaning.
	escaped = " ;'\"\\#$\n"
	// mostWords bounds the work for a long statement. No command has a file so late.
	mostWords = 100
)

// KeepBackslashes returns a text in which the names of files keep their backslashes, as in C:\users\b.kv, ..\b.kv and
// \\server\share. The text may be unfinished. A second call changes nothing. common defines the flags that all commands
// share; it may be nil.
func KeepBackslashes(text string, table command.Table, common func(*flag.FlagSet)) string {
	var kept strings.Builder
	var lexer syntax.Lexer
	for fed := 0; text != ""; {
		word := text[:wordLength(text)]
		text = text[len(word):]
		if strings.Contains(word, `\`) {
			lexer.Feed(kept.String()[fed:])
			fed = kept.Len()
			if before, _ := lexer.Begun(); namesFile(before, word, table, common) {
				word = double(word)
			}
		}
		kept.WriteString(word)
	}
	return kept.String()
}

// wordLength returns the length of the word at the beginning of a text, or 1 if the text begins with a separator.
func wordLength(text string) int {
	var quote byte
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && quote != '\'':
			i++
		case quote == 0 && strings.IndexByte(" \t\r\n;", c) >= 0:
			return max(i, 1)
		default:
			quote = quoteAfter(quote, c)
		}
	}
	return len(text)
}

// quoteAfter returns the quote that is open after a character, 0 for none.
func quoteAfter(open, c byte) byte {
	switch {
	case c == open:
		return 0
	case open == 0 && (c == '\'' || c == '"'):
		return c
	}
	return open
}

// namesFile reports whether a word is the name of a file or folder, after other words of its statement.
func namesFile(before []syntax.Word, word string, table command.Table, common func(*flag.FlagSet)) bool {
	if len(before) == 0 || len(before) > mostWords {
		return false
	}
	texts := syntax.Texts(before)
	if found, _, err := table.Find(texts); err == nil && found.Redirects() {
		if i := slices.IndexFunc(before, func(w syntax.Word) bool { return w.Operator }); i >= 0 {
			return texts[i][0] == '>' // what follows a | is for cmd.exe
		}
		if word[0] == '>' || word[0] == '|' {
			return word[0] == '>'
		}
	}
	if name, _, hasValue := strings.Cut(word, "="); hasValue && word[0] == '-' {
		texts = append(texts, name)
	}
	switch table.Expects(texts, common) {
	case command.File, command.Dir, command.Directory:
		return true
	}
	return texts[0] == "learn" // its LESSON may be a file, and no other lesson has a backslash
}

// double doubles each backslash of a word that the shell would remove.
func double(word string) string {
	var b strings.Builder
	var quote byte
	for i := 0; i < len(word); i++ {
		c := word[i]
		b.WriteByte(c)
		switch {
		case c != '\\' || quote == '\'':
			quote = quoteAfter(quote, c)
		case i+1 < len(word) && strings.IndexByte(escaped, word[i+1]) >= 0:
			i++
			b.WriteByte(word[i])
		default:
			b.WriteByte(c)
		}
	}
	// Who writes single backslashes means both of those before the name of a server.
	if b.Len() > len(word) && strings.HasPrefix(strings.TrimPrefix(word, `"`), `\\`) {
		return strings.Replace(b.String(), `\\`, `\\\\`, 1)
	}
	return b.String()
}
