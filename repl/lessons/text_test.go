package lessons

import (
	"reflect"
	"regexp"
	"strings"
	"testing"

	"kv/repl/command"
	"kv/repl/print"
)

// screens returns what is shown together during each step of a lesson, and at its end.
func screens(l *lesson) []string {
	var texts []string
	before := l.goal
	for _, s := range l.steps {
		texts = append(texts, before+"\n\n"+s.question())
		before = s.explanation
		if s.prediction != nil {
			before = s.prediction.verdict(noChoice) + "\n\n" + before
		}
	}
	return append(texts, before)
}

// TestTextsFit: the text of a step fits the column of the page and a terminal of 80 columns, has the words that its
// scene marks, and uses no color as a value, because color stands for the term.
func TestTextsFit(t *testing.T) {
	const mostWords = 80
	colors := regexp.MustCompile(`(?i)\b(color|red|green|blue|yellow)\b`)
	for _, l := range all() {
		for at, text := range screens(l) {
			if n := len(strings.Fields(text)); n > mostWords {
				t.Errorf("%s, step %d: %d words", l.name, at+1, n)
			}
			if l.scenes[at] == nil {
				continue
			}
			for _, m := range l.scenes[at].Marks {
				if !strings.Contains(text, m.Words) {
					t.Errorf("%s, step %d: the text lacks the marked words %q", l.name, at+1, m.Words)
				}
			}
		}
		printed := l.opening()
		for at, s := range l.steps {
			printed += l.task(at) + block("✓", s.explanation)
		}
		for line := range strings.SplitSeq(printed, "\n") {
			if print.Width(line) > 80 {
				t.Errorf("%s: too long: %s", l.name, line)
			}
		}
		if word := colors.FindString(l.text); word != "" {
			t.Errorf("%s has the word %s", l.name, word)
		}
	}
}

// TestFigure3: the course names each property of figure 3 of the Raft paper.
func TestFigure3(t *testing.T) {
	for property, name := range map[string]string{
		"Election Safety": "election", "Leader Append-Only": "log-repair", "Log Matching": "log-repair",
		"Leader Completeness": "old-log", "State Machine Safety": "write",
	} {
		text := strings.Join(strings.Fields(strings.Join(screens(named(name)), " ")), " ")
		if !strings.Contains(text, property) {
			t.Errorf("%s does not name %s", name, property)
		}
	}
}

// TestList: whatever is done, the list names each lesson and fits a terminal of 80x24.
func TestList(t *testing.T) {
	for i := range order {
		text := contents{Outline(new(command.State)), firstOpen(order[:i])}.Draw(80)
		rows := strings.Split(text, "\n")
		if len(rows) > listRows || !strings.Contains(text, firstOpen(order[:i]).title+"\n") {
			t.Errorf("after %d lessons:\n%s", i, text)
		}
		if !strings.Contains(text, " "+order[i]) {
			t.Errorf("%s is missing:\n%s", order[i], text)
		}
	}
}

const withScenes = `# Title
#: nodes 5
#: fields
## First.
#: hide commit data
#: note: an ordinary comment
get a
#: mark 'a word' key=a at=n1,n2 term=3 last
## Second.
get a
`

// TestScenes: a directive holds while the text above it is shown.
func TestScenes(t *testing.T) {
	l, err := parse("x.kv", withScenes)
	if err != nil {
		t.Fatal(err)
	}
	mark := Mark{Words: "a word", Members: []string{"n1", "n2"}, Key: "a", Term: 3, Last: true}
	want := []*Scene{
		{Marks: []Mark{}, Hide: []string{"commit", "data"}, Fields: true}, {Marks: []Mark{mark}, Hide: []string{}}, nil,
	}
	if !reflect.DeepEqual(l.scenes, want) || l.nodes != 5 || l.steps[0].explanation != ": note: an ordinary comment" {
		t.Errorf("%+v", l)
	}
	for _, wrong := range []string{
		"nodes 4", "fields on", "hide logs", "mark word", "mark a term=x", "mark a at=", "mark 'a", "hint",
		"hint Alone.", "goal get a fails x y",
	} {
		if _, err := parse("x.kv", "#: "+wrong+"\n## Do.\nget a\n"); err == nil {
			t.Errorf("%s is accepted", wrong)
		}
	}
}
