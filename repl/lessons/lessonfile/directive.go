package lessonfile

import (
	"errors"
	"slices"
	"strings"
)

// directive is a comment such as `#: nodes 5`, which is for the course and not for the reader.
type directive struct {
	line  int
	name  string
	lines []string // of the text behind the name
	// late: it follows the explanation of its step, so it is about the time when that explanation is shown.
	late bool
}

// directives are the names of all directives. With another word, `#:` begins an ordinary comment.
var directives = []string{"nodes", "mark", "show", "hide", "fields", "goal", "then", "never", "hint"}

// continuation begins a further line of a directive.
const continuation = "#:   "

// directiveIn returns the directive that a line is, if it is one.
func directiveIn(line string) (directive, bool) {
	rest, marked := strings.CutPrefix(line, "#: ")
	name, text, _ := strings.Cut(strings.TrimSpace(rest), " ")
	return directive{name: name, lines: []string{strings.TrimSpace(text)}}, marked && slices.Contains(directives, name)
}

func (d directive) text() string { return strings.Join(d.lines, "\n") }

// obey applies a directive of a step. at is -1 for what stands before the first step.
func (l *Lesson) obey(d directive, at int) error {
	shown := at
	if d.late || at < 0 {
		shown++
	}
	switch d.name {
	case "nodes":
		l.Nodes = map[string]int{"3": 3, "5": 5}[d.text()]
		if l.Nodes == 0 || at >= 0 {
			return errors.New("nodes takes 3 or 5, and stands before the first step")
		}
		return nil
	case "mark":
		return l.scene(shown).mark(d.text())
	case "show":
		return l.scene(shown).show(d.text())
	case "hide":
		return l.scene(shown).hide(d.text())
	case "fields":
		l.scene(shown).Fields = true
		if d.text() != "" {
			return errors.New("fields takes no arguments")
		}
		return nil
	}
	if l.Challenge == nil {
		l.Challenge = &Challenge{}
	}
	return l.Challenge.read(d)
}
