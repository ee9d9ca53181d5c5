// Package lessons has the command `learn` and its lessons. A lesson is a script that explains itself:
// it can be taken step by step on a playground, and a shell can also run it from beginning to end.
//
//	# A leader fails
//	# See how the other nodes elect a new one.
//
//	## Kill n1, the leader.
//	kill n1
//	expect leader != n1 within 30s
//	# A majority is left, so it elects a new leader.
//
// The first comment is the title and the goal. What stands before the first step prepares the
// cluster. A line that begins with ## says what to do; the commands below it are the hint. The step
// is done when the expectations are met, however the person got there. If a step has expectations
// only, or none, it is about its commands, and done when they have been typed. The other comments
// are printed then.
package lessons

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/fatih/color"

	"kv/proto/textfile"
	"kv/repl/command"
	"kv/repl/print"
)

// Commands are the commands of this package.
var Commands = []*command.Command{learn}

var learn = &command.Command{
	Name: "learn", Args: "[LESSON|hint|skip|stop]", Playground: true, Help: "Take a lesson, or list the lessons.",
	More: "A lesson has a few steps. Each says what to do on the playground, waits until you have done it, and\n" +
		"explains what happened. Any commands will do: `learn hint` shows some, `learn skip` runs them, and\n" +
		"`learn stop` ends the lesson. A lesson needs the nodes n1, n2 and n3. It repairs them first and last.\n" +
		"In a script, `learn skip` takes the steps. LESSON can also be a file: see repl/lessons.",
	Example: "learn election",
	Words: func(context.Context, *command.Env, string) []string {
		words := []string{"hint", "skip", "stop"}
		for _, l := range all() {
			words = append(words, l.name)
		}
		return words
	},
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		c := command.Of[course](env.State)
		switch word := command.First(args); word {
		case "":
			return list(), nil
		case "hint":
			return c.hint()
		case "skip":
			return nil, c.skip(ctx)
		case "stop":
			return c.stop(ctx)
		default:
			l, err := find(env, word)
			if err != nil {
				return nil, err
			}
			return nil, c.begin(ctx, env, l)
		}
	},
}

// summary is a lesson in the list.
type summary struct {
	Lesson string `json:"lesson"`
	Title  string `json:"title"`
}

func list() []summary {
	var lessons []summary
	for _, l := range all() {
		lessons = append(lessons, summary{l.name, l.title})
	}
	return lessons
}

// find returns a lesson by its name, or reads it from a file.
func find(env *command.Env, word string) (*lesson, error) {
	if filepath.Ext(word) == ".kv" {
		text, err := env.Host.ReadFile(word)
		if err != nil {
			return nil, err
		}
		if text, err = textfile.Decode(text); err != nil {
			return nil, fmt.Errorf("%s: %w", word, err)
		}
		if !utf8.Valid(text) {
			env.Note("%s is not UTF-8, so its bytes are used as they are; save it as UTF-8.", word)
		}
		return parse(word, string(text))
	}
	i := slices.IndexFunc(all(), func(l *lesson) bool { return l.name == word })
	if i < 0 {
		return nil, command.NotFound("lesson %q does not exist; `learn` lists the lessons", word)
	}
	return all()[i], nil
}

// page is a text with its own line breaks.
type page string

// Draw implements print.Drawer.
func (p page) Draw(width int) string { return print.Paragraphs(p).Draw(width) }

// margin is the width of the column for labels.
const margin = 5

// block puts a label in the margin of a text.
func block(label, text string) string {
	return print.Pad(label, margin) + strings.ReplaceAll(text, "\n", "\n"+strings.Repeat(" ", margin)) + "\n"
}

// opening introduces a lesson.
func (l *lesson) opening() string {
	return "\n" + color.New(color.Bold).Sprint(l.title) + "\n\n" + l.goal + "\n" +
		print.Dim("`learn hint` helps, `learn skip` does the step, `learn stop` ends the lesson.") + "\n"
}

// task says what to do in a step.
func (l *lesson) task(at int) string {
	return "\n" + block(color.CyanString("%d/%d", at+1, len(l.steps)), color.New(color.Bold).Sprint(l.steps[at].task))
}

// next names the lesson that follows.
func (l *lesson) next() string {
	if i := slices.Index(all(), l) + 1; i > 0 && i < len(all()) {
		return " The next lesson is `learn " + all()[i].name + "`."
	}
	return ""
}
