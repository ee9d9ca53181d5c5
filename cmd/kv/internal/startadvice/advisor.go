// Package startadvice says what to type after a mistake in the command that starts a node, and how to start the next
// node.
//
// It is for people who run several nodes on one machine, as the README does: node N has the ports 8079+N and 9089+N,
// and the directory data/nodeN. An Advisor compares the typed command with that pattern, and with what the data
// directories next to the node's own remember. It only reads, and no advice deletes a directory.
// machines.go has the advice for a node that other machines cannot reach.
//
// Each piece of advice is plain sentences, and commands on lines of their own that begin with two spaces.
package startadvice

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"kv/internal/dial"
	"kv/node"
	"kv/node/storage"
)

// Advisor gives advice about one start of a node.
type Advisor struct {
	// Program is the word that starts kv in the commands of the advice.
	Program string

	typed  Line      // as it was given; its place is zero where it has defaults
	own    Line      // typed, with the defaults filled in
	before directory // the node's own, before this start
	host   string    // where the node listens
	tcp    *dial.TCP
}

// New returns the Advisor for a command. It must be called before the node opens its directory. network may be nil.
func New(typed Line, host string, network dial.Network) *Advisor {
	a := &Advisor{Program: "kv", typed: typed, own: typed, tcp: &dial.TCP{Network: network}}
	a.own.DataDir = cmp.Or(typed.DataDir, node.DefaultDataDir)
	a.before = inspect(a.own.DataDir)
	defaults := a.before.Place
	if typed.Bootstrap && !a.before.isMember() {
		defaults = numbered(0, a.own.DataDir)
	}
	a.own.KVPort, a.own.RaftPort = cmp.Or(typed.KVPort, defaults.KVPort), cmp.Or(typed.RaftPort, defaults.RaftPort)
	a.host = cmp.Or(host, a.before.id.Host, node.DefaultHost)
	return a
}

// directory is a data directory, with the ports that it remembers.
type directory struct {
	Place
	id   storage.Identity // zero if no node has used the directory, or it cannot be read
	runs bool
}

func inspect(path string) directory {
	id, runs, _ := storage.Inspect(path) // the node reports what is wrong with its own directory
	ports := Place{cmp.Or(id.KVPort, node.DefaultKVPort), cmp.Or(id.RaftPort, node.DefaultRaftPort), path}
	return directory{ports, id, runs}
}

func (d directory) isMember() bool { return d.id.ClusterID != "" && !d.id.Removed }

func (d directory) isRunningMember() bool { return d.runs && d.isMember() }

// address returns the client address of the node in a directory.
func (d directory) address() string {
	if ip := net.ParseIP(d.id.Host); d.id.Host == "" || d.id.Host == node.DefaultHost || ip.IsUnspecified() {
		return localhost(d.KVPort)
	}
	return net.JoinHostPort(d.id.Host, strconv.Itoa(d.KVPort))
}

func localhost(port int) string { return fmt.Sprint("localhost:", port) }

// neighbor returns the first of the other numbered directories that a node has used, and that matches.
func (a *Advisor) neighbor(matches func(directory) bool) (_ directory, found bool) {
	for _, like := range []string{a.own.DataDir, node.DefaultDataDir} {
		parent, _ := filepath.Split(trimSeparators(like))
		entries, _ := os.ReadDir(cmp.Or(parent, ".")) // what cannot be read gives no advice
		for _, entry := range entries {
			path := parent + entry.Name()
			if !numberedDir.MatchString(path) || sameDir(path, a.own.DataDir) {
				continue
			}
			if d := inspect(path); d.id.Name != "" && matches(d) {
				return d, true
			}
		}
	}
	return directory{}, false
}

// hasPort reports whether the node in a directory has a port, on the host of this node.
func (a *Advisor) hasPort(d directory, port int) bool {
	return cmp.Or(d.id.Host, node.DefaultHost) == a.host && (d.KVPort == port || d.RaftPort == port)
}

// sharesPort reports whether the node in a directory has a port of this node.
func (a *Advisor) sharesPort(d directory) bool {
	return a.hasPort(d, a.own.KVPort) || a.hasPort(d, a.own.RaftPort)
}

// memberAddress returns the address that this node should join: that of a member that runs, or else of the first node.
func (a *Advisor) memberAddress() string {
	if d, found := a.neighbor(directory.isRunningMember); found {
		return d.address()
	}
	return localhost(node.DefaultKVPort)
}

func (a *Advisor) portIsFree(port int) bool {
	l, err := a.tcp.Listen(net.JoinHostPort(a.host, strconv.Itoa(port)))
	if err == nil {
		_ = l.Close() // it has accepted nothing
	}
	return err == nil
}

func sameDir(a, b string) bool {
	absoluteA, errA := filepath.Abs(a)
	absoluteB, errB := filepath.Abs(b)
	return errA == nil && errB == nil && absoluteA == absoluteB
}
