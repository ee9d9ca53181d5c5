package lessons

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"kv/repl/command"
	"kv/repl/print"
)

// A file with one of the slips that this file finds is a valid lesson, but probably not the one that its author meant.

// mostSlips is how many slips are reported.
const mostSlips = 10

// slip is a warning about a line.
type slip struct {
	line int
	text string
}

var (
	// likeDirective matches a comment that resembles a directive. Its group is the name.
	likeDirective = regexp.MustCompile(`^#\s*:\s*([a-zA-Z]+)(\s|$)`)
	// likeChoice matches a line that resembles a choice.
	likeChoice = regexp.MustCompile(`^##?\s*([-*]\s*)?(\[\s*[xX*]?\s*\]|\(\s*[xX*]?\s*\))`)
)

// warn tells the author of a bound lesson of its slips.
func (l *lesson) warn(env *command.Env) {
	slips := slices.Concat(slipsInComments(l.text), l.slipsInCommands(env))
	slices.SortStableFunc(slips, func(a, b slip) int { return cmp.Compare(a.line, b.line) })
	for _, s := range slips[:min(len(slips), mostSlips)] {
		env.Note("%s:%d: warning: %s", l.file, s.line, s.text)
	}
	if len(slips) > mostSlips {
		env.Note("%s: %s more", l.file, print.Count(len(slips)-mostSlips, "warning"))
	}
}

// slipsInComments finds the comments that were probably meant as directives or choices.
func slipsInComments(text string) []slip {
	var slips []slip
	number, continues := 0, false
	for line := range strings.Lines(text) {
		number++
		line = strings.TrimSpace(line)
		_, isDirective := directiveIn(line)
		continues = isDirective || (continues && strings.HasPrefix(line, continuation))
		if match := likeDirective.FindStringSubmatch(line); match != nil && !continues {
			if meant := command.Nearest(strings.ToLower(match[1]), directives); meant != "" {
				slips = append(slips, slip{number, fmt.Sprintf("this is an ordinary comment; for the directive, begin "+
					"the line with `#: %s`", meant)})
			}
		}
		task, isTask := strings.CutPrefix(line, "##")
		if _, _, isChoice := choiceIn(strings.TrimSpace(task)); likeChoice.MatchString(line) && !(isTask && isChoice) {
			slips = append(slips, slip{number, "this is no choice; begin a choice with `## [ ] `, or with `## [x] ` " +
				"if it is the right one"})
		}
	}
	return slips
}

// slipsInCommands finds the commands that are not valid. An expectation that such a command fails would always hold.
func (l *lesson) slipsInCommands(env *command.Env) []slip {
	var slips []slip
	check := func(in instruction) {
		_, err := guessAction(env, in.command, nil)
		isGuess := strings.Contains(in.command, "$") || (in.compares() && in.Words[1].Literal)
		if err != nil && !isGuess && in.want != "usage" {
			slips = append(slips, slip{in.Line, print.Describe(err).Error})
		}
	}
	inTransaction := false // its lines are no commands
	for _, in := range l.instructions(len(l.steps)) {
		inTransaction = inTransaction || in.Text == "txn"
		if in.action.Name == "" && !inTransaction {
			check(in)
		}
		inTransaction = inTransaction && in.Text != "commit" && in.Text != "abort"
	}
	if l.challenge == nil {
		return slips
	}
	values := strings.NewReplacer("$node", nodes[0], "$elapsed", "1s")
	for _, cond := range slices.Concat(slices.Concat(l.challenge.stages...), l.challenge.forbidden) {
		in, _ := instruction{}.withText("expect " + values.Replace(cond.expectation)) // readCondition has checked it
		in.Line = cond.line
		check(in)
	}
	return slips
}
