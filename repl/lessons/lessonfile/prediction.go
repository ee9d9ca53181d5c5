package lessonfile

import (
	"errors"
	"fmt"
	"strings"

	"kv/internal/words"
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

// choiceMark matches the beginning of a choice in a task.
var choiceMark = words.Regexp(`(?m)^\[[ xX]\] `)

// readPrediction moves the choices out of the task of a step, if it is a prediction.
func (s *Step) readPrediction() error {
	texts := choiceMark().Split(s.Task, -1)
	var choices []string
	var right []int
	for i, mark := range choiceMark.FindAllString(s.Task, -1) {
		choices = append(choices, strings.TrimSpace(texts[i+1]))
		if mark != "[ ] " {
			right = append(right, i)
		}
	}
	switch {
	case choices == nil || (right == nil && len(s.Script) > 0):
		return nil
	case len(s.Script) > 0:
		return errors.New("a prediction has no commands; explain it in a comment, and put them in the next step")
	case texts[0] == "":
		return errors.New("the question is missing before the choices")
	case len(choices) < 2 || len(choices) > len(letters):
		return fmt.Errorf("a prediction needs 2 to %d choices, not %d", len(letters), len(choices))
	case len(right) != 1:
		return fmt.Errorf("a prediction needs one choice that is marked [x], not %d", len(right))
	}
	s.Task, s.Prediction = strings.TrimSuffix(texts[0], "\n"), &Prediction{Choices: choices, Right: right[0]}
	return nil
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
