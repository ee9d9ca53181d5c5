// Package lessonfile reads the file of a lesson, and parses its commands. It knows no session and no cluster.
// docs/lessons.md describes the format.
package lessonfile

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"kv/repl/syntax"
)

// UsualSize is the number of nodes of a lesson that does not ask for more.
const UsualSize = 3

// Lesson is a script in steps. Its first comment holds the title, and the goal below it.
type Lesson struct {
	Name, Title, Goal string
	File              string        // for messages
	Text              string        // the script
	Prepare           []Instruction // before the first step
	Steps             []Step

	Nodes     int        // size of the cluster at the start
	Scenes    []*Scene   // one for each step and one for the end; nil for none
	Challenge *Challenge // nil unless the lesson is one

	commentSlips []Slip
}

// Step is a part of a script.
type Step struct {
	Line   int    // where it begins
	Task   string // the comment that begins with ##
	Script []Instruction
	// Explanation is the other comments. They are printed once the step is done.
	Explanation string

	Prediction *Prediction // nil unless the task is a question
}

// Parse reads a lesson. Its name is that of the file, without a number in front.
func Parse(file, text string) (*Lesson, error) {
	name := strings.TrimLeft(strings.TrimSuffix(filepath.Base(file), ".kv"), "0123456789-")
	l := &Lesson{Name: name, File: file, Text: text, Nodes: UsualSize}
	parts, err := l.split()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if len(parts) == 1 {
		return nil, fmt.Errorf("%s has no steps: a line that begins with ## says what to do", file)
	}
	l.Scenes = make([]*Scene, len(parts))
	lines := strings.Split(text, "\n")
	for i, p := range parts {
		for _, d := range p.directives {
			if err := l.obey(d, i-1); err != nil {
				return nil, fmt.Errorf("%s:%d: %w", file, d.line, err)
			}
		}
		s := Step{Line: p.line, Task: strings.Join(p.task, "\n")}
		s.Explanation = strings.TrimSpace(strings.Join(p.comments, "\n"))
		for _, st := range p.statements {
			in, err := readInstruction(st, lines)
			if err != nil {
				return nil, fmt.Errorf("%s:%d: %w", file, st.Line, err)
			}
			s.Script = append(s.Script, in)
		}
		if i == 0 {
			l.Prepare = s.Script
			l.Title, l.Goal, _ = strings.Cut(s.Explanation, "\n")
		} else {
			l.Steps = append(l.Steps, s)
		}
	}
	for i := range l.Steps {
		if err := l.complete(&l.Steps[i]); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", file, l.Steps[i].Line, err)
		}
	}
	return l, nil
}

// complete separates the choices of a step from its question, and gives its instructions their roles.
func (l *Lesson) complete(s *Step) error {
	if err := s.readPrediction(); err != nil {
		return err
	}
	assignRoles(s.Script)
	switch {
	case l.Challenge != nil:
		return l.Challenge.complete(l.Steps)
	case s.Prediction == nil && len(s.Script) == 0:
		return errors.New("the step has no command")
	}
	return nil
}

// part is the lines of a step, or those before the first step.
type part struct {
	line           int
	task, comments []string
	statements     []syntax.Statement
	directives     []directive
	explained      bool // one of the comments is not empty
}

// split returns the parts of the script. The first one is what comes before any task.
func (l *Lesson) split() ([]part, error) {
	parts := []part{{}}
	var lexer syntax.Lexer
	number, continues := 0, false
	for line := range strings.Lines(l.Text) {
		number++
		p := &parts[len(parts)-1]
		quoted := lexer.Open()
		p.statements = append(p.statements, lexer.Feed(line)...)
		line = strings.TrimSpace(line)
		task, isTask := strings.CutPrefix(line, "##")
		d, isDirective := directiveIn(line)
		switch {
		case quoted || strings.HasPrefix(line, "#!"): // the latter names the program that runs the script
		case continues && strings.HasPrefix(line, continuation):
			last := &p.directives[len(p.directives)-1]
			last.lines = append(last.lines, strings.TrimSpace(line[len(continuation):]))
			isDirective = true
		case isDirective:
			d.line, d.late = number, p.explained
			p.directives = append(p.directives, d)
		case isTask && len(p.task) > 0 && p.task[0] != "" && len(p.comments)+len(p.statements) == 0:
			p.task = append(p.task, strings.TrimSpace(task))
		case isTask:
			parts = append(parts, part{line: number, task: []string{strings.TrimSpace(task)}})
		case line == "" || line[0] == '#': // an empty line ends a paragraph
			comment := strings.TrimSpace(strings.TrimPrefix(line, "#"))
			p.comments, p.explained = append(p.comments, comment), p.explained || comment != ""
		}
		continues = isDirective && !quoted
		if !isDirective && !quoted {
			l.checkComment(number, line)
		}
	}
	last := &parts[len(parts)-1]
	last.statements = append(last.statements, lexer.Finish()...)
	return parts, lexer.Err()
}

// Instructions returns those of the preparation and of the steps before end.
func (l *Lesson) Instructions(end int) []Instruction {
	all := slices.Clone(l.Prepare)
	for _, s := range l.Steps[:end] {
		all = append(all, s.Script...)
	}
	return all
}

// With returns the instructions of a step that have a role.
func (s Step) With(r Role) []Instruction {
	return slices.DeleteFunc(slices.Clone(s.Script), func(in Instruction) bool { return in.Role != r })
}

// TextBefore returns what a person has read last when a step begins, if they have made no prediction.
func (l *Lesson) TextBefore(at int) string {
	if at == 0 {
		return l.Goal
	}
	return l.Steps[at-1].Conclusion(NoChoice)
}

// Conclusion returns the explanation of a step, after the verdict on a choice if the step is a prediction.
func (s Step) Conclusion(choice int) string {
	if s.Prediction == nil {
		return s.Explanation
	}
	return strings.TrimSpace(s.Prediction.Verdict(choice) + "\n\n" + s.Explanation)
}
