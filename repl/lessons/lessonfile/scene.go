package lessonfile

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"kv/repl/syntax"
)

// Scene is what a picture of the cluster should point out or leave out during a step. The directives `mark`, `show`,
// `hide` and `fields` set it.
type Scene struct {
	Marks []Mark `json:"marks"`
	// Hide names what would give a prediction away: "commit" is commitIndex and the state of entries, and "data" is the
	// keys and values of the nodes.
	Hide []string `json:"hide"`
	// Fields turns on the names of figure 2 of the Raft paper, such as votedFor and nextIndex.
	Fields bool `json:"fields"`
	// Show has parts of the lines that the step speaks of: lines of the last answers, or of the held messages.
	Show []string `json:"show,omitempty"`
}

// Mark connects words of a step with the log entries that meet all of its conditions.
type Mark struct {
	// Words occur in the explanation or the task, on one line; "" for none.
	Words string `json:"words"`
	// Members have the entry in their logs; empty for all.
	Members []string `json:"members"`
	// Key is that of a put; "" for any entry.
	Key string `json:"key"`
	// Term is 0 for any.
	Term uint64 `json:"term"`
	// Last: the entry is the last one of its log.
	Last bool `json:"last"`
}

// scene returns the scene of a step, which it creates if necessary. The one after the last step is that of the end.
func (l *Lesson) scene(at int) *Scene {
	if l.Scenes[at] == nil {
		l.Scenes[at] = &Scene{Marks: []Mark{}, Hide: []string{}}
	}
	return l.Scenes[at]
}

// show reads the arguments of the directive `show`.
func (s *Scene) show(text string) error {
	statements, err := syntax.Parse(text)
	if err != nil || len(statements) != 1 || slices.Contains(syntax.Texts(statements[0].Words), "") {
		return errors.New("show takes texts in quotes, as in: show 'n3 -> n2 PreVote' nextIndex")
	}
	s.Show = append(s.Show, syntax.Texts(statements[0].Words)...)
	return nil
}

// hide reads the arguments of the directive `hide`.
func (s *Scene) hide(text string) error {
	parts := strings.Fields(text)
	unknown := func(part string) bool { return part != "commit" && part != "data" }
	if len(parts) == 0 || slices.ContainsFunc(parts, unknown) {
		return errors.New("hide takes commit, data, or both")
	}
	s.Hide = append(s.Hide, parts...)
	return nil
}

// mark reads the arguments of the directive `mark`: the words, and then the conditions.
func (s *Scene) mark(text string) error {
	statements, err := syntax.Parse(text)
	if err != nil {
		return err
	}
	if len(statements) != 1 || len(statements[0].Words) < 2 {
		return errors.New("mark takes words in quotes and conditions, as in: mark 'the photo' key=photo at=n1,n2")
	}
	words := syntax.Texts(statements[0].Words)
	m := Mark{Words: words[0], Members: []string{}}
	for _, condition := range words[1:] {
		if !m.require(condition) {
			return fmt.Errorf("invalid condition %q: expected key=KEY, at=n1,n2, term=NUMBER or last", condition)
		}
	}
	s.Marks = append(s.Marks, m)
	return nil
}

// require adds a condition, and reports whether it is valid.
func (m *Mark) require(condition string) bool {
	name, value, _ := strings.Cut(condition, "=")
	switch name {
	case "key":
		m.Key = value
		return value != ""
	case "at":
		m.Members = strings.Split(value, ",")
		return !slices.Contains(m.Members, "")
	case "term":
		term, err := strconv.ParseUint(value, 10, 64)
		m.Term = term
		return err == nil && term > 0
	}
	m.Last = true
	return condition == "last"
}
