package lessonfile

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"kv/internal/words"
	"kv/repl/command"
)

// Challenge is what a lesson has if its only step is a goal without a recipe. The commands of that step are one
// solution.
type Challenge struct {
	// Stages have to be reached one after the other. A stage is reached when all its conditions hold.
	Stages [][]Condition
	// Forbidden are the conditions that end an attempt.
	Forbidden []Condition
	Hints     []string
}

// Condition is a question to the nodes.
type Condition struct {
	// Instruction is an expectation. In a challenge, $elapsed in it is the time since the challenge began.
	Instruction
	// Nodes, unless it is 0, is the least number of nodes for which it holds, each in the place of $node.
	Nodes int
	// Reason is the comment behind it.
	Reason string
}

// atNodes matches the beginning of a condition that is about several nodes.
var atNodes = words.Regexp(`^at ([1-9]) nodes?: *`)

// read reads one of the directives `goal`, `then`, `never` and `hint`.
func (c *Challenge) read(d directive) error {
	if d.text() == "" {
		return errors.New(d.name + " needs a text")
	}
	if d.name == "hint" {
		c.Hints = append(c.Hints, d.text())
		return nil
	}
	cond, err := readCondition(strings.ReplaceAll(d.text(), "\n", " "))
	cond.Line = d.line
	switch {
	case err != nil:
		return err
	case d.name == "never":
		c.Forbidden = append(c.Forbidden, cond)
	case d.name == "then" || c.Stages == nil:
		c.Stages = append(c.Stages, []Condition{cond})
	default:
		c.Stages[len(c.Stages)-1] = append(c.Stages[len(c.Stages)-1], cond)
	}
	return nil
}

// readCondition reads `[at N nodes:] EXPECTATION [# REASON]`.
func readCondition(text string) (cond Condition, err error) {
	if match := atNodes.FindStringSubmatch(text); match != nil {
		cond.Nodes, _ = strconv.Atoi(match[1]) // it is a digit
		text = text[len(match[0]):]
	}
	text = "expect " + text
	cond.Instruction, err = Instruction{}.withText(text)
	_, cond.Reason, _ = strings.Cut(strings.TrimPrefix(text, cond.Text), "# ")
	if err == nil && !cond.Expects {
		err = errors.New("the command is missing")
	}
	return cond, err
}

// complete returns an error unless a lesson with these steps can be a challenge.
func (c *Challenge) complete(steps []Step) error {
	switch {
	case c.Stages == nil:
		return errors.New("a challenge needs a line that begins with `#: goal`")
	case len(steps) != 1 || steps[0].Prediction != nil:
		return errors.New("a challenge has one step, which says what its goal is")
	}
	return nil
}

// conditions returns the goals and rules of a challenge, with examples in the place of their variables.
func (l *Lesson) conditions() (all []Instruction) {
	if l.Challenge == nil {
		return nil
	}
	values := strings.NewReplacer("$node", "n1", "$elapsed", "1s", "$first_index", "1")
	for _, cond := range slices.Concat(slices.Concat(l.Challenge.Stages...), l.Challenge.Forbidden) {
		cond.Command = values.Replace(cond.Command)
		all = append(all, cond.Instruction)
	}
	return all
}

// CheckConditions refuses a challenge with a goal or a rule that may change the cluster.
func (l *Lesson) CheckConditions(parser Parser) error {
	for _, in := range l.conditions() {
		action, _ := guessAction(parser, in.Command, nil) // Slips reports the error
		if !action.onlyLooks() {
			return command.Misuse("%s:%d: `%s` may change the cluster, and kv would run it five times a second; "+
				"use a command that only looks, such as `get`, `leader` or `nodes`", l.File, in.Line, action.Name)
		}
	}
	return nil
}
