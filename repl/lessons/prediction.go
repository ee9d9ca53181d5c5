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
	var question []string
	var choices [][]string // the lines of each
	var right []int
	for line := range strings.SplitSeq(s.task, "\n") {
		text, isRight, isChoice := choiceIn(line)
		switch {
		case isChoice:
			if isRight {
				right = append(right, len(choices))
			}
			choices = append(choices, []string{text})
		case choices == nil:
			question = append(question, line)
		default:
			choices[len(choices)-1] = append(choices[len(choices)-1], line)
		}
	}
	switch {
	case choices == nil || (right == nil && len(s.script) > 0):
		return nil
	case len(s.script) > 0:
		return errors.New("a prediction has no commands; explain it in a comment, and put them in the next step")
	case question == nil:
		return errors.New("the question is missing before the choices")
	case len(choices) < 2 || len(choices) > len(letters):
		return fmt.Errorf("a prediction needs 2 to %d choices, not %d", len(letters), len(choices))
	case len(right) != 1:
		return fmt.Errorf("a prediction needs one choice that is marked [x], not %d", len(right))
	}
	s.task, s.prediction = strings.Join(question, "\n"), &prediction{right: right[0]}
	for _, lines := range choices {
		s.prediction.choices = append(s.prediction.choices, strings.Join(lines, "\n"))
	}
	return nil
}

// choiceIn returns the choice that a line of a task begins, if it begins one.
func choiceIn(line string) (text string, isRight, isChoice bool) {
	mark, text, _ := strings.Cut(line, "] ")
	isRight = strings.EqualFold(mark, "[x")
	return strings.TrimSpace(text), isRight, isRight || mark == "[ "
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

// question is the task of a step that asks for a prediction.
type question struct {
	*prediction
	turn *turn
}

func (q question) take(_ context.Context, d *deed) {
	if !q.turn.takeAhead(d) {
		q.turn.takeDetour(d, q.reminder())
	}
}

func (q question) reminder() string {
	return "This step waits for your prediction: " + q.span() + "."
}

// span names the commands that answer.
func (p *prediction) span() string {
	return fmt.Sprintf("`%s` to `%s`", answerWith(0), answerWith(len(p.choices)-1))
}

func (question) isDone(context.Context) bool { return false } // only an answer ends it

func (q question) hint() string { return "" }

func (q question) skip(context.Context, *command.Env) error {
	q.turn.finish(noChoice)
	return nil
}

func (q question) describe(p *Progress) {
	var choices []Choice
	for i, text := range q.choices {
		choices = append(choices, Choice{Text: text, Command: answerWith(i)})
	}
	p.Choices = &choices
}
