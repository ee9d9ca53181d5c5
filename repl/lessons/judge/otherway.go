package judge

import (
	"slices"

	"kv/repl/lessons/lessonfile"
)

// This file decides whether a step can do without some of its commands. Goals alone cannot tell: they also hold after
// `put stock 9` in place of `put stock 9 -if-rev 5`, and before a `get` that the step asks for.

// lacksCommands reports whether the step has to wait for one of its commands, even if its goals hold.
func (v Visit) lacksCommands() bool {
	open := v.open()
	onlyLooks := func(in lessonfile.Instruction) bool { return !in.Action.Changes() }
	succeeded := without(v.detours, func(c *Command) bool { return c.Err != nil && len(c.Sent) == 0 })
	switch {
	case v.challenge != nil, len(open) == 0:
		return false
	case len(v.goals) == 0, v.firstOpen(onlyLooks) >= 0:
		return true
	case v.running != nil && v.firstOpen(v.running.IsAbout) < 0: // it may turn out to be a slip
		return true
	case len(succeeded) > 0:
		return slices.ContainsFunc(succeeded, v.isSlip)
	}
	// If the person has typed no part of the step, another program may have done it.
	return len(v.ran) > 0 || len(v.handled) > 0 || v.delivered > 0
}

// isSlip reports whether a detour cannot be another way to do the step. That is so if it starts or stops a node that
// the step does not name, or if it is a command of the step for another node, or without one of its flags.
func (v Visit) isSlip(c *Command) bool {
	acts := v.Step.With(lessonfile.Act)
	namesakes := without(acts, func(in lessonfile.Instruction) bool { return in.Action.Name != c.Name })
	if len(namesakes) > 0 {
		acts = namesakes
	}
	var named []string
	for _, in := range acts {
		named = append(named, c.nodesAmong(in.Action.Args)...)
	}
	isOther := func(node string) bool { return len(named) > 0 && !slices.Contains(named, node) }
	if slices.ContainsFunc(c.changed(), func(p Property) bool { return p.Kind == nodeKind && isOther(p.Name) }) {
		return true
	}
	resembles := func(in lessonfile.Instruction) bool {
		isForAll := len(c.nodesAmong(in.Action.Args)) == 0
		return c.HasFlagsOf(in.Action) && (isForAll || !slices.ContainsFunc(c.nodesAmong(c.Args), isOther))
	}
	return len(namesakes) > 0 && !slices.ContainsFunc(namesakes, resembles)
}

// nodesAmong returns those of some words that are the names of nodes after the command.
func (c *Command) nodesAmong(words []string) []string {
	return without(words, func(word string) bool {
		_, exists := c.After[Node(word)]
		return !exists
	})
}

// excuseDetours is for a step whose goals hold. If some of its commands have not run, the person has found another way:
// their last detour, and those with the names of the missing commands. A command that is still running is not
// missing, since a look can see its effect before it ends.
func (d *decision) excuseDetours(v *Visit) {
	d.path.spare = nil
	for _, i := range v.open() {
		if v.running == nil || !v.running.IsAbout(v.Step.Script[i]) {
			d.path.spare = append(d.path.spare, v.Step.Script[i])
		}
	}
	for i, c := range v.detours {
		replaces := func(in lessonfile.Instruction) bool { return in.Action.Name == c.Name || i == len(v.detours)-1 }
		if slices.ContainsFunc(d.path.spare, replaces) && !v.isSlip(c) {
			d.path.excuse(c)
		}
	}
}
