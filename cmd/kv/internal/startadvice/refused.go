package startadvice

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"kv/cmd/kv/internal/target"
	"kv/node"
	"kv/proto/kverr"
)

// This file has the advice for a command that contradicts itself, and for a join that has failed.

// BothWays is the advice for a command with -bootstrap and -join.
func (a *Advisor) BothWays() string {
	if a.mayBeFirst() {
		return "For the first node of a cluster, run:" + a.show(a.own.bootstrapping())
	}
	return "To join, run:" + a.show(a.own.joining(a.own.Join))
}

// mayBeFirst reports whether nothing speaks against -bootstrap: this node does not have the settings of a further one,
// and no other directory has a cluster.
func (a *Advisor) mayBeFirst() bool {
	_, hasCluster := a.neighbor(directory.isMember)
	return a.own.number() <= 0 && (!hasCluster || a.before.isMember())
}

// NotOpened is the advice for a node that has refused to start, unless it is Blocked.
func (a *Advisor) NotOpened() string {
	switch meant := a.own.corrected(); {
	case a.own.KVPort == a.own.RaftPort && meant != a.own.Place:
		return "Run:" + a.show(a.own.at(meant))
	case a.own.HasToken && a.own.Join != "" && a.before.isMember() && !a.before.id.Secured:
		return "If that cluster was created with -bootstrap by mistake, set its directory aside, " +
			"which keeps its keys, and join:" + a.setAside(a.own)
	default:
		return a.LeavesLoopback()
	}
}

// JoinsItself reports whether each address of -join is one of this node's own ports.
func (a *Advisor) JoinsItself() bool {
	isOther := func(address string) bool {
		host, port, _ := net.SplitHostPort(address)
		onLoopback := a.host == node.DefaultHost || net.ParseIP(a.host).IsUnspecified()
		ownHost := host == a.host || (onLoopback && (host == "localhost" || host == node.DefaultHost))
		return !ownHost || (port != strconv.Itoa(a.own.KVPort) && port != strconv.Itoa(a.own.RaftPort))
	}
	addresses := target.Addresses(a.own.Join)
	return len(addresses) > 0 && !slices.ContainsFunc(addresses, isOther)
}

// OwnAddress is the advice for a node that JoinsItself.
func (a *Advisor) OwnAddress() string {
	further := a.own.at(a.own.corrected()).joining(a.memberAddress())
	switch number := a.own.number(); {
	case a.own.HasToken && a.mayBeFirst() && !a.ListensOnLoopback():
		return "Give -join the address of the machine that has made the token."
	case number == unnumbered:
		return ""
	case number > 0:
		return "Run:" + a.show(further)
	case !a.mayBeFirst():
		return a.otherMember()
	}
	place, _ := a.freePlace(directory{}) // this node has its ports and its directory
	return "If this is the first node of a new cluster, run:" + a.show(a.own.bootstrapping()) +
		"\nIf it is a further node, run:" + a.show(further.at(place))
}

// NotJoined is the advice for a node whose join has failed.
func (a *Advisor) NotJoined(err error) string {
	isRemote := func(address string) bool { return !target.IsLoopback(address) }
	local := !slices.ContainsFunc(target.Addresses(a.own.Join), isRemote)
	absent := errors.Is(err, kverr.ErrNodeUnreachable) || errors.Is(err, kverr.ErrWaiting)
	switch {
	case errors.Is(err, kverr.ErrClusterMismatch) && a.before.isMember():
		return "This node's own cluster has never had a key, so there is nothing to export. " +
			"Set its directory aside, and join:" +
			a.setAside(a.own)
	case errors.Is(err, kverr.ErrNameTaken):
		return a.nameTaken()
	case !local || (!absent && !errors.Is(err, kverr.ErrNotKV)):
		return ""
	}
	if advice := a.otherMember(); advice != "" || !absent {
		return advice
	}
	if errors.Is(err, kverr.ErrNodeUnreachable) && kverr.AdviceOf(err) != "" { // it is about several machines
		return ""
	}
	again := "that the first node runs at that address, and run again:" + a.show(a.own)
	if _, hasCluster := a.neighbor(directory.isMember); hasCluster || a.own.number() == unnumbered {
		return "Check " + again
	}
	// The first node's place can be taken only once, so this advice cannot lead to two clusters.
	first := a.own.at(numbered(0, a.own.DataDir)).bootstrapping()
	return "If this is the first node of a new cluster, run:" + a.show(first) + "\nOtherwise check " + again
}

// otherMember returns advice if a member runs on this machine, and -join names another address.
func (a *Advisor) otherMember() string {
	d, found := a.neighbor(directory.isRunningMember)
	if !found || d.address() == a.own.Join {
		return ""
	}
	return fmt.Sprintf("%s runs at %s. To join its cluster, run:", d.id.Name, d.address()) +
		a.show(a.own.joining(d.address()))
}

// nameTaken is the advice for a new node that has the name of a member.
func (a *Advisor) nameTaken() string {
	if a.joinsOtherMachine() { // the directories of this machine say nothing about that member
		if a.own.Name == "" && a.own.flag("-advertise") == "" && !a.hasOwnHost() {
			return "Give this node the address of its machine with -host. Its default name then has that address, too."
		}
		return "-node-id NAME gives this node another name."
	}
	name := cmp.Or(a.own.Name, fmt.Sprint("node-", a.own.RaftPort))
	if meant := a.own.corrected(); meant != a.own.Place && a.own.Name == "" {
		return "One of the ports and the directory does not fit the others. Run:" + a.show(a.own.at(meant))
	}
	owner, found := a.neighbor(func(d directory) bool { return d.isMember() && d.id.Name == name })
	switch {
	case !found: // the member may have lost its data, and must then be removed first
		return ""
	case !owner.runs:
		return fmt.Sprintf("The data of %s is in %s. To start that member, run:", name, owner.DataDir) +
			a.show(a.own.at(owner.Place))
	}
	renamed := a.own
	renamed.Name = fmt.Sprint("node-", a.own.KVPort)
	return "To join under another name, run:" + a.show(renamed)
}
