package script

import (
	"fmt"
	"slices"
	"strings"

	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/syntax"
)

// This file keeps the answer of a command from becoming code. If the key src holds `x; delete b`, then
// `set v = get src; txn "put a $v"` must not delete b. One plain word, such as a revision, can do no such harm.

// plainWord matches a word that has no meaning in a transaction or in sh, and is no flag. That includes a negative
// number, and an address of IPv6.
var plainWord = words.Regexp(`^([\pL\pN_./:@%+=,][-\pL\pM\pN_./:@%+=,’]*|-\d+(\.\d+)?|\[[\da-f:.]+\]:\d+)$`)

// isPlainWord reports whether a text is such a word. A text of many megabytes never is: matching it would take seconds.
func isPlainWord(text string) bool { return len(text) <= maxPlainWord && plainWord.MatchString(text) }

// hasUnsafeAnswer reports whether a variable in a word has an answer that is not one plain word.
func (s *Session) hasUnsafeAnswer(w syntax.Word) bool {
	return slices.ContainsFunc(w.Variables(), func(name string) bool { return s.originOf(name).unsafe })
}

// checkCode refuses such a word where a command reads it as code. words follow the name of the command in a statement,
// and texts are their values.
func (s *Session) checkCode(st syntax.Statement, words []syntax.Word, texts []string, parsed command.Parsed) error {
	for i, w := range words {
		if parsed.Command.Wraps() || !isCode(texts[:i], texts[i], parsed) {
			continue
		}
		if s.hasUnsafeAnswer(w) {
			return s.refuseCode(st, w)
		}
		if !takesBlock(parsed.Command) {
			if err := s.checkLineForSh(texts[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkReader is checkCode for the words from a | or > on. sh puts in their variables, so the word after a further
// `sh -c` has the answer as code.
func (s *Session) checkReader(st syntax.Statement, words []syntax.Word) error {
	texts := syntax.Texts(words)
	for i, w := range words {
		switch {
		case !isCodeForSh(texts[:i]):
		case s.hasUnsafeAnswer(w):
			return s.refuseCode(st, w)
		default:
			if err := s.checkLineForSh(w.Text); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkLineForSh is checkReader for a line that sh gets in one word, as in -run 'sh -c "echo $v"'.
func (s *Session) checkLineForSh(line string) error {
	statements, _ := syntax.Parse(line) // sh has a larger language, and reports its own errors
	for _, st := range statements {
		if s.checkReader(st, st.Words) != nil { // its advice would be a part of the line only
			return &syntax.Error{Text: fmt.Sprintf("in `%s`, the answer of a command is not one plain word and would "+
				"run as code. Put the inner code in single quotes", words.Shorten(st.Text, 200))}
		}
	}
	return nil
}

func (s *Session) refuseCode(st syntax.Statement, w syntax.Word) error {
	text := fmt.Sprintf("%s has the answer of a command, which is not one plain word and would run as code",
		st.Text[w.At:w.End])
	if code := s.withVariables(w); !strings.HasPrefix(code, `"$`) { // otherwise the answer is the command itself
		text += ". To pass it as text, write\n  " + st.Text[:w.At] + syntax.Quote(code) + st.Text[w.End:]
	}
	return &syntax.Error{Text: text}
}

// isCode reports whether a word is a transaction or a line for sh, after other words of a command.
func isCode(before []string, word string, parsed command.Parsed) bool {
	if line, runs := parsed.Flags["run"]; runs {
		return word == line || strings.HasSuffix(word, "-run="+line)
	}
	if slices.Contains(before, "--") && isCodeForSh(before) { // as in `lock job -- sh -c "echo $v"`
		return true
	}
	return takesBlock(parsed.Command) && word == parsed.Args[0]
}

// isCodeForSh reports whether a shell runs the word that follows others: after its -c, or after eval.
func isCodeForSh(before []string) bool {
	line := strings.Join(before[max(0, len(before)-mostWords):], "\x00")
	line = strings.ReplaceAll(line, "&&", "|")
	line = strings.TrimLeft(line[strings.LastIndexByte(line, '|')+1:], "\x00") // the last command of a pipeline
	last := strings.Split(line, "\x00")
	return last[0] == "eval" || (slices.ContainsFunc(last, isShell) && endsWithCodeOption.MatchString(line))
}

// endsWithCodeOption matches words, joined by NUL, that end with the -c of a shell and any further options.
var endsWithCodeOption = words.Regexp(`\x00-[a-z]*c[a-z]*(\x00-[-a-z]*)*$`)

// isShell reports whether a word ends with the name of a shell, as do /bin/sh and $(sh.
func isShell(word string) bool {
	name := word[strings.LastIndexAny(word, "/(`=")+1:]
	return slices.Contains([]string{"sh", "bash", "dash", "ash", "ksh", "zsh", "fish"}, name)
}

// withVariables returns the code in a word, so that the code itself reads the variables.
func (s *Session) withVariables(w syntax.Word) string {
	const mark = "\x00"
	marked, _ := w.Expand(func(name string) (string, error) { // the word was expanded before
		value, err := s.Value(name)
		if s.originOf(name).unsafe || (isPlainWord(value) && name != "?") {
			return mark + name + mark, nil
		}
		return value, err // the author has typed it, and it may be a part of the code
	})
	var code strings.Builder
	var lexer syntax.Lexer
	for i, piece := range strings.Split(marked, mark) {
		switch {
		case i%2 == 0:
			lexer.Feed(piece)
		case lexer.OpenQuote() == '"':
			piece = "${" + piece + "}"
		case lexer.OpenQuote() == '\'':
			piece = `'"$` + piece + `"'`
		default:
			piece = `"$` + piece + `"`
		}
		code.WriteString(piece)
	}
	return code.String()
}
