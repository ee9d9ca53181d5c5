package script

import (
	"errors"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"time"

	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

// This file reads what follows the word `expect`, and compares an answer with it. It runs no command.

// Expectation is a command, and what its answer should be. Without an Operator, the command only has to succeed.
type Expectation struct {
	Written  string // the whole statement
	Once     string // the statement without `within TIME`
	Command  string
	Operator string      // such as ==, succeeds or fails
	Want     syntax.Word // what the answer is compared with, or the name of the error; may be empty
	Within   time.Duration
	Address  string // @MEMBER or @all, "" for none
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
	"matches":  matches,
}

// matches compares an answer with a pattern. The caller of Met has checked that the pattern is valid.
func matches(answer, pattern string) bool {
	return regexp.MustCompile("(?m)" + pattern).MatchString(answer)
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

// IsNumber reports whether `expect` orders a word by its value.
func IsNumber(word string) bool {
	_, _, ok := number(word)
	return ok && strings.ContainsAny(word, "0123456789") // unlike Inf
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

// ReadExpectation reads `COMMAND… [OPERATOR WORD [@all]] [within TIME]`, which are the last words of a statement. Only
// unquoted words are operators.
func ReadExpectation(statement string, words []syntax.Word) (Expectation, error) {
	e := Expectation{Written: statement, Once: statement, Operator: "succeeds"}
	begin, end := words[0].At, len(statement)
	if n := len(words); n > 3 && isAddress(words[n-1]) && words[n-3].Keyword("within") {
		e.Address, words = words[n-1].Text, words[:n-1]
	}
	if n := len(words); n > 2 && words[n-2].Keyword("within") {
		within, err := command.Seconds(words[n-1].Text)
		if err != nil {
			return Expectation{}, command.Misuse("within %q: %v", words[n-1].Text, err)
		}
		words, end = words[:n-2], words[n-2].At
		e.Within, e.Once = within, statement[:end]+e.Address
	}
	if at := slices.IndexFunc(words, isComparison); at >= 0 {
		if err := e.readOperator(words[at:]); err != nil {
			return Expectation{}, err
		}
		end = words[at].At
	}
	e.Command = strings.TrimSpace(statement[begin:end])
	if e.Command == "" {
		return Expectation{}, command.Misuse("the command is missing")
	}
	return e, nil
}

func isComparison(w syntax.Word) bool {
	return !w.Literal && (comparisons[w.Text] != nil || w.Text == "succeeds" || w.Text == "fails")
}

// readOperator reads an operator and what follows it.
func (e *Expectation) readOperator(words []syntax.Word) error {
	e.Operator, words = words[0].Text, words[1:]
	most := 1
	last := len(words) - 1
	if last >= 0 && isAddress(words[last]) && e.Address == "" && (last > 0 || !e.Compares()) {
		e.Address, words = words[last].Text, words[:last]
	}
	switch {
	case e.Operator == "succeeds":
		most = 0
	case e.Operator == "fails":
		if len(words) > 0 && words[0].Keyword("with") {
			words = words[1:]
		}
		if len(words) == 1 && !slices.Contains(print.ErrorNames(), words[0].Text) {
			return command.Misuse(
				"unknown error %q; some are not-found, conflict, no-leader, no-quorum, unknown, usage", words[0].Text)
		}
	case len(words) == 0:
		return command.Misuse("%s needs a word to compare with", e.Operator)
	}
	if len(words) > most {
		return command.Misuse("unexpected word %q after %s; put a text with spaces in quotes",
			words[most].Text, e.Operator)
	}
	if len(words) == 1 {
		e.Want = words[0]
	}
	if e.Want.Loss.Kind != 0 { // after a |, the shell has not looked at the word
		return command.Misuse("%s; put the word after %s in single quotes", e.Want.Loss.Why, e.Operator)
	}
	return nil
}

// afterOperator returns the index of the first word that follows the command of an expectation, its operator, and what
// that compares with.
func afterOperator(words []syntax.Word) int {
	at := slices.IndexFunc(words, func(w syntax.Word) bool { return isComparison(w) || w.Keyword("within") })
	switch {
	case at < 0:
		return len(words)
	case comparisons[words[at].Text] != nil:
		return min(at+2, len(words))
	}
	return at + 1
}

// isInvalid reports whether the shell has refused a command for how it is written, so that the cluster was not asked.
func isInvalid(err error) bool {
	return print.HasName(err, "usage") && !errors.As(err, new(*kverr.Error))
}

// Fails reports whether the command has to fail.
func (e Expectation) Fails() bool { return e.Operator == "fails" }

// Compares reports whether the command has to give a certain answer.
func (e Expectation) Compares() bool { return comparisons[e.Operator] != nil }

// Allows reports whether the command may end with an error, or with nil.
func (e Expectation) Allows(err error) bool {
	if !e.Fails() {
		return err == nil
	}
	if e.Want.Text == "" {
		return err != nil && !isInvalid(err)
	}
	return err != nil && print.HasName(err, e.Want.Text)
}

// Met reports whether an answer is the expected one. want is e.Want with the values of its variables.
func (e Expectation) Met(answer, want string, err error) bool {
	return e.Allows(err) && (!e.Compares() || comparisons[e.Operator](answer, want))
}

// isAddress reports whether a word is @MEMBER or @all.
func isAddress(w syntax.Word) bool { return !w.Literal && len(w.Text) > 1 && w.Text[0] == '@' }
