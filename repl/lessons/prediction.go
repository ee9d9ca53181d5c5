package lessons

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/fatih/color"

	"kv/repl/command"
)

// letters name the choices of a prediction. Numbers would be those of lessons.
const letters = "abcdefghi"

// noChoice stands for the answer of a person who skips a prediction.
const noChoice = -1

// prediction is what a step has in place of commands if its task is a question.
type prediction struct {
	choices []string
	right   int // index of the right choice
}

// readPrediction moves the choices out of the task of a step, if it is a prediction.
func (s *step) readPrediction() error {
	var question, choices []string
	var right []int
	for line := range strings.SplitSeq(s.task, "\n") {
		mark, text, _ := strings.Cut(line, "] ")
		switch mark = strings.ToLower(mark); {
		case mark == "[x":
			right = append(right, len(choices))
			fallthrough
		case mark == "[ ":
			choices = append(choices, strings.TrimSpace(text))
		case choices == nil:
			question = append(question, line)
		default:
			choices[len(choices)-1] += "\n" + line
		}
	}
	switch {
	case choices == nil || right == nil && len(s.commands) > 0:
		return nil
	case len(s.commands) > 0:
		return errors.New("a prediction has no commands; explain it in a comment, and put them in the next step")
	case question == nil:
		return errors.New("the question is missing before the choices")
	case len(choices) < 2 || len(choices) > len(letters):
		return fmt.Errorf("a prediction needs 2 to %d choices, not %d", len(letters), len(choices))
	case len(right) != 1:
		return fmt.Errorf("a prediction needs one choice that is marked [x], not %d", len(right))
	}
	s.task, s.prediction = strings.Join(question, "\n"), &prediction{choices, right[0]}
	return nil
}

// choiceOf returns the index of the choice that a word names, or noChoice.
func choiceOf(word string) int {
	if len(word) != 1 {
		return noChoice
	}
	return strings.Index(letters, strings.ToLower(word))
}

// answerWith returns the command that answers with a choice.
func answerWith(choice int) string { return "learn " + letters[choice:choice+1] }

// Expand lets a person answer a prediction with the letter alone; see command.State.Expand.
func (c *course) Expand(word string) string {
	l, at := c.current()
	if l == nil || l.steps[at].prediction == nil || choiceOf(word) == noChoice {
		return ""
	}
	return answerWith(choiceOf(word))
}

// offer lists the choices, each behind its command.
func (p *prediction) offer() string {
	var text string
	for i, choice := range p.choices {
		indent := "\n" + strings.Repeat(" ", len(answerWith(i))+2)
		text += block("", color.CyanString(answerWith(i))+"  "+strings.ReplaceAll(choice, "\n", indent))
	}
	return text
}

// verdict says whether a choice was right, and which one is.
func (p *prediction) verdict(choice int) string {
	switch choice {
	case p.right:
		return "Right: " + p.choices[p.right]
	case noChoice:
		return "The answer is: " + p.choices[p.right]
	}
	return "Not right. The answer is: " + p.choices[p.right]
}

// answer ends the current step, a prediction, whether the choice is right or not.
func (c *course) answer(ctx context.Context, choice int) error {
	l, at := c.current()
	if l == nil {
		return command.NotFound("%v", errNoLesson)
	}
	switch p := l.steps[at].prediction; {
	case p == nil:
		return command.NotFound("this step asks for no prediction; `learn hint` shows what to do")
	case choice >= len(p.choices):
		return command.NotFound("the choices are `%s` to `%s`", answerWith(0), answerWith(len(p.choices)-1))
	}
	c.unwatch()
	defer c.watch(ctx)
	c.finish(l, at, choice)
	return nil
}
