package script

import (
	"context"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"kv/internal/wait"
	"kv/internal/words"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

// While an expectation is not met, it is tried again after a tenth of the time that has passed, within these bounds.
const leastPause, mostPause = 50 * time.Millisecond, 300 * time.Millisecond

// readExpectation reads a text that follows `expect`.
func readExpectation(text string) (Expectation, error) {
	st, err := single(text)
	if err != nil {
		return Expectation{}, err
	}
	return ReadExpectation(st.Text, st.Words)
}

// joined matches an operator and a number without a space between them.
var joined = words.Regexp(`^(==|!=|[<>]=?)([-+]?\d*\.?\d+)$`)

// checkJoined refuses an expectation such as `get n >5`, which would hold whatever the answer is. The word may be
// meant as it stands if the command does more than read, or still needs an argument: `put heart <3`, `get <3`.
func (s *Session) checkJoined(env *command.Env, e Expectation) error {
	st, _ := single(e.Command) // it is the beginning of a statement
	if strings.HasPrefix(strings.TrimSpace(strings.TrimPrefix(e.Once, e.Command)), e.Operator) {
		return nil // the expectation has its own operator
	}
	for i, w := range st.Words {
		word, _ := w.Expand(s.Value) // the command reports the error
		parts := joined.FindStringSubmatch(word)
		written := st.Text[w.At:]
		if s.Single { // any quotes were added by kv, not typed
			written = w.Text
		}
		if i > 0 && parts != nil && strings.HasPrefix(written, parts[1]) {
			st.Words = st.Words[:i]
			c, err := s.parseCommand(env, st)
			if err != nil || c.redirection != "" || !onlyReads(c.Command) {
				return nil
			}
			if s.Single && strings.HasPrefix(word, ">") { // among the arguments of kv, > is always text
				return command.Misuse("%s compares nothing; %s works only in a script or at the prompt", word, parts[1])
			}
			text := fmt.Sprintf("%s compares nothing; write %s %s, with a space", word, parts[1], parts[2])
			if parts[1] == ">" {
				text += ". For a file, write >./" + parts[2]
			}
			return command.Misuse("%s", text)
		}
	}
	return nil
}

// onlyReads reports whether a command reads from the cluster, and neither changes it nor runs other commands.
func onlyReads(c *command.Command) bool {
	mayChange := c.Writes || c.Playground || c.Changes != nil
	return !mayChange && c.Offline == nil && !c.Wraps() && !c.RunsScript
}

// await runs the command until it answers as expected or the time is over.
func (s *Session) await(ctx context.Context, env *command.Env, e *Expectation) error {
	if err := s.address(env, e); err != nil {
		return err
	}
	began := time.Now()
	for {
		want, err := e.Want.Expand(s.Value)
		if err != nil {
			return err
		}
		if _, err := regexp.Compile(want); err != nil && e.Operator == "matches" {
			return command.Misuse("invalid pattern: %v", err)
		}
		member, found, err := s.look(ctx, env, e, want)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if e.Met(found, want, err) {
			return nil
		}
		if isInvalid(err) || (print.HasName(err, "usage") && !e.Fails()) { // it will not get better
			if e.Fails() {
				err = kverr.Advise(err, "The command is not valid. If you expect that, write `fails with usage`.")
			}
			return err
		}
		waited := time.Since(began)
		if waited >= e.Within {
			return unmet(e, member, found, err)
		}
		wait.Sleep(ctx, min(max(waited/10, leastPause), mostPause))
	}
}

// flagsFirst moves the flags of Global, such as -addr, from behind the operator of `kv expect` to its front.
func (s *Session) flagsFirst(st syntax.Statement) syntax.Statement {
	from := afterOperator(st.Words)
	if !s.Single || s.Global == nil || !st.Words[0].Keyword("expect") || from == len(st.Words) {
		return st
	}
	f, words := new(flag.FlagSet), syntax.Texts(st.Words)
	s.flags(new(call))(f)
	flags, rest := command.SplitFlags(f, words[from:])
	return replaceStart(st, len(st.Text), Quote(slices.Concat(words[:1], flags, words[1:from], rest)))
}

// unmet is the error for an answer that was not the expected one. member is who gave it, or "".
func unmet(e *Expectation, member, found string, err error) error {
	if err != nil {
		found = "error: " + print.Describe(err).Error
	}
	found = words.Shorten(found, 1000)
	if strings.Contains(found, "\n") {
		found = "\n" + found
	}
	if member != "" {
		found += "  (at " + member + ")"
	}
	verdict := &print.VerdictError{Text: fmt.Sprintf("expected %s\nfound    %s", e.Written, found)}
	if err != nil {
		return verdict
	}
	return valueError{verdict}
}

// valueError is an error that shows a value.
type valueError struct{ error }

// Unwrap returns the error itself.
func (e valueError) Unwrap() error { return e.error }

// ShowsValue tells the printer not to break the lines.
func (valueError) ShowsValue() {}
