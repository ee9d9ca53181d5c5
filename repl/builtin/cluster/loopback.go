package cluster

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"kv/repl/print"
)

// judgeLoopback returns a warning for each member that advertises a loopback address to members beyond loopback. It
// leaves out a member that all of those have reached there: they are on its machine, or have tunnels.
func (v view) judgeLoopback() (found []finding) {
	for i, m := range v.Members {
		isCutOff := v.Own[i].Err == nil && !v.FromLeader && v.isOutsideSilent()
		if !onLoopback(m.RaftAddress) || (v.isReachedFromOutside(m.Name) && !isCutOff) {
			continue
		}
		detail := fmt.Sprintf("it advertises the Raft address %s, which is on loopback, "+
			"so members on other machines cannot reach it without a tunnel", m.RaftAddress)
		advice := fmt.Sprintf("Start %s with -host 0.0.0.0 -advertise HOST, where HOST is the address of its machine.",
			m.Name)
		if !onLoopback(m.KVAddress) {
			advice = fmt.Sprintf("Start %s with -advertise-raft and the address of its machine.", m.Name)
		}
		found = append(found, finding{warning, m.Name, print.Visible(detail), advice})
	}
	return found
}

// isReachedFromOutside reports whether each member beyond loopback that answers has reached the Raft port of a member.
func (v view) isReachedFromOutside(name string) bool {
	for i, other := range v.Members {
		isOutside := v.Own[i].Err == nil && other.RaftAddress != "" && !onLoopback(other.RaftAddress)
		hasReached := func(l Link) bool { return l.From == other.Name && !l.Failed() }
		if isOutside && !slices.ContainsFunc(v.links.Between(other.Name, name), hasReached) {
			return false
		}
	}
	return true
}

// isOutsideSilent reports whether there are members beyond loopback, and none of them answers. That is the view from a
// member that has restarted on loopback: no leader reaches it, so it does not learn the client addresses of the others.
func (v view) isOutsideSilent() (isSilent bool) {
	for i, m := range v.Members {
		if !strings.Contains(m.RaftAddress, ":") || onLoopback(m.RaftAddress) { // an unknown address has no port
			continue
		}
		if v.Own[i].Err == nil {
			return false
		}
		isSilent = true
	}
	return isSilent
}

// onLoopback reports whether HOST:PORT leads each machine that dials it to that machine itself.
func onLoopback(address string) bool {
	parsed, _ := netip.ParseAddrPort(address) // a name has no IP address
	return strings.HasPrefix(address, "localhost:") || parsed.Addr().IsLoopback() || parsed.Addr().IsUnspecified()
}
