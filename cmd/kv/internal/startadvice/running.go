package startadvice

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"kv/internal/words"
)

// This file has the advice for a node that runs, but probably not as it was meant to.

// Waiting is the advice for a node that has no cluster, and was given neither -bootstrap nor -join.
func (a *Advisor) Waiting() string {
	if a.mayBeFirst() {
		return "If this is the first node of a new cluster, press Ctrl-C and run:" + a.show(a.own.bootstrapping())
	}
	return "Or press Ctrl-C, and run:" + a.show(a.own.joining(a.memberAddress()))
}

// Member returns a warning for a node that has started as a member of a cluster with some voters, or "".
func (a *Advisor) Member(voters int) string {
	if warning := a.othersPorts(); warning != "" {
		return warning
	}
	if !a.own.Bootstrap || voters != 1 || a.own.number() <= 0 || a.own.dirNumber() <= 0 {
		return ""
	}
	address := a.memberAddress()
	return fmt.Sprintf("-bootstrap has given this node a cluster of its own, but only the first node needs it. "+
		"If this node should be in the cluster at %s, %s", address, a.leave(address, a.before.isMember()))
}

// othersPorts returns a warning if the node has new ports, and the directory of another member remembers one of them.
func (a *Advisor) othersPorts() string {
	name := a.before.id.Name
	moved := a.before.isMember() && a.before.Place != a.own.Place
	movesHome := a.own.isRegular() && name == a.own.defaultName()
	created := a.own.Bootstrap && !a.before.isMember()
	if !created && (!moved || movesHome) {
		return ""
	}
	owner, found := a.neighbor(func(d directory) bool { return d.isMember() && a.sharesPort(d) })
	switch {
	case !found:
		return ""
	case created:
		return fmt.Sprintf("this node has created a new cluster in %s, with a port of %s, whose data is in %s. "+
			"If you meant to start that member, press Ctrl-C and run:", a.own.DataDir, owner.id.Name, owner.DataDir) +
			a.show(a.own.at(owner.Place))
	case owner.KVPort == a.own.KVPort && owner.RaftPort == a.own.RaftPort:
		return fmt.Sprintf("%s has the data of %s, but the ports %d and %d are those of %s. "+
			"If you meant to start %[5]s, press Ctrl-C and run:",
			a.own.DataDir, name, owner.KVPort, owner.RaftPort, owner.id.Name) +
			a.show(a.own.at(owner.Place))
	default:
		return fmt.Sprintf("%s was given a port of %s. To use its own ports, press Ctrl-C and run:",
			name, owner.id.Name) + a.show(a.own.at(a.before.Place))
	}
}

// OtherCluster is the warning for a member that has found another cluster at an address of its -join. Its own cluster
// has some voters.
func (a *Advisor) OtherCluster(address string, voters int) string {
	warning := fmt.Sprintf("this node is not in the cluster at %s. %s belongs to another cluster, "+
		"so -join has no effect, and the two clusters do not share their keys.\n"+
		"If they should stay separate, start this node without -join.\n", address, a.own.DataDir)
	if voters > 1 { // the node at the address is as likely to be the mistaken one
		return warning + "Otherwise choose the cluster that stays. Save the keys of the other one with `kv export`, " +
			"rename the data directories of its nodes, start these nodes with -join, and run `kv import`."
	}
	return warning + "If this node was started with -bootstrap by mistake, " + a.leave(address, true)
}

// leave returns the steps by which the only member of a cluster joins the cluster at an address.
func (a *Advisor) leave(address string, mayHaveKeys bool) string {
	rejoin := "press Ctrl-C, set its directory aside, and join:" + a.setAside(a.own.joining(address))
	if !mayHaveKeys {
		return rejoin
	}
	own := inspect(a.own.DataDir)
	file := words.ShellWord(unused(filepath.Base(own.DataDir), ".jsonl"))
	theirs, _ := a.access(address)
	return "first save its keys, in another terminal:" +
		command(a.Program, "export", file, accessTo(own.address(), own)) +
		"\nThen " + rejoin +
		"\nFinally import the keys. They replace keys with the same names; -dry-run shows which:" +
		command(a.Program, "import", file, theirs)
}

// setAside returns the commands that rename the node's directory, and run a line on a new one.
func (a *Advisor) setAside(l Line) string {
	dir := filepath.Clean(l.DataDir)
	move := "mv"
	if runtime.GOOS == "windows" {
		move = "move"
	}
	return command(move, words.ShellWord(dir), words.ShellWord(unused(dir, ".old"))) + a.showFor(l, directory{})
}

// unused returns a name with an ending that no file has yet.
func unused(name, ending string) string {
	for again := 0; ; again++ {
		path := name + strings.Repeat(".old", again) + ending
		if _, err := os.Lstat(path); err != nil {
			return path
		}
	}
}
