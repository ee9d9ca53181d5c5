package command

import (
	"slices"

	"kv/internal/words"
)

var nodeName = words.Regexp(`^n[1-9]$`)

// IsNodeName reports whether a node of a playground can have a name.
func IsNodeName(name string) bool { return nodeName.MatchString(name) }

var courseName = words.Regexp(`^(?:N|(?i:[sp]|server|node|peer))([1-9])$`)

// NodeOf returns the node of a playground for a name that courses use, such as n1 for S1. It returns any other word as
// it is.
func NodeOf(word string) string { return courseName.ReplaceAllString(word, "n$1") }

// withoutCourseName is NodeOf in a playground, unless a node of another process has joined it under that name.
func (c Roster) withoutCourseName(word string) string {
	name := NodeOf(word)
	if c.Playground == nil || name == word {
		return word
	}
	for _, n := range c.Playground.Nodes() {
		running := c.Playground.Node(n.Name)
		if running != nil && slices.Contains(running.Voters(), word) {
			return word
		}
	}
	return name
}
