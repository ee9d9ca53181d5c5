package script

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

// This file keeps the answer of a command from becoming a flag. Somebody else may have stored the text -file=secret
// under the key src. Then `set v = get src; put dst $v` must not read that file. So the session remembers which
// variables begin with an answer. A dash that the author or the caller of a script has typed works as usual.

// origin is what the value of a variable, or an argument of a script, has from the answer of a command.
type origin struct {
	begins bool // it may begin with an answer
	unsafe bool // it has an answer that is not one plain word; see code.go
}

// hasTypedDash reports whether a word begins with a dash that does not come from an answer.
func (s *Session) hasTypedDash(w syntax.Word) bool {
	text, _ := w.Expand(func(name string) (string, error) { // after an error, there is no text
		value, err := s.Value(name)
		if value != "" && s.originOf(name).begins {
			value = "x" // any text without a dash
		}
		return value, err
	})
	return strings.HasPrefix(text, "-")
}

// originOf returns the origin of a variable, or of an argument of the script.
func (s *Session) originOf(name string) origin {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n, err := strconv.Atoi(name); err == nil && s.script != nil {
		return s.script.origins[n]
	}
	return s.variables[name].origin
}

// originOfSet returns the origin of a value that `set` has made of the text after NAME.
func (s *Session) originOfSet(text, value string) origin {
	st, err := single(text)
	if err != nil || strings.HasPrefix(text, "=") || slices.ContainsFunc(st.Words, isOperator) {
		return origin{begins: true, unsafe: !isPlainWord(value)} // an answer, or the output of a program
	}
	return origin{begins: !s.hasTypedDash(st.Words[0]), unsafe: slices.ContainsFunc(st.Words, s.hasUnsafeAnswer)}
}

func isOperator(w syntax.Word) bool { return w.Operator }

// wordsKey is the key of a context's value: the words after the name of the command that runs.
type wordsKey struct{}

// originsOf returns the origins of the last arguments of the running command, by their numbers from 1.
func (s *Session) originsOf(ctx context.Context, args []string) map[int]origin {
	words, _ := ctx.Value(wordsKey{}).([]syntax.Word)
	origins, n := make(map[int]origin), len(args)
	for _, w := range slices.Backward(words) { // flags may stand between the arguments
		if text, _ := w.Expand(s.Value); n > 0 && text == args[n-1] {
			origins[n] = origin{begins: !s.hasTypedDash(w), unsafe: s.hasUnsafeAnswer(w)}
			n--
		}
	}
	return origins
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
		case text == "-" && s.table.Expects(append(strings.Fields(c.Name), texts...), common) == command.File:
			return nil, command.Misuse(`%s is "-", which comes from the answer of a command. It would stand for `+
				"standard input or output, even after --. For a file, write ./%[1]s", w.Text)
		}
		texts = append(texts, text)
	}
	return texts, nil
}

// checkHelp refuses -help in a script if the command has arguments, too. In `kv put pw "$v"`, the value may be -h, and
// the script must not take the help for a success.
func (s *Session) checkHelp(c *call, words []string) error {
	_, others := command.SplitFlags(c.flags, words)
	if len(others) < 2 || s.isInteractiveLine() || (s.Single && s.Env.Audience != command.Unattended) {
		return nil
	}
	return &print.UsageError{Command: c.Command, Text: "nothing was done, because -h and -help ask for help. " +
		"To pass such a word as text, write the flags first, then --, and then the arguments"}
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
