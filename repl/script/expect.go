package script

import (
	"context"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"time"

	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

// While an expectation is not met, it is tried again after a tenth of the time that has passed, within these bounds.
const leastPause, mostPause = 50 * time.Millisecond, 300 * time.Millisecond

// expectation is a command, and what its answer should be.
type expectation struct {
	text     string // as it was written
	command  string
	operator string
	want     syntax.Word
	within   time.Duration
	address  string // @MEMBER or @all, "" for none
}

// comparisons are the operators of `expect` that take a word. They compare answers; a command
// that failed has none.
var comparisons = map[string]func(answer, want string) bool{
	"==":       func(answer, want string) bool { return answer == want || allEqual(answer, want) },
	"!=":       func(answer, want string) bool { return answer != want },
	"<":        ordered(func(sign int) bool { return sign < 0 }),
	"<=":       ordered(func(sign int) bool { return sign <= 0 }),
	">":        ordered(func(sign int) bool { return sign > 0 }),
	">=":       ordered(func(sign int) bool { return sign >= 0 }),
	"contains": strings.Contains,
	"matches":  func(answer, want string) bool { return regexp.MustCompile("(?m)" + want).MatchString(answer) }, // await has checked it
}

// allEqual reports whether an answer is want in several lines, as when all members were asked.
func allEqual(answer, want string) bool {
	return answer+"\n" == strings.Repeat(want+"\n", (len(answer)+1)/(len(want)+1))
}

// ordered compares two numbers or two durations.
func ordered(holds func(sign int) bool) func(answer, want string) bool {
	return func(answer, want string) bool {
		a, aTime, aOK := number(answer)
		b, bTime, bOK := number(want)
		return aOK && bOK && aTime == bTime && holds(a.Cmp(b))
	}
}

// number reads a decimal number, or a duration in nanoseconds.
func number(text string) (n *big.Float, isTime, ok bool) {
	text = strings.TrimSpace(text)
	if n, ok := new(big.Float).SetString(text); ok {
		return n, false, true
	}
	d, err := time.ParseDuration(strings.ReplaceAll(text, " ", ""))
	return new(big.Float).SetInt64(int64(d)), true, err == nil
}

// readExpectation reads `COMMAND… [OPERATOR WORD [@all]] [within TIME]`. Only unquoted words are
// operators.
func readExpectation(text string) (*expectation, error) {
	st, err := single(text)
	if err != nil {
		return nil, err
	}
	e := &expectation{text: st.Text, operator: "succeeds"}
	words, end := st.Words, len(st.Text)
	if n := len(words); n > 3 && isAddress(words[n-1]) && words[n-3].Keyword("within") {
		e.address, words = words[n-1].Text, words[:n-1]
	}
	if n := len(words); n > 2 && words[n-2].Keyword("within") {
		if e.within, err = command.Seconds(words[n-1].Text); err != nil {
			return nil, command.Misuse("within %q: %v", words[n-1].Text, err)
		}
		words, end = words[:n-2], words[n-2].At
	}
	if at := slices.IndexFunc(words, isOperator); at >= 0 {
		if err := e.readOperator(words[at:]); err != nil {
			return nil, err
		}
		end = words[at].At
	}
	if e.command = strings.TrimSpace(e.text[:end]); e.command == "" {
		return nil, command.Misuse("the command is missing")
	}
	return e, nil
}

// Expected returns the command in a text that follows `expect`, and whether it is expected to fail.
func Expected(text string) (command string, fails bool, err error) {
	e, err := readExpectation(text)
	if err != nil {
		return "", false, err
	}
	return e.command, e.operator == "fails", nil
}

func isOperator(w syntax.Word) bool {
	return !w.Literal && (comparisons[w.Text] != nil || w.Text == "succeeds" || w.Text == "fails")
}

// readOperator reads an operator and what follows it.
func (e *expectation) readOperator(words []syntax.Word) error {
	e.operator, words = words[0].Text, words[1:]
	most := 1
	if last := len(words) - 1; last >= 0 && isAddress(words[last]) && e.address == "" && (last > 0 || comparisons[e.operator] == nil) {
		e.address, words = words[last].Text, words[:last]
	}
	switch {
	case e.operator == "succeeds":
		most = 0
	case e.operator == "fails":
		if len(words) > 0 && words[0].Keyword("with") {
			words = words[1:]
		}
		if len(words) == 1 && !slices.Contains(print.ErrorNames(), words[0].Text) {
			return command.Misuse("unknown error %q; some are not-found, conflict, no-leader, no-quorum, unknown, usage", words[0].Text)
		}
	case len(words) == 0:
		return command.Misuse("%s needs a word to compare with", e.operator)
	}
	if len(words) > most {
		return command.Misuse("unexpected word %q after %s; put a text with spaces in quotes", words[most].Text, e.operator)
	}
	if len(words) == 1 {
		e.want = words[0]
	}
	return nil
}

// met reports whether an answer is the expected one.
func (e *expectation) met(answer, want string, err error) bool {
	switch e.operator {
	case "succeeds":
		return err == nil
	case "fails":
		return err != nil && (want == "" || print.HasName(err, want))
	}
	return err == nil && comparisons[e.operator](answer, want)
}

// await runs the command until it answers as expected or the time is over.
func (s *Session) await(ctx context.Context, env *command.Env, e *expectation) error {
	if err := s.address(env, e); err != nil {
		return err
	}
	began := time.Now()
	for {
		want, err := e.want.Expand(s.Value)
		if err != nil {
			return err
		}
		if _, err := regexp.Compile(want); err != nil && e.operator == "matches" {
			return command.Misuse("invalid pattern: %v", err)
		}
		member, found, err := s.look(ctx, env, e, want)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if e.met(found, want, err) {
			s.warnOfTypo(env, want, err)
			return nil
		}
		if print.HasName(err, "usage") && e.operator != "fails" { // it will not get better
			return err
		}
		waited := time.Since(began)
		if waited >= e.within {
			return unmet(e, member, found, err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(min(max(waited/10, leastPause), mostPause)):
		}
	}
}

// warnOfTypo warns if an expectation in a file holds only because its command is not valid.
func (s *Session) warnOfTypo(env *command.Env, want string, err error) {
	if err == nil || want != "" || s.script == nil || s.script.name == "" || !print.HasName(err, "usage") {
		return
	}
	env.Note("%swarning: the command fails only because it is not valid (%s). "+
		"If that is meant, write `fails with usage`.",
		s.script.place(int(s.script.line.Load())), print.Describe(err).Error)
}

// unmet is the error for an answer that was not the expected one. member is who gave it, or "".
func unmet(e *expectation, member, found string, err error) error {
	if err != nil {
		found = "error: " + print.Describe(err).Error
	}
	const most = 1000
	if runes := []rune(found); len(runes) > most {
		found = string(runes[:most]) + "…"
	}
	if strings.Contains(found, "\n") {
		found = "\n" + found
	}
	if member != "" {
		found += "  (at " + member + ")"
	}
	return &command.VerdictError{Text: fmt.Sprintf("expected %s\nfound    %s", e.text, found)}
}
