package script

import (
	"slices"
	"strings"

	"github.com/fatih/color"

	"kv/repl/print"
)

// This file explains the words of Raft and of the lessons, for `help`.

// Term is a word with its meaning, and with what shows it.
type Term struct {
	Name    string `json:"word"`
	Meaning string `json:"meaning"`
	// Command shows it on any cluster of kv, and changes nothing.
	Command string `json:"command"`
	// Lesson is the name of the lesson about it.
	Lesson string `json:"lesson"`
	// Paper is its place in the extended Raft paper, "" if it has none.
	Paper string `json:"paper" print:"null"`

	also string // other words that it explains, separated by commas
}

// findTerm returns the page of a word, or nil. Letter case, the plural and what separates its parts do not matter:
// "commit index" is commitIndex.
func findTerm(name string) print.Drawer {
	matches := func(known string) bool { return known != "" && bare(known) == bare(name) }
	for _, w := range glossary {
		if matches(w.Name) || slices.ContainsFunc(strings.Split(w.also, ","), matches) {
			return w
		}
	}
	return nil
}

var separators = strings.NewReplacer(" ", "", "-", "", "_", "")

// bare returns what findTerm compares.
func bare(name string) string {
	return strings.TrimSuffix(separators.Replace(strings.ToLower(name)), "s")
}

// Plain implements print.Plainer.
func (w Term) Plain() string { return print.Uncolored(w.Draw(0)) }

// Draw implements print.Drawer.
func (w Term) Draw(width int) string {
	const readable = 80 // columns
	if width <= 0 || width > readable {
		width = readable
	}
	text := color.New(color.Bold).Sprint(w.Name) + ": " + w.Meaning
	places := "  see it  " + w.Command + "\n  lesson  learn " + w.Lesson
	if w.Paper != "" {
		places += "\n  paper   " + w.Paper
	}
	return print.Wrap(text, width, 0) + "\n" + print.Prose(places).Draw(width)
}

// TermList is several words.
type TermList []Term

// Terms returns the words, each after those that it builds on.
func Terms() TermList { return slices.Clone(glossary) }

// Names returns the words as they are written.
func (l TermList) Names() []string {
	names := make([]string, len(l))
	for i, w := range l {
		names[i] = w.Name
	}
	return names
}

// Plain implements print.Plainer.
func (l TermList) Plain() string { return strings.Join(l.Names(), "\n") }

// Draw implements print.Drawer.
func (l TermList) Draw(width int) string {
	return print.Wrap(strings.Join(l.Names(), ", ")+".", width, 0) + "\n" + print.Wrap("`help WORD` explains one.", width, 0)
}
