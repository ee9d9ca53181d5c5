package judge

import (
	"maps"
	"slices"

	"kv/client"
	"kv/proto/fault"
	"kv/repl/command"
	"kv/repl/lessons/lessonfile"
	"kv/repl/print"
)

// Property is something about a cluster on which the steps of a lesson may rely.
type Property struct {
	Kind string
	Name string       // of a node or a fault
	keys client.Range // for the kind "keys"
}

var (
	// Leader is the property whose value is the name of the leader.
	Leader = Property{Kind: "leader"}
	// pause is the hold of all messages, with which the page pauses and plays slow motion.
	pause = Fault(fault.Fault{Kind: fault.Hold})
	// messages is the messages that a lesson holds. Nothing brings them back.
	messages = Property{Kind: "messages"}
)

const nodeKind = "node"

// Node returns the property whose value is the state of a node.
func Node(name string) Property { return Property{Kind: nodeKind, Name: name} }

// Fault returns the property that has a value while a fault is in effect.
func Fault(f fault.Fault) Property { return Property{Kind: "fault", Name: f.String()} }

// Situation has the values of the properties that commands change at once. It lacks the keys and the messages.
type Situation map[Property]string

// changed returns the properties that a command has changed, except the leader.
func (c *Command) changed() []Property {
	all := slices.AppendSeq(slices.Collect(maps.Keys(c.Before)), maps.Keys(c.After))
	return slices.DeleteFunc(all, func(p Property) bool { return p == Leader || c.Before[p] == c.After[p] })
}

// path knows how a cluster differs from the one that the commands of a lesson alone would have made. For each property
// that a detour changes, it remembers the old value. The cluster is on the path while all of these properties have
// their old values, so a detour that was undone does no harm.
type path struct {
	changes []change // the oldest first, and at most one for each property
	// spare are the commands that the last step has not needed. The person may still type them.
	spare []lessonfile.Instruction
	// told is the Visit.OffPath of which the person knows, until the cluster is back on the path.
	told string
}

// change is the value that a property has on the path, and the first detour that may have changed it.
type change struct {
	property Property
	old      string
	by       *Command
}

// gone is the old value of a property that cannot be restored. No situation has it.
const gone = "gone for good"

// find returns the index of the change of a property, or -1.
func (p *path) find(property Property) int {
	return slices.IndexFunc(p.changes, func(c change) bool { return c.property == property })
}

func (p *path) remember(property Property, old string, by *Command) {
	if p.find(property) < 0 {
		p.changes = with(p.changes, change{property, old, by})
	}
}

func (p *path) forget(properties ...Property) {
	p.changes = without(p.changes, func(c change) bool { return slices.Contains(properties, c.property) })
}

// stray notes a command that the lesson has not asked for. held says whether the lesson holds messages.
func (p *path) stray(c *Command, held bool) {
	mayHaveActed := c.Changes() && (c.Err == nil || c.Writes())
	if held && (len(c.Sent) > 0 || mayHaveActed) {
		p.remember(messages, gone, c)
	}
	for _, w := range c.Sent {
		if w.Succeeded || (c.Err != nil && print.HasName(c.Err, "unknown")) {
			p.remember(Property{Kind: "keys", keys: w.Keys}, gone, c)
		}
	}
	if !c.Changes() || len(c.Sent) > 0 {
		return
	}
	changed := c.changed()
	if meanings[c.Name].stopsLater && c.Err == nil {
		changed = append(changed, Node(command.First(c.Args)))
	}
	for _, property := range changed {
		p.remember(property, c.Before[property], c)
	}
	if c.Before[Leader] != "" && !meanings[c.Name].keepsLeader && (c.Err == nil || len(changed) > 0) {
		p.remember(Leader, c.Before[Leader], c) // an election may follow later
	}
}

// follow notes a command of the lesson. What it has changed is as the lesson wants it.
func (p *path) follow(c *Command) {
	for _, w := range c.Sent {
		if w.Succeeded {
			p.forget(Property{Kind: "keys", keys: w.Keys})
		}
	}
	if !c.Changes() {
		return
	}
	if i := p.find(Leader); i >= 0 && p.changes[i].old == c.Before[Leader] { // the command may cause an election
		p.forget(Leader)
	}
	if meanings[c.Name].holds && len(c.Args) == 0 { // it replaces a pause of the person, which changed() does not show
		p.forget(pause)
	}
	p.forget(c.changed()...)
}

// excuse forgets the changes of a command that has turned out to be another way to do a step.
func (p *path) excuse(by *Command) {
	p.changes = without(p.changes, func(c change) bool { return c.by == by })
}

// survey finds the first detour that keeps the cluster off the path at the current step.
func (d *decision) survey() {
	v := d.current()
	if v.lost {
		return
	}
	if v.Remark == v.WayBack() {
		v.Remark = "" // the page shows the way back anyway, as long as it is true
	}
	v.OffPath = ""
	for _, c := range d.path.changes {
		if d.Situation[c.property] != c.old && d.reliesOn(v, c.property) {
			v.OffPath = lessonfile.Code(c.by.Text)
			return
		}
	}
	d.path.told = ""
}

// reliesOn reports whether a property matters from a visit on. A pause does not, because it is easily ended. Keys
// matter if the lesson uses them again before it overwrites them.
func (d *decision) reliesOn(v *Visit, p Property) bool {
	if p == pause {
		return v.Holds()
	}
	if p.Kind != "keys" {
		return true
	}
	for i, s := range d.Lesson.Steps[v.At:] {
		for j, in := range s.Script {
			if in.Role == lessonfile.Wait || !in.Action.Uses(p.keys) || (i == 0 && slices.Contains(v.ran, j)) {
				continue
			}
			overwrites := meanings[in.Action.Name].overwrites && len(in.Action.Flags) == 0 && !in.Fails()
			return i > 0 || !overwrites
		}
	}
	return false
}
