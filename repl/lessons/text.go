package lessons

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/fatih/color"

	"kv/repl/lessons/judge"
	"kv/repl/lessons/lessonfile"
	"kv/repl/print"
)

// margin is the least width of the column for labels.
const margin = 5

// block puts a label in the margin of a text.
func block(label, text string) string {
	label = print.Pad(label+" ", margin)
	return label + strings.ReplaceAll(text, "\n", "\n"+strings.Repeat(" ", print.Width(label))) + "\n"
}

// heading returns what a lesson of the program is called, such as "lesson 2.5".
func (l *lesson) heading() string {
	if l.Challenge != nil {
		return "challenge of chapter " + l.place()
	}
	return "lesson " + l.place()
}

// handle returns the word by which a person starts a lesson of the program.
func (l *lesson) handle() string {
	if l.Challenge != nil {
		return l.Name
	}
	return l.place()
}

// opening introduces a lesson.
func (l *lesson) opening() string {
	title, help := l.Title, "`learn hint` helps, `learn skip` does the step, `learn stop` ends the lesson.\n"+
		"`learn back` goes back one step, and `learn again` starts this step again."
	if l.number > 0 {
		title = strings.ToUpper(l.heading()[:1]) + l.heading()[1:] + ": " + title
	}
	if l.Challenge != nil {
		help = "`learn hint` gives a hint, `learn skip` a solution, and `learn stop` ends it.\n" +
			"`learn again` starts it again."
	}
	return "\n" + color.New(color.Bold).Sprint(title) + "\n" + strings.TrimRight("\n"+l.Goal, "\n") + "\n" +
		print.Dim(help) + "\n"
}

// stepLabel returns the number of a step and that of all steps, such as "2/4".
func (l *lesson) stepLabel(at int) string { return fmt.Sprintf("%d/%d", at+1, len(l.Steps)) }

// task says what to do in a step.
func (l *lesson) task(at int) string {
	s, label := l.Steps[at], l.stepLabel(at)
	if l.Challenge != nil {
		label = "Goal"
	}
	text := "\n" + block(color.CyanString(label), color.New(color.Bold).Sprint(s.Task))
	if s.Prediction != nil {
		text += offer(s.Prediction)
	}
	return text
}

// closing ends a lesson, and offers the next.
func (l *lesson) closing() string {
	text := "The lesson is done.\n"
	if l.Challenge != nil {
		text = "The challenge is over.\n"
	}
	if next := l.next(); next != nil {
		name := next.heading()
		if next.Challenge != nil {
			name = "the " + name
		}
		text += color.New(color.Bold).Sprintf("`learn next` starts %s: %s", name, next.Title) + "\n"
	} else if l.number > 0 {
		text += "That was the end of the course. `chaos -for 20s` injects faults at random, but no lies.\n"
	}
	return text
}

// offer lists the choices of a prediction, each behind its command.
func offer(p *lessonfile.Prediction) string {
	var text string
	for i, choice := range p.Choices {
		answer := lessonfile.AnswerWith(i)
		indent := "\n" + strings.Repeat(" ", len(answer)+2)
		text += block("", color.CyanString(answer)+"  "+strings.ReplaceAll(choice, "\n", indent))
	}
	return text
}

// announcement returns what the terminal shows when a visit begins.
func (l *lesson) announcement(v judge.Visit) string {
	if v.End {
		return l.closing()
	}
	return l.task(v.At) + dim(v.WayBack())
}

// conclusion returns what the terminal shows when a step is over, or "" if none is.
func conclusion(e judge.Show) string {
	c, mark := e.Conclusion, color.YellowString("→")
	if c == nil {
		return ""
	}
	if c.Right {
		mark = color.GreenString("✓")
	}
	text := "\n" + block(mark, c.Text) + c.Problem
	if e.Visit.End {
		text += "\n" + cmp.Or(c.Cluster, "The playground stays as it is; `learn stop` repairs it.") + "\n"
	}
	return text
}

// hint returns the task of a step with its commands, or that of a challenge with the hints that were given.
func (l *lesson) hint(v judge.Visit) string {
	text := l.task(v.At)
	if l.Challenge == nil {
		for _, line := range commandsOf(v.Step.With(lessonfile.Act)) {
			text += block("", line)
		}
	}
	for _, hint := range v.Hints() {
		text += "\n" + block("", hint)
	}
	if l.Challenge != nil && len(v.Hints()) == len(l.Challenge.Hints) {
		text += dim("There are no more hints. `learn skip` shows a solution.")
	}
	return text + dim(v.WayBack())
}

// commandsOf returns the commands of instructions.
func commandsOf(script []lessonfile.Instruction) []string {
	var commands []string
	for _, in := range script {
		commands = append(commands, in.Command)
	}
	return commands
}

// dim returns a remark as a line for the terminal; "" stays "".
func dim(remark string) string {
	if remark == "" {
		return ""
	}
	return print.Dim(remark) + "\n"
}
