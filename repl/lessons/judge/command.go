package judge

import (
	"slices"
	"strconv"
	"strings"

	"kv/client"
	"kv/repl/lessons/lessonfile"
)

// meanings has the commands that a lesson treats in a special way.
var meanings = map[string]struct {
	holds, releases bool // it begins or ends a hold of messages
	keepsLeader     bool // it changes the cluster, but causes no election
	delivers        bool // the page offers it on a held message or on a timer
	overwrites      bool // without flags, its result does not depend on the old value of its key
	stopsLater      bool // its node stops only after the command has ended
	unremarkable    bool // no reminder of the step follows it
}{
	"hold":    {holds: true, keepsLeader: true},
	"arrange": {holds: true},
	"release": {releases: true, keepsLeader: true},
	"heal":    {releases: true},
	"deliver": {delivers: true, keepsLeader: true},
	"elect":   {delivers: true},
	"put":     {overwrites: true},
	"remove":  {stopsLater: true},
	"clear":   {unremarkable: true},
	"exit":    {unremarkable: true},
}

// Command is a command that was run during a lesson, and what it has done.
type Command struct {
	lessonfile.Action
	Text string // as it was written
	Err  error
	Sent []Write
	// Before and After are the situations around a command that changes the cluster. Next sets After.
	Before, After Situation
	// Resolved has those commands of the lesson that use variables, by their texts, with the values that the session of
	// this command has.
	Resolved map[string]lessonfile.Action
}

// Write is a put or a deletion that a command has sent.
type Write struct {
	Keys      client.Range
	Succeeded bool
}

// IsAbout reports whether a command is that of an instruction, however it has ended.
func (c *Command) IsAbout(in lessonfile.Instruction) bool {
	if strings.Contains(in.Command, "$") {
		return c.Fulfils(c.Resolved[in.Command])
	}
	return c.Fulfils(in.Action)
}

// does reports whether a command is that of an instruction, and has succeeded or failed as it should.
func (c *Command) does(in lessonfile.Instruction) bool { return in.Allows(c.Err) && c.IsAbout(in) }

// doesPartOf reports whether a command has done an instruction for several nodes, such as `kill n1 n2`, for some.
func (c *Command) doesPartOf(in lessonfile.Instruction) bool {
	isOther := func(node string) bool { return !slices.Contains(in.Action.Args, node) }
	return c.Err == nil && c.Name == in.Action.Name && c.Name != "" && c.Command.Args == "NODE…" && !in.Expects &&
		!slices.ContainsFunc(c.Args, isOther)
}

// deliversPartOf reports whether a command has delivered some of the messages of an instruction. For `deliver -n 4`
// that is any delivery, and for `deliver n1 n2` it is `deliver n1 n2 -n 1`.
func (c *Command) deliversPartOf(in lessonfile.Instruction) bool {
	isOnLink := c.Flags["n"] != "" && slices.Equal(c.Args, in.Action.Args)
	return c.Err == nil && c.Name == "deliver" && in.Action.Name == c.Name && (countOf(in.Action) > 0 || isOnLink)
}

// countOf returns the N of `deliver -n N`, and 0 without that flag.
func countOf(a lessonfile.Action) int {
	n, _ := strconv.Atoi(a.Flags["n"])
	return n
}

// holdsAfter returns the arguments of the commands whose holds are in effect after a command of the lesson.
func holdsAfter(holds []string, a lessonfile.Action) []string {
	links := strings.Join(slices.Sorted(slices.Values(a.Args)), " ")
	switch {
	case meanings[a.Name].holds:
		return with(holds, links)
	case meanings[a.Name].releases:
		return without(holds, func(held string) bool { return links == "" || held == links })
	}
	return holds
}
