//go:build slow

package lessonfile

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"# Title\nput a 1\n":                 "x.kv has no steps: a line that begins with ## says what to do",
		"# Title\n## Do it.\n# Done.\n":      "x.kv:2: the step has no command",
		"## Why?\n## [x] So.\n":              "x.kv:1: a prediction needs 2 to 9 choices, not 1",
		"## Why?\n## [ ] A\n## [ ] B\n":      "x.kv:1: a prediction needs one choice that is marked [x], not 0",
		"## Why?\n## [x] A\n## [X] B\n":      "x.kv:1: a prediction needs one choice that is marked [x], not 2",
		"## [x] A\n## [ ] B\n":               "x.kv:1: the question is missing",
		"## Why?\n## [x] A\n## [ ] B\nwhy\n": "x.kv:1: a prediction has no commands",
		"## Do it.\nget 'a\n":                "x.kv: line 2: this quote is not closed",
		"## Do it.\nexpect get a fails x y":  "x.kv:2: unexpected word",
	} {
		if _, err := Parse("x.kv", text); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("parse(%q) = %v, want %s", text, err, want)
		}
	}
	l, err := Parse("07-x.kv", "#!/usr/bin/env -S kv playground -f\r\n# Title\n# Goal\n\nput a '\n# 1'\n"+
		"## Do\n## it.\nget a -stale\nexpect get a fails\n# Done.\n\n# Remember\n"+
		"## Look.\nexpect get a == 1 within 3s\n")
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprintf("%s|%s|%s|%s", l.Name, l.Title, l.Goal, l.Prepare[0].Text)
	for _, s := range l.Steps {
		got += fmt.Sprintf("|%s|%v|%v|%s", s.Task, commandsOf(s.With(Act)), commandsOf(s.With(Goal)), s.Explanation)
	}
	want := "x|Title|Goal|put a '\n# 1'|Do\nit.|[get a -stale]|[get a]|Done.\n\nRemember|Look.|[get a]|[]|"
	if got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

const withScenes = `# Title
#: nodes 5
#: fields
## First.
#: hide commit data
#: show 'n1 -> n2' OK
#: note: an ordinary comment
get a
#: mark 'a word' key=a at=n1,n2 term=3 last
## Second.
get a
`

// TestScenes: a directive holds while the text above it is shown.
func TestScenes(t *testing.T) {
	l, err := Parse("x.kv", withScenes)
	if err != nil {
		t.Fatal(err)
	}
	mark := Mark{Words: "a word", Members: []string{"n1", "n2"}, Key: "a", Term: 3, Last: true}
	want := []*Scene{
		{Marks: []Mark{}, Show: []string{"n1 -> n2", "OK"}, Hide: []string{"commit", "data"}, Fields: true},
		{Marks: []Mark{mark}, Hide: []string{}}, nil,
	}
	if !reflect.DeepEqual(l.Scenes, want) || l.Nodes != 5 || l.Steps[0].Explanation != ": note: an ordinary comment" {
		t.Errorf("%+v", l)
	}
	for _, wrong := range []string{
		"show", "show ''", "show 'a",
		"nodes 4", "fields on", "hide logs", "mark word", "mark a term=x", "mark a at=", "mark 'a", "hint",
		"hint Alone.", "goal get a fails x y",
	} {
		if _, err := Parse("x.kv", "#: "+wrong+"\n## Do.\nget a\n"); err == nil {
			t.Errorf("%s is accepted", wrong)
		}
	}
}

// BenchmarkParse reads a lesson of 1.5 MB that consists of long comments, tasks and hints.
func BenchmarkParse(b *testing.B) {
	text := strings.Repeat("# a comment\n", 50_000) + strings.Repeat("## a task\n", 50_000) +
		"#: goal leader\n#: hint A\n" + strings.Repeat("#:   hint\n", 40_000)
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		if _, err := Parse("x.kv", text); err != nil {
			b.Fatal(err)
		}
	}
}

func commandsOf(script []Instruction) []string {
	var commands []string
	for _, in := range script {
		commands = append(commands, in.Command)
	}
	return commands
}
