package lessons

import (
	"embed"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"kv/repl/syntax"
)

// lesson is a script in steps. Its first comment holds the title, and the goal below it.
type lesson struct {
	number            int // from 1; 0 for a lesson from a file
	name, title, goal string
	file              string        // for messages
	text              string        // the script
	prepare           []instruction // before the first step
	steps             []step

	nodes     int        // size of the cluster at the start
	scenes    []*Scene   // one for each step and one for the end; nil for none
	challenge *challenge // nil unless the lesson is one
}

// step is a part of a script.
type step struct {
	line   int    // where it begins
	task   string // the comment that begins with ##
	script []instruction
	// explanation is the other comments. They are printed once the step is done.
	explanation string

	prediction *prediction // nil unless the task is a question
}

//go:embed *.kv
var files embed.FS

// all returns the lessons that are part of the program, in the order of their numbers.
var all = sync.OnceValue(func() []*lesson {
	entries, err := files.ReadDir(".")
	if err != nil {
		panic(err) // the directory is part of the program
	}
	var lessons []*lesson
	for i, e := range entries {
		text, _ := files.ReadFile(e.Name())
		l, err := parse(e.Name(), string(text))
		if err != nil {
			panic(err) // the tests play all of them
		}
		l.number = i + 1
		lessons = append(lessons, l)
	}
	return lessons
})

// parse reads a lesson. Its name is that of the file, without a number in front.
func parse(file, text string) (*lesson, error) {
	parts, err := split(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if len(parts) == 1 {
		return nil, fmt.Errorf("%s has no steps: a line that begins with ## says what to do", file)
	}
	name := strings.TrimLeft(strings.TrimSuffix(filepath.Base(file), ".kv"), "0123456789-")
	l := &lesson{name: name, file: file, text: text, nodes: usualSize, scenes: make([]*Scene, len(parts))}
	lines := strings.Split(text, "\n")
	for i, p := range parts {
		for _, d := range p.directives {
			if err := l.obey(d, i-1); err != nil {
				return nil, fmt.Errorf("%s:%d: %w", file, d.line, err)
			}
		}
		s := step{line: p.line, task: strings.Join(p.task, "\n")}
		s.explanation = strings.TrimSpace(strings.Join(p.comments, "\n"))
		for _, st := range p.statements {
			in, err := readInstruction(st, lines)
			if err != nil {
				return nil, fmt.Errorf("%s:%d: %w", file, st.Line, err)
			}
			s.script = append(s.script, in)
		}
		if i == 0 {
			l.prepare = s.script
			l.title, l.goal, _ = strings.Cut(s.explanation, "\n")
		} else {
			l.steps = append(l.steps, s)
		}
	}
	for i := range l.steps {
		if err := l.complete(&l.steps[i]); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", file, l.steps[i].line, err)
		}
	}
	return l, nil
}

// complete separates the choices of a step from its question, and gives its instructions their roles.
func (l *lesson) complete(s *step) error {
	if err := s.readPrediction(); err != nil {
		return err
	}
	assignRoles(s.script)
	switch {
	case l.challenge != nil:
		return l.challenge.complete(l.steps)
	case s.prediction == nil && len(s.script) == 0:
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

// split returns the parts of a script. The first one is what comes before any task.
func split(text string) ([]part, error) {
	parts := []part{{}}
	var lexer syntax.Lexer
	number, continues := 0, false
	for line := range strings.Lines(text) {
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
	}
	last := &parts[len(parts)-1]
	last.statements = append(last.statements, lexer.Finish()...)
	return parts, lexer.Err()
}

// instructions returns those of the preparation and of the steps before end.
func (l *lesson) instructions(end int) []instruction {
	all := slices.Clone(l.prepare)
	for _, s := range l.steps[:end] {
		all = append(all, s.script...)
	}
	return all
}

// with returns the instructions of a step that have a role.
func (s step) with(r role) []instruction {
	return slices.DeleteFunc(slices.Clone(s.script), func(in instruction) bool { return in.role != r })
}

// textBefore returns what a person has read last when a step begins, if they have made no prediction.
func (l *lesson) textBefore(at int) string {
	if at == 0 {
		return l.goal
	}
	return l.steps[at-1].conclusion(noChoice)
}

// conclusion returns the explanation of a step, after the verdict on a choice if the step is a prediction.
func (s step) conclusion(choice int) string {
	if s.prediction == nil {
		return s.explanation
	}
	return strings.TrimSpace(s.prediction.verdict(choice) + "\n\n" + s.explanation)
}
