package startadvice

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"kv/internal/words"
)

// This file has what a person needs after a start without a mistake. The node must be open.

// WasMember reports whether the node belonged to a cluster before this start.
func (a *Advisor) WasMember() bool { return a.before.isMember() }

// running returns the node's directory with the host and the ports of this run.
func (a *Advisor) running() directory {
	d := inspect(a.own.DataDir)
	if a.WasMember() { // a member that moves saves its new addresses later
		d.Place, d.id.Host = a.own.Place, a.host
	}
	return d
}

// Address returns the client address at which this machine reaches the node.
func (a *Advisor) Address() string { return a.running().address() }

// HasExternalCA reports whether each new node needs a certificate from a CA outside of the cluster.
func (a *Advisor) HasExternalCA() bool { return a.running().id.TLS.CA != "" }

// ownFlags are the flags that the next node must not copy from this one.
var ownFlags = []string{
	"-host", "-advertise", "-advertise-raft", "-extra-hosts", "-metrics-addr", "-pprof-addr", "-secure", "-cluster",
	"-tls-ca", "-tls-cert", "-tls-key",
}

// SharedFlags returns the flags of this node that the next node should have, too, such as -heartbeat-timeout=2s. They
// are quoted for a shell.
func (a *Advisor) SharedFlags() (shared []string) {
	for _, flag := range a.own.Flags {
		name, _, _ := strings.Cut(flag, "=")
		if !slices.Contains(ownFlags, name) {
			shared = append(shared, words.ShellWord(flag))
		}
	}
	return shared
}

// NextNode returns the parts of a command that adds a node on this machine. exposed says that other machines can be
// members, so that the new node must not stay on loopback. token has the parts of a command that prints a token, and is
// nil for an open cluster. The result is nil if no command is known to work.
func (a *Advisor) NextNode(exposed bool, token []string) []string {
	own := a.running()
	mayBeMapped := exposed && cmp.Or(own.id.Advertise, own.id.AdvertiseRaft) != ""
	place, found := a.nextPlace(own.Place)
	if !found || mayBeMapped || a.HasExternalCA() {
		return nil
	}
	join := a.Program + " node -join " + words.ShellWord(own.address())
	kvPort, raftPort, dir := fmt.Sprint(place.KVPort), fmt.Sprint(place.RaftPort), WholePath(place.DataDir)
	parts := []string{"KV_PORT=" + kvPort, "RAFT_PORT=" + raftPort, "DATA_DIR=" + dir, join}
	if a.own.AsFlags {
		parts = []string{join, "-kv-port " + kvPort, "-raft-port " + raftPort, "-data-dir " + dir}
	}
	if exposed {
		parts = append(parts, "-host "+words.ShellWord(own.id.Host))
	}
	parts = append(parts, a.SharedFlags()...)
	if token != nil {
		// Other users can read the arguments of a process, but not its variables.
		variable := slices.Concat([]string{`KV_TOKEN="$(` + token[0]}, token[1:])
		variable[len(variable)-1] += `)"`
		parts = append(variable, parts...)
	}
	return parts
}

// placesTried bounds the search for the place of the next node.
const placesTried = 50

// nextPlace returns the first ports after own that are free, and the first directory after own that does not exist.
func (a *Advisor) nextPlace(own Place) (_ Place, found bool) {
	like := own.DataDir
	if strings.Trim(filepath.Base(like), "./") == "" { // "." has no name that could get a number
		like, _ = filepath.Abs(like)
	}
	number := max(own.dirNumber(), 0) + 1
	for step := 1; step <= placesTried; step++ {
		next := Place{own.KVPort + step, own.RaftPort + step, numbered(number, like).DataDir}
		_, err := os.Lstat(next.DataDir)
		exists := err == nil
		if !exists && a.isUnclaimed(next.KVPort) && a.isUnclaimed(next.RaftPort) {
			return next, true
		}
		if exists || own.isRegular() { // the numbers of regular places stay in step
			number++
		}
	}
	return Place{}, false
}

// isUnclaimed reports whether a port is free, and does not belong to a member on this host that is stopped.
func (a *Advisor) isUnclaimed(port int) bool {
	_, claimed := a.neighbor(func(d directory) bool { return d.isMember() && a.hasPort(d, port) })
	return port <= math.MaxUint16 && !claimed && a.portIsFree(port)
}
