package script

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"kv/repl/command"
	"kv/repl/internal/lang/signature"
	"kv/repl/syntax"
)

// This file keeps the answer of a command from becoming a flag. Somebody else may have stored the text -file=secret
// under the key src. Then `set v = get src; put dst $v` must not read that file. So the session remembers which
// variables begin with an answer. A dash that the author or the caller of a script has typed works as usual.

// hasTypedDash reports whether a word begins with a dash that does not come from an answer.
func (s *Session) hasTypedDash(w syntax.Word) bool {
	text, _ := w.Expand(func(name string) (string, error) { // after an error, there is no text
		value, err := s.Value(name)
		if value != "" && s.isAnswer(name) {
			value = "x" // any text without a dash
		}
		return value, err
	})
	return strings.HasPrefix(text, "-")
}

// isAnswer reports whether a variable, or an argument of the script, may begin with an answer.
func (s *Session) isAnswer(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n, err := strconv.Atoi(name); err == nil && s.script != nil {
		return s.script.answered[n]
	}
	return s.answered[name]
}

// copiesAnswer reports whether the VALUE of `set` may begin with an answer, or with the output of a program.
func (s *Session) copiesAnswer(value string) bool {
	st, err := single(value)
	return err != nil || !s.hasTypedDash(st.Words[0]) || slices.ContainsFunc(st.Words, isOperator)
}

func isOperator(w syntax.Word) bool { return w.Operator }

// wordsKey is the key of a context's value: the words after the name of the command that runs.
type wordsKey struct{}

// answersAmong reports which of the last arguments of the running command may be answers, by their numbers from 1.
func (s *Session) answersAmong(ctx context.Context, args []string) map[int]bool {
	words, _ := ctx.Value(wordsKey{}).([]syntax.Word)
	answered, n := make(map[int]bool), len(args)
	for _, w := range slices.Backward(words) { // flags may stand between the arguments
		if text, _ := w.Expand(s.Value); n > 0 && text == args[n-1] {
			answered[n] = !s.hasTypedDash(w)
			n--
		}
	}
	return answered
}

// expandFor puts in the variables of the words after the name of a command. It refuses an answer that would act as a
// flag, as -- or as -. A transaction takes - for text, and reports a variable without a value by itself.
func (s *Session) expandFor(c *command.Command, words []syntax.Word, inTransaction bool) (texts []string, err error) {
	common := s.flags(new(call))
	for _, w := range words {
		text, err := w.Expand(s.Value)
		switch {
		case err != nil && !inTransaction:
			return nil, err
		case !strings.HasPrefix(text, "-"), s.hasTypedDash(w), text == "-" && inTransaction:
		case c.ReadsAsFlag(texts, text, common):
			return nil, command.Misuse("%s is %.40q, which comes from the answer of a command and would act as "+
				"a flag. To pass it as text, write the flags first, then --, and then the arguments", w.Text, text)
		case text == "-" && s.table.Expects(append(strings.Fields(c.Name), texts...), common) == signature.File:
			return nil, command.Misuse(`%s is "-", which comes from the answer of a command. It would stand for `+
				"standard input or output, even after --. For a file, write ./%[1]s", w.Text)
		}
		texts = append(texts, text)
	}
	return texts, nil
}

// checkLine refuses a line of a transaction in which an answer would act as a flag. The flags of such a line are among
// those of the command with its name.
func (s *Session) checkLine(words []syntax.Word) error {
	name, _ := words[0].Expand(s.Value)
	c, _, err := slices.Concat(blockWords, s.table).Find([]string{name})
	if err != nil {
		return nil // the transaction refuses the line
	}
	_, err = s.expandFor(c, words[1:], true)
	return err
}
