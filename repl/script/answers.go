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

// word is a word of a statement, with the values of its variables.
type word struct {
	text     string
	written  string // with the names of its variables
	isAnswer bool   // the word begins with a dash that comes from an answer
}

// expanded is the words of a statement.
type expanded []word

func (e expanded) texts() []string {
	texts := make([]string, len(e))
	for i, w := range e {
		texts[i] = w.text
	}
	return texts
}

// expandWords puts in the values of variables.
func (s *Session) expandWords(words []syntax.Word) (expanded, error) {
	all := make(expanded, len(words))
	for i, w := range words {
		text, err := w.Expand(s.Value)
		if err != nil {
			return nil, err
		}
		all[i] = word{text, w.Text, strings.HasPrefix(text, "-") && !s.hasTypedDash(w)}
	}
	return all, nil
}

// hasTypedDash reports whether a word still begins with a dash if the answers lose theirs.
func (s *Session) hasTypedDash(w syntax.Word) bool {
	text, _ := w.Expand(func(name string) (string, error) { // after an error, there is no text
		value, err := s.Value(name)
		if value != "" && s.isAnswer(name) {
			value = "answer"
		}
		return value, err
	})
	return strings.HasPrefix(text, "-")
}

// isAnswer reports whether a variable, or an argument of the script, begins with an answer.
func (s *Session) isAnswer(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n, err := strconv.Atoi(name); err == nil && s.script != nil {
		return s.script.answered[n]
	}
	return s.answered[name]
}

// copiesAnswer reports whether a dash at the beginning of the VALUE of `set` comes from an answer. So does the output
// of a program, as in `set v x | cat FILE`.
func (s *Session) copiesAnswer(value string) bool {
	st, err := single(value)
	isPiped := slices.ContainsFunc(st.Words, func(w syntax.Word) bool { return w.Operator })
	return err != nil || isPiped || !s.hasTypedDash(st.Words[0])
}

// wordsKey is the key of a context's value: the words of the command that runs.
type wordsKey struct{}

// answersAmong reports which of the last arguments of the running command are answers, by their numbers from 1.
func answersAmong(ctx context.Context, args []string) map[int]bool {
	words, _ := ctx.Value(wordsKey{}).(expanded)
	answered, n := make(map[int]bool), len(args)
	for _, w := range slices.Backward(words) { // flags may stand between the arguments
		if n > 0 && w.text == args[n-1] {
			answered[n] = w.isAnswer
			n--
		}
	}
	return answered
}

// checkAnswers refuses the words of a command if an answer among them would act as a flag, as - or as --.
func (s *Session) checkAnswers(c *command.Command, words expanded) error {
	texts, common := words.texts(), s.flags(new(call))
	for i, w := range words {
		if !w.isAnswer {
			continue
		}
		if c.ReadsAsFlag(texts[:i], w.text, common) {
			return command.Misuse("%s is %.40q, which comes from the answer of a command and would act as a flag. "+
				"To pass it as text, write the flags first, then --, and then the arguments", w.written, w.text)
		}
		line := append(strings.Fields(c.Name), texts[:i]...)
		if w.text == "-" && !c.Wraps() && s.table.Expects(line, common) == signature.File {
			return command.Misuse(`%s is "-", which comes from the answer of a command. It would stand for standard `+
				"input or output, even after --. For a file, write ./%[1]s", w.written)
		}
	}
	return nil
}

// checkLine is checkAnswers for a line of a transaction. Such a line has some of the flags of the command with its
// name. It has no standard input, so - is text.
func (s *Session) checkLine(line expanded) error {
	c, n, err := slices.Concat(blockWords, s.table).Find(line.texts())
	if err != nil {
		return nil // the transaction refuses the line
	}
	words := slices.Clone(line[n:])
	for i, w := range words {
		words[i].isAnswer = w.isAnswer && w.text != "-"
	}
	return s.checkAnswers(c, words)
}

// checkBlock is checkLine for each line of a transaction in quotes.
func (s *Session) checkBlock(text string) error {
	statements, _ := syntax.Parse(text) // the transaction reports such errors, and variables that have no value
	for _, st := range statements {
		line, err := s.expandWords(st.Words)
		if err != nil {
			return nil
		}
		if err := s.checkLine(line); err != nil {
			return err
		}
	}
	return nil
}
