package script

import (
	"fmt"
	"path"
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
		if parsed.Command.Wraps() || !s.hasUnsafeAnswer(w) || !isCode(texts[:i], texts[i], parsed) {
			continue
		}
		text := fmt.Sprintf("%s has the answer of a command, which is not one plain word and would run as code",
			st.Text[w.At:w.End])
		if code := s.withVariables(w); !strings.HasPrefix(code, `"$`) { // otherwise the answer is the command itself
			text += ". To pass it as text, write\n  " + st.Text[:w.At] + syntax.Quote(code) + st.Text[w.End:]
		}
		return &syntax.Error{Text: text}
	}
	return nil
}

// isCode reports whether a word is a transaction or a line for sh, after other words of a command.
func isCode(before []string, word string, parsed command.Parsed) bool {
	if line, runs := parsed.Flags["run"]; runs {
		return word == line || strings.HasSuffix(word, "-run="+line)
	}
	if slices.Contains(before, "--") && slices.ContainsFunc(before, isShell) { // as in `lock job -- sh -c "echo $v"`
		return endsWithCodeOption.MatchString(strings.Join(before, "\x00"))
	}
	return takesBlock(parsed.Command) && word == parsed.Args[0]
}

// endsWithCodeOption matches words, joined by NUL, that end with the -c of a shell and any further options.
var endsWithCodeOption = words.Regexp(`\x00-[a-z]*c[a-z]*(\x00-[-a-z]*)*$`)

func isShell(program string) bool {
	return slices.Contains([]string{"sh", "bash", "dash", "ash", "ksh", "zsh", "fish"}, path.Base(program))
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
