package startadvice

import (
	"cmp"
	"fmt"
	"slices"

	"kv/node"
)

// Blocked is the advice for a node whose directory or port is in use. It corrects all settings at once.
func (a *Advisor) Blocked() string {
	holder := inspect(a.own.DataDir)
	if !holder.runs {
		holder, _ = a.neighbor(func(d directory) bool { return d.runs && a.sharesPort(d) })
	}
	if advice := cmp.Or(a.asTyped().moveHolder(holder), a.asTyped().startStopped(holder)); advice != "" {
		return advice
	}
	place, found := a.freePlace(holder)
	if !found {
		return ""
	}
	line, otherDir := a.own.at(place), !sameDir(place.DataDir, a.own.DataDir)
	switch {
	case place.number() > 2 && a.firstIsMissing(): // a fourth node would only wait, too
		return "The other nodes wait for the first node, which does not run. To start it, run:" +
			a.show(a.own.at(numbered(0, a.own.DataDir)).bootstrapping())
	case otherDir && holder.runs && line.Join == "": // -bootstrap would create a second cluster
		return fmt.Sprintf("%s already runs. To add a node to its cluster, run:", holder.id.Name) +
			a.show(line.joining(holder.address()))
	case line.Bootstrap && place.KVPort != a.own.KVPort:
		return fmt.Sprintf("Run this, and give the other nodes -join %s:", localhost(place.KVPort)) + a.show(line)
	default:
		return "Run:" + a.show(line)
	}
}

// firstIsMissing reports whether this node joins the first node, which does not run and has never created a cluster.
func (a *Advisor) firstIsMissing() bool {
	_, hasCluster := a.neighbor(directory.isMember)
	joinsFirst := a.own.Join == localhost(node.DefaultKVPort)
	return joinsFirst && !hasCluster && !a.before.isMember() && a.portIsFree(node.DefaultKVPort)
}

// asTyped returns the Advisor for a command that has the default ports where it gives none. The ports that the
// directory remembers may be those of the slip.
func (a *Advisor) asTyped() *Advisor {
	typed := *a
	typed.own.KVPort = cmp.Or(a.typed.KVPort, node.DefaultKVPort)
	typed.own.RaftPort = cmp.Or(a.typed.RaftPort, node.DefaultRaftPort)
	return &typed
}

// moveHolder returns advice if this command looks right, and the slip was in that of the node that is in its way.
func (a *Advisor) moveHolder(holder directory) string {
	if !holder.runs || !a.own.isRegular() {
		return ""
	}
	const thenHere = "\nThen run here:"
	if a.portIsFree(holder.KVPort) && a.portIsFree(holder.RaftPort) { // it does not remember the ports of this run
		return fmt.Sprintf("The node that runs from %s was given the ports of another node. "+
			"Correct it as its output says.", holder.DataDir) + thenHere + a.show(a.own)
	}
	line, found := a.lineOf(holder)
	if !found {
		return ""
	}
	return fmt.Sprintf("The node that runs from %s, with the ports %d and %d, probably has a wrong setting. "+
		"In its terminal, press Ctrl-C and run:", holder.DataDir, holder.KVPort, holder.RaftPort) +
		a.show(line) + thenHere + a.show(a.own)
}

// lineOf returns the right command for a node that is in the way of this one. It finds none for a member that had its
// settings when it joined: its name follows from them, so it should keep them.
func (a *Advisor) lineOf(holder directory) (_ Line, found bool) {
	candidates := holder.numbers()
	switch {
	case holder.isMember() && holder.id.Name != holder.defaultName():
		return Line{}, false
	case !holder.isMember() && a.own.Bootstrap:
		candidates = append(candidates, upFrom(1)...)
	}
	for _, number := range candidates {
		if number == unnumbered || number == a.own.number() || (number == 0 && !holder.isMember()) {
			continue
		}
		p := numbered(number, a.own.DataDir)
		line := a.own.at(p)
		switch {
		case inspect(p.DataDir).runs && !sameDir(p.DataDir, holder.DataDir):
		case number == 0:
			return line.bootstrapping(), true
		case line.Join == "":
			return line.joining(localhost(a.own.KVPort)), true
		default:
			return line, true
		}
	}
	return Line{}, false
}

// startStopped returns advice if the member in this node's directory runs already, and another member of its cluster
// does not. That member was probably meant, and a new node would not take its place.
func (a *Advisor) startStopped(holder directory) string {
	if !holder.isMember() || !sameDir(holder.DataDir, a.own.DataDir) {
		return ""
	}
	isStopped := func(d directory) bool { return d.isMember() && d.id.ClusterID == holder.id.ClusterID && !d.runs }
	stopped, found := a.neighbor(func(d directory) bool { return isStopped(d) && a.sharesPort(d) })
	if !found {
		stopped, found = a.neighbor(isStopped)
	}
	for _, p := range []Place{stopped.Place, numbered(stopped.dirNumber(), stopped.DataDir)} {
		if found && a.portIsFree(p.KVPort) && a.portIsFree(p.RaftPort) {
			line := a.own.at(p)
			if p.number() != 0 {
				line = line.joining(cmp.Or(line.Join, holder.address()))
			}
			return fmt.Sprintf("%s already runs, and %s does not. To start it, run:", holder.id.Name, stopped.id.Name) +
				a.show(line)
		}
	}
	return ""
}

// freePlace returns this node's place with other values for the settings that are in use. holder is in the way, if it
// runs.
func (a *Advisor) freePlace(holder directory) (_ Place, found bool) {
	kvFree, raftFree := a.portIsFree(a.own.KVPort), a.portIsFree(a.own.RaftPort)
	dirFree := !inspect(a.own.DataDir).runs
	candidates := a.own.numbers()
	if holder.runs {
		candidates = append(candidates, holder.numbers()...)
	}
	if (!kvFree && !raftFree) || !a.own.isRegular() {
		candidates = append(candidates, upFrom(1)...)
	}
	// A single port may be that of another program. The second and the third node will need their own ports.
	for _, number := range slices.Concat(candidates, upFrom(3)) {
		if number == unnumbered {
			continue
		}
		p := a.own.Place
		if !kvFree {
			p.KVPort = renumber(p.KVPort, node.DefaultKVPort, number)
		}
		if !raftFree {
			p.RaftPort = renumber(p.RaftPort, node.DefaultRaftPort, number)
		}
		if !dirFree {
			p.DataDir = numbered(number, p.DataDir).DataDir
		}
		if p.KVPort != p.RaftPort && a.portIsFree(p.KVPort) && a.portIsFree(p.RaftPort) && !inspect(p.DataDir).runs {
			return p, true
		}
	}
	return Place{}, false
}

// renumber returns the port with a number, counted from first. A port outside of that range counts from itself.
func renumber(port, first, number int) int {
	if portNumber(port, first) == unnumbered {
		return port + number
	}
	return first + number
}

// upFrom returns the numbers from first on.
func upFrom(first int) (all []int) {
	for number := first; number < numbers; number++ {
		all = append(all, number)
	}
	return all
}
