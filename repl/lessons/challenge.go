package lessons

import (
	"errors"
	"regexp"
	"strconv"
	"strings"

	"kv/repl/script"
	"kv/repl/syntax"
)

// challenge is what a lesson has if its only step is a goal without a recipe. The commands of that step are one
// solution.
type challenge struct {
	// stages have to be reached one after the other. A stage is reached when all its conditions hold.
	stages [][]condition
	// forbidden are the conditions that end an attempt.
	forbidden []condition
	hints     []string
}

// condition is a question to the nodes.
type condition struct {
	// expectation is the text after `expect`. $elapsed in it is the time since the challenge began.
	expectation string
	// nodes, unless it is 0, is the least number of nodes for which it holds, each in the place of $node.
	nodes int
	// reason is the comment behind it.
	reason string
	line   int
}

// atNodes matches the beginning of a condition that is about several nodes.
var atNodes = regexp.MustCompile(`^at ([1-9]) nodes?: *`)

// read reads one of the directives `goal`, `then`, `never` and `hint`.
func (c *challenge) read(d directive) error {
	if d.text() == "" {
		return errors.New(d.name + " needs a text")
	}
	if d.name == "hint" {
		c.hints = append(c.hints, d.text())
		return nil
	}
	cond, err := readCondition(strings.ReplaceAll(d.text(), "\n", " "))
	cond.line = d.line
	switch {
	case err != nil:
		return err
	case d.name == "never":
		c.forbidden = append(c.forbidden, cond)
	case d.name == "then" || c.stages == nil:
		c.stages = append(c.stages, []condition{cond})
	default:
		c.stages[len(c.stages)-1] = append(c.stages[len(c.stages)-1], cond)
	}
	return nil
}

// readCondition reads `[at N nodes:] EXPECTATION [# REASON]`.
func readCondition(text string) (condition, error) {
	var cond condition
	if match := atNodes.FindStringSubmatch(text); match != nil {
		cond.nodes, _ = strconv.Atoi(match[1]) // it is a digit
		text = text[len(match[0]):]
	}
	if _, _, err := script.Expected(text); err != nil {
		return cond, err
	}
	statements, _ := syntax.Parse(text) // script.Expected has found one
	cond.expectation = statements[0].Text
	_, cond.reason, _ = strings.Cut(strings.TrimPrefix(text, cond.expectation), "# ")
	return cond, nil
}

// complete returns an error unless a lesson with these steps can be a challenge.
func (c *challenge) complete(steps []step) error {
	switch {
	case c.stages == nil:
		return errors.New("a challenge needs a line that begins with `#: goal`")
	case len(steps) != 1 || steps[0].prediction != nil:
		return errors.New("a challenge has one step, which says what its goal is")
	}
	return nil
}
