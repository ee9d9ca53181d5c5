package lessons

import (
	"embed"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"kv/repl/command"
	"kv/repl/script"
	"kv/repl/syntax"
)

// lesson is a script in steps. Its first comment holds the title, and the goal below it.
type lesson struct {
	number            int // from 1; 0 for a lesson from a file
	name, title, goal string
	text              string             // the script
	prepare           []syntax.Statement // before the first step
	steps             []step

	nodes     int        // size of the cluster at the start
	scenes    []*Scene   // one for each step and one for the end; nil for none
	challenge *challenge // nil unless the lesson is one
}

// step is a part of a script.
type step struct {
	line     int    // where it begins
	task     string // the comment that begins with ##
	commands []syntax.Statement
	// explanation is the other comments. They are printed once the step is done.
	explanation string

	// hint are commands that do the step, and checks the expectations that are met then. Without any,
	// the step is done when the commands of the hint have been typed.
	hint   []hint
	checks []string

	// recorded: the lesson uses `check`, which does not know the answers to @MEMBER and -all.
	recorded bool

	prediction *prediction // nil unless the task is a question
	directives []directive
}

// hint is a command of a step.
type hint struct {
	text   string
	fails  bool          // as it should
	within time.Duration // how long it may take until it ends as it should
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
	steps, err := split(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if len(steps) == 1 {
		return nil, fmt.Errorf("%s has no steps: a line that begins with ## says what to do", file)
	}
	name := strings.TrimLeft(strings.TrimSuffix(path.Base(file), ".kv"), "0123456789-")
	l := &lesson{name: name, text: text, prepare: steps[0].commands, steps: steps[1:], nodes: usualSize}
	l.scenes = make([]*Scene, len(steps))
	for i, s := range steps {
		for _, d := range s.directives {
			if err := l.obey(d, i-1); err != nil {
				return nil, fmt.Errorf("%s:%d: %w", file, d.line, err)
			}
		}
	}
	l.title, l.goal, _ = strings.Cut(steps[0].explanation, "\n")
	for i := range l.steps {
		err := l.steps[i].sort()
		if err == nil && l.challenge != nil {
			err = l.challenge.complete(l.steps)
		} else if err == nil && l.steps[i].prediction == nil && len(l.steps[i].hint) == 0 {
			err = errors.New("the step has no command")
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", file, l.steps[i].line, err)
		}
	}
	recorded := slices.ContainsFunc(l.steps, func(s step) bool {
		return slices.ContainsFunc(s.hint, func(h hint) bool { return includes(h.text, "check") })
	})
	for i := range l.steps {
		l.steps[i].recorded = recorded
	}
	return l, nil
}

// split returns the steps of a script. The first one is what comes before any task.
func split(text string) ([]step, error) {
	steps := []step{{}}
	var lexer syntax.Lexer
	number, continues := 0, false
	for line := range strings.Lines(text) {
		number++
		s := &steps[len(steps)-1]
		quoted := lexer.Open()
		s.commands = append(s.commands, lexer.Feed(line)...)
		line = strings.TrimSpace(line)
		task, isTask := strings.CutPrefix(line, "##")
		d, isDirective := directiveIn(line)
		switch {
		case quoted || strings.HasPrefix(line, "#!"): // the latter names the program that runs the script
		case continues && strings.HasPrefix(line, continuation):
			s.directives[len(s.directives)-1].text += "\n" + strings.TrimSpace(line[len(continuation):])
			isDirective = true
		case isDirective:
			d.line, d.late = number, strings.TrimSpace(s.explanation) != ""
			s.directives = append(s.directives, d)
		case isTask && s.task != "" && s.explanation == "" && len(s.commands) == 0:
			s.task += "\n" + strings.TrimSpace(task)
		case isTask:
			steps = append(steps, step{line: number, task: strings.TrimSpace(task)})
		case line == "" || line[0] == '#': // an empty line ends a paragraph
			s.explanation += strings.TrimSpace(strings.TrimPrefix(line, "#")) + "\n"
		}
		continues = isDirective && !quoted
	}
	last := &steps[len(steps)-1]
	last.commands = append(last.commands, lexer.Finish()...)
	for i := range steps {
		steps[i].explanation = strings.TrimSpace(steps[i].explanation)
	}
	return steps, lexer.Err()
}

// sort separates the choices of a step from its question, or its commands from its expectations.
func (s *step) sort() error {
	if err := s.readPrediction(); err != nil || s.prediction != nil {
		return err
	}
	var expected []hint
	for _, st := range s.commands {
		text, isCheck := strings.CutPrefix(st.Text, "expect ")
		if !isCheck {
			s.hint = append(s.hint, hint{text: st.Text})
			continue
		}
		command, fails, err := script.Expected(text)
		if err != nil {
			return err
		}
		s.checks, expected = append(s.checks, st.Text), append(expected, hint{command, fails, within(st.Words)})
	}
	if len(s.hint) == 0 { // the step is about the commands that are expected to answer so
		s.hint, s.checks = expected, nil
	}
	return nil
}

// within returns the time for which an expectation is tried again, 0 for none.
func within(words []syntax.Word) time.Duration {
	n := len(words)
	if n < 2 || !words[n-2].Keyword("within") {
		return 0
	}
	d, _ := command.Duration(words[n-1].Text) // script.Expected has checked it
	return d
}

// resolve returns the lesson with the values of the variables that its preparation has set, and what puts them into
// other texts. The shell and the page have separate variables, and a user may go on at either. A lesson from a file
// stays as it is, because its values may need quotes.
func (l *lesson) resolve(value func(name string) (string, error)) (*lesson, *strings.Replacer, error) {
	var pairs []string
	for _, st := range l.prepare {
		if words := syntax.Texts(st.Words); l.number > 0 && words[0] == "set" {
			v, err := value(words[1])
			if err != nil {
				return nil, nil, err
			}
			pairs = append(pairs, "$"+words[1], v)
		}
	}
	values := strings.NewReplacer(pairs...)
	parsed, err := parse(l.name, values.Replace(l.text))
	if err != nil {
		return nil, nil, err
	}
	resolved := *l
	resolved.steps = parsed.steps
	return &resolved, values, nil
}
