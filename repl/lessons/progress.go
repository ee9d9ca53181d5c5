package lessons

import (
	"strings"

	"kv/repl/command"
)

// Progress is how far a session is in its lesson.
type Progress struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	// Step counts from 1 to Steps.
	Step  int `json:"step"`
	Steps int `json:"steps"`
	// Explanation is what the last step has shown, or at first the goal of the lesson. After a prediction, its first
	// paragraph says whether the answer was right.
	Explanation string `json:"explanation"`
	// Text says what to do now, or is the question of a prediction. A second paragraph says how to go on after a
	// command that the lesson did not expect.
	Text string `json:"text"`
	// Done: all steps are.
	Done bool `json:"done"`
	// Number is that of the lesson in the list, 0 for one from a file.
	Number int `json:"number"`
	// Commands is a line that does the current step; "" for a prediction.
	Commands string `json:"commands"`
	// Next is the title of the lesson that follows, "" if there is none.
	Next string `json:"next"`
	// Choices are the answers to a prediction, nil in other steps. The pointer keeps Progress comparable.
	Choices *[]Choice `json:"choices"`
	// Place is the chapter and the position in it, such as "2.5". A challenge has only its chapter, such as "2", and a
	// lesson from a file has "".
	Place string `json:"place"`
	// Challenge: Text is a goal, Commands is "", and Explanation has the hints that were given so far.
	Challenge bool `json:"challenge"`
	// NextPlace is the Place of the lesson that follows, "" if there is none.
	NextPlace string `json:"next_place"`
	// Scene is what a picture should point out during this step, or at the end; nil for nothing. Do not change it.
	Scene *Scene `json:"scene"`
}

// Choice is an answer that a person may give to a prediction.
type Choice struct {
	Text string `json:"text"`
	// Command gives this answer.
	Command string `json:"command"`
}

// ProgressOf returns the progress of a session, nil if it takes no lesson.
func ProgressOf(s *command.State) *Progress { return command.Of[course](s).progress() }

func (c *course) progress() *Progress {
	c.mu.Lock()
	defer c.mu.Unlock()
	l, at := c.lesson, c.at
	if l == nil {
		if l = c.finished; l == nil {
			return nil
		}
		at = len(l.steps)
	}
	p := &Progress{Name: l.name, Title: l.title, Step: at + 1, Steps: len(l.steps), Explanation: c.shown, Number: l.number}
	p.Place, p.Challenge, p.Scene = l.place(), l.challenge != nil, l.scenes[at]
	if next := l.next(); next != nil {
		p.Next, p.NextPlace = next.title, next.place()
	}
	p.Done = at == len(l.steps)
	if p.Done {
		return p
	}
	s := l.steps[at]
	var commands []string
	for _, h := range s.hint {
		commands = append(commands, h.text)
	}
	p.Text, p.Commands = strings.TrimSpace(s.task+"\n\n"+c.turn.advice), strings.Join(commands, "; ")
	if p.Challenge {
		p.Commands = ""
	}
	if s.prediction != nil {
		var choices []Choice
		for i, text := range s.prediction.choices {
			choices = append(choices, Choice{Text: text, Command: answerWith(i)})
		}
		p.Choices = &choices
	}
	return p
}
