//go:build slow

package lessons

import (
	"regexp"
	"strings"
	"testing"

	"kv/repl/command"
	"kv/repl/lessons/lessonfile"
	"kv/repl/print"
)

// screens returns what is shown together during each step of a lesson, and at its end.
func screens(l *lesson) []string {
	var texts []string
	before := l.Goal
	for _, s := range l.Steps {
		texts = append(texts, before+"\n\n"+question(s))
		before = s.Explanation
		if s.Prediction != nil {
			before = s.Prediction.Verdict(lessonfile.NoChoice) + "\n\n" + before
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
				t.Errorf("%s, step %d: %d words", l.Name, at+1, n)
			}
			if l.Scenes[at] == nil {
				continue
			}
			for _, m := range l.Scenes[at].Marks {
				if !strings.Contains(text, m.Words) {
					t.Errorf("%s, step %d: the text lacks the marked words %q", l.Name, at+1, m.Words)
				}
			}
		}
		printed := l.opening()
		for at, s := range l.Steps {
			printed += l.task(at) + block("✓", s.Explanation)
		}
		for line := range strings.SplitSeq(printed, "\n") {
			if print.Width(line) > 80 {
				t.Errorf("%s: too long: %s", l.Name, line)
			}
		}
		if word := colors.FindString(l.Text); word != "" {
			t.Errorf("%s has the word %s", l.Name, word)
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
		if len(rows) > listRows || !strings.Contains(text, firstOpen(order[:i]).Title+"\n") {
			t.Errorf("after %d lessons:\n%s", i, text)
		}
		if !strings.Contains(text, " "+order[i]) {
			t.Errorf("%s is missing:\n%s", order[i], text)
		}
	}
}
