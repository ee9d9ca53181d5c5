package lessons

import (
	"context"
	"maps"
	"slices"
	"strings"

	"kv/client"
	"kv/node/playground"
	"kv/proto/fault"
	"kv/repl/command"
	"kv/repl/print"
)

// aspect is something about a cluster on which the steps of a lesson may rely.
type aspect struct {
	kind string
	name string       // of a node or a fault
	keys client.Range // for the kind "keys"
}

var (
	leaderAspect = aspect{kind: "leader"}
	// pauseAspect is the hold of all messages, with which the page pauses and plays slow motion.
	pauseAspect = aspect{kind: "fault", name: fault.Fault{Kind: fault.Hold}.String()}
	// messagesAspect is the messages that a lesson holds. Nothing brings them back.
	messagesAspect = aspect{kind: "messages"}
)

// situation has the values of the aspects of a cluster that commands change at once. It lacks the keys and the
// messages.
type situation map[aspect]string

// situationOf sends no message to a node.
func situationOf(ctx context.Context, env *command.Env) situation {
	p := env.Playground
	s := situation{leaderAspect: p.Leader()}
	for _, n := range p.Nodes() {
		s[aspect{kind: "node", name: n.Name}] = string(n.State)
	}
	for _, f := range p.Faults() {
		s[aspect{kind: "fault", name: f.String()}] = "on"
	}
	for _, name := range append([]string{s[leaderAspect]}, p.Names()...) {
		if n := p.Node(name); n != nil {
			s[aspect{kind: "voters"}] = strings.Join(slices.Sorted(slices.Values(n.Voters())), " ")
			break
		}
	}
	if _, err := env.Ask(ctx, "load"); err == nil {
		s[aspect{kind: "load"}] = "on"
	}
	return s
}

// runningNodes returns the names of the nodes that run, and are not paused.
func runningNodes(p *playground.Cluster) []string {
	return slices.DeleteFunc(p.Names(), func(name string) bool { return p.Node(name) == nil })
}

// changed returns the aspects that a deed has changed.
func (d *deed) changed() []aspect {
	all := maps.Clone(d.before)
	maps.Copy(all, d.after)
	return slices.DeleteFunc(slices.Collect(maps.Keys(all)), func(a aspect) bool { return d.before[a] == d.after[a] })
}

// pin is the value that an aspect has on the path.
type pin struct {
	value string
	by    *deed // the first detour that may have changed the aspect
	order int
}

// changedForGood is the value of a pin that no situation has.
const changedForGood = "changed for good"

// path knows how a cluster differs from the one that the commands of a lesson alone would have made. A detour pins each
// aspect that it changes to its old value. The cluster is on the path while all pinned aspects have these values, so a
// detour that was undone does no harm. A path is guarded by run.mu.
type path struct {
	pins map[aspect]pin
	made int // how many pins were made
	// spare are the commands that the last step has not needed. The person may still type them.
	spare []instruction
}

func newPath() *path { return &path{pins: make(map[aspect]pin)} }

func (p *path) pin(a aspect, value string, by *deed) {
	if _, pinned := p.pins[a]; !pinned {
		p.made++
		p.pins[a] = pin{value, by, p.made}
	}
}

// stray notes a command that the lesson has not asked for. held says whether the lesson holds messages.
func (p *path) stray(d *deed, held bool) {
	if held && (len(d.sent) > 0 || (d.changes() && (d.err == nil || d.writes()))) {
		p.pin(messagesAspect, changedForGood, d)
	}
	for _, w := range d.sent {
		if w.succeeded || (d.err != nil && print.HasName(d.err, "unknown")) {
			p.pin(aspect{kind: "keys", keys: w.keys}, changedForGood, d)
		}
	}
	if !d.changes() || len(d.sent) > 0 {
		return
	}
	changed := slices.DeleteFunc(d.changed(), func(a aspect) bool { return a == leaderAspect })
	for _, a := range changed {
		p.pin(a, d.before[a], d)
	}
	// An election may follow later. A pause and the delivery of its messages cause none.
	isPause := slices.Contains([]string{"hold", "release", "deliver"}, d.Name)
	if d.before[leaderAspect] != "" && !isPause && (d.err == nil || len(changed) > 0) {
		p.pin(leaderAspect, d.before[leaderAspect], d)
	}
}

// follow notes a command of the lesson. What it has changed is as the lesson wants it.
func (p *path) follow(d *deed) {
	for _, w := range d.sent {
		if w.succeeded {
			delete(p.pins, aspect{kind: "keys", keys: w.keys})
		}
	}
	if !d.changes() {
		return
	}
	if p.pins[leaderAspect].value == d.before[leaderAspect] { // the command may cause an election
		delete(p.pins, leaderAspect)
	}
	if d.Name == "hold" && len(d.Args) == 0 { // it replaces a pause of the person, which changed() does not show
		delete(p.pins, pauseAspect)
	}
	for _, a := range d.changed() {
		if a != leaderAspect {
			delete(p.pins, a)
		}
	}
}

// excuse removes the pins of a deed that has turned out to be another way to do a step.
func (p *path) excuse(d *deed) {
	maps.DeleteFunc(p.pins, func(_ aspect, pinned pin) bool { return pinned.by == d })
}

// culprit returns the first detour that keeps the cluster off the path at a step, nil if it is on the path.
func (p *path) culprit(now situation, t *turn) *deed {
	var first pin
	for a, pinned := range p.pins {
		if now != nil && now[a] != pinned.value && t.reliesOn(a) && (first.by == nil || pinned.order < first.order) {
			first = pinned
		}
	}
	return first.by
}

// reliesOn reports whether an aspect matters from this step on. A pause does not, because it is easily ended. Keys
// matter if the lesson uses them again before it overwrites them.
func (t *turn) reliesOn(a aspect) bool {
	if a == pauseAspect {
		return len(t.holds) > 0
	}
	if a.kind != "keys" {
		return true
	}
	for i, s := range t.lesson.steps[t.at:] {
		for j, in := range s.script {
			if in.role == wait || !in.action.uses(a.keys) || (i == 0 && t.ran[j]) {
				continue
			}
			overwrites := in.action.Name == "put" && len(in.action.Flags) == 0 && !in.fails()
			return i > 0 || !overwrites
		}
	}
	return false
}
