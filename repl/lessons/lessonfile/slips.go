package lessonfile

import (
	"cmp"
	"slices"
	"strings"

	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/print"
)

// A file with one of the slips that this file finds is a valid lesson, but probably not the one that its author meant.

// Slip is a warning about a line.
type Slip struct {
	Line int
	Text string
}

var (
	// likeDirective matches a comment that resembles a directive. Its group is the name.
	likeDirective = words.Regexp(`^#\s*:\s*([a-zA-Z]+)(\s|$)`)
	// likeChoice matches a line that resembles a choice.
	likeChoice = words.Regexp(`^##?\s*([-*]\s*)?(\[\s*[xX*]?\s*\]|\(\s*[xX*]?\s*\))`)
)

// Slips returns the slips of a bound lesson, in the order of their lines.
func (l *Lesson) Slips(parser Parser) []Slip {
	slips := slices.Concat(l.commentSlips, l.slipsInCommands(parser))
	slices.SortStableFunc(slips, func(a, b Slip) int { return cmp.Compare(a.Line, b.Line) })
	return slips
}

// checkComment notes a slip if a line that is no directive was probably meant as one, or as a choice.
func (l *Lesson) checkComment(number int, line string) {
	var text string
	if match := likeDirective.FindStringSubmatch(line); match != nil {
		if meant := command.Nearest(strings.ToLower(match[1]), directives); meant != "" {
			text = "this is an ordinary comment; for the directive, begin the line with `#: " + meant + "`"
		}
	}
	task := strings.TrimSpace(strings.TrimPrefix(line, "##"))
	if likeChoice.MatchString(line) && !choiceMark.MatchString(task) {
		text = "this is no choice; begin a choice with `## [ ] `, or with `## [x] ` if it is the right one"
	}
	if text != "" {
		l.commentSlips = append(l.commentSlips, Slip{number, text})
	}
}

// slipsInCommands finds the commands that are not valid. An expectation that such a command fails would always hold.
func (l *Lesson) slipsInCommands(parser Parser) []Slip {
	var slips []Slip
	check := func(in Instruction) {
		_, err := guessAction(parser, in.Command, nil)
		isGuess := strings.Contains(in.Command, "$") || (in.Compares() && in.Words[1].Literal)
		if err != nil && !isGuess && in.Want.Text != "usage" {
			slips = append(slips, Slip{in.Line, print.Describe(err).Error})
		}
	}
	inTransaction := false // its lines are no commands
	for _, in := range l.Instructions(len(l.Steps)) {
		inTransaction = inTransaction || in.Text == "txn"
		if in.Action.Name == "" && !inTransaction {
			check(in)
		}
		inTransaction = inTransaction && in.Text != "commit" && in.Text != "abort"
	}
	for _, in := range l.conditions() {
		check(in)
	}
	return slips
}
