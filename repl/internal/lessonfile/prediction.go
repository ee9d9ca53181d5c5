package lessonfile

import (
	"errors"
	"fmt"
	"strings"
)

// letters name the choices of a prediction. Numbers would be those of lessons.
const letters = "abcdefghi"

// NoChoice stands for the answer of a person who skips a prediction.
const NoChoice = -1

// Prediction is what a step has in place of commands if its task is a question.
type Prediction struct {
	Choices []string
	Right   int // index of the right choice
}

// readPrediction moves the choices out of the task of a step, if it is a prediction.
func (s *Step) readPrediction() error {
	var question []string
	var choices [][]string // the lines of each
	var right []int
	for line := range strings.SplitSeq(s.Task, "\n") {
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
	case choices == nil || (right == nil && len(s.Script) > 0):
		return nil
	case len(s.Script) > 0:
		return errors.New("a prediction has no commands; explain it in a comment, and put them in the next step")
	case question == nil:
		return errors.New("the question is missing before the choices")
	case len(choices) < 2 || len(choices) > len(letters):
		return fmt.Errorf("a prediction needs 2 to %d choices, not %d", len(letters), len(choices))
	case len(right) != 1:
		return fmt.Errorf("a prediction needs one choice that is marked [x], not %d", len(right))
	}
	s.Task, s.Prediction = strings.Join(question, "\n"), &Prediction{Right: right[0]}
	for _, lines := range choices {
		s.Prediction.Choices = append(s.Prediction.Choices, strings.Join(lines, "\n"))
	}
	return nil
}

// choiceIn returns the choice that a line of a task begins, if it begins one.
func choiceIn(line string) (text string, isRight, isChoice bool) {
	mark, text, _ := strings.Cut(line, "] ")
	isRight = strings.EqualFold(mark, "[x")
	return strings.TrimSpace(text), isRight, isRight || mark == "[ "
}

// ChoiceOf returns the index of the choice that a word names, or NoChoice.
func ChoiceOf(word string) int {
	if len(word) != 1 {
		return NoChoice
	}
	return strings.Index(letters, strings.ToLower(word))
}

// AnswerWith returns the command that answers with a choice.
func AnswerWith(choice int) string { return "learn " + letters[choice:choice+1] }

// Verdict says whether a choice was right, and which one is.
func (p *Prediction) Verdict(choice int) string {
	switch choice {
	case p.Right:
		return "Right: " + p.Choices[p.Right]
	case NoChoice:
		return "The answer is: " + p.Choices[p.Right]
	}
	return "Not right. The answer is: " + p.Choices[p.Right]
}

// Span names the commands that answer.
func (p *Prediction) Span() string {
	return fmt.Sprintf("`%s` to `%s`", AnswerWith(0), AnswerWith(len(p.Choices)-1))
}
