package startadvice

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"kv/cmd/kv/internal/target"
)

// This file has the advice for clusters on several machines. A machine may have many addresses, and only a person
// knows which of them the other machines reach. So the commands have the word HOST in its place.

const (
	allowAnyone = "-insecure-allow-anyone"
	withHost    = "with the address of this machine in place of HOST"

	// lookupWait bounds the time by which a slow name server delays a node for the sake of advice.
	lookupWait = 2 * time.Second
)

// Hidden returns a warning for a node that seems to be meant for several machines, but that no other machine can
// reach. Otherwise it returns "". The node advertises a client address.
func (a *Advisor) Hidden(advertised string) string {
	if a.isNameOnLoopback() {
		return a.nameOnLoopback(advertised)
	}
	chosen := a.own.flag("-advertise")
	isChosen := chosen != "" && !strings.HasPrefix(chosen, ":") // as for a tunnel
	if a.before.isMember() || isChosen || !target.IsLoopback(advertised) || !a.joinsOtherMachine() {
		return ""
	}
	line := a.own.with("-host", "HOST")
	if net.ParseIP(a.host).IsUnspecified() {
		line = a.own.with("-advertise", "HOST"+chosen)
	}
	return fmt.Sprintf("-join names another machine, which cannot reach this node at %s without a tunnel. "+
		"Start this node again, %s:", advertised, withHost) + a.showBeyondLoopback(line)
}

// ListensOnLoopback reports whether the node's host, which its directory may remember, is on loopback.
func (a *Advisor) ListensOnLoopback() bool { return a.lookUp(a.host).IsLoopback() }

// isNameOnLoopback reports whether -host is a name that hides a loopback address, as Debian's /etc/hosts does with the
// name of the machine.
func (a *Advisor) isNameOnLoopback() bool {
	isLocalhost := strings.Contains(strings.ToLower(a.host), "localhost")
	return !isLocalhost && net.ParseIP(a.host) == nil && a.ListensOnLoopback()
}

func (a *Advisor) nameOnLoopback(advertised string) string {
	warning := fmt.Sprintf("-host %s stands for %s on this machine, probably because of /etc/hosts, "+
		"so no other machine can reach this node. ", a.host, a.lookUp(a.host))
	line := a.own.with("-host", "0.0.0.0").with("-advertise", advertised)
	if a.own.Bootstrap && !a.before.isMember() && a.needsAllowAnyone() {
		return warning + "Its new cluster is not secured either. For a secured cluster on several machines, " +
			"press Ctrl-C and run:" + a.setAside(line)
	}
	return warning + "For a cluster on several machines, press Ctrl-C and run:" + a.showBeyondLoopback(line)
}

// needsAllowAnyone reports whether the node that has just been opened would refuse to listen beyond loopback.
func (a *Advisor) needsAllowAnyone() bool {
	return !inspect(a.own.DataDir).id.Secured && !slices.Contains(a.own.Flags, allowAnyone)
}

// showBeyondLoopback is show with the flag that an open node needs beyond loopback.
func (a *Advisor) showBeyondLoopback(l Line) string {
	if !a.needsAllowAnyone() {
		return a.show(l)
	}
	l.Flags = append(slices.Clip(l.Flags), allowAnyone)
	note := "\nThe last flag lets anyone who reaches this machine read and change all data."
	if l.Join != "" && !a.before.isMember() {
		note += " If the cluster is secured, give -token in its place."
	}
	return a.show(l) + note
}

// LeavesLoopback is the advice for the founder of an open cluster on loopback that has refused to start with a -host
// beyond loopback. It is "" for any other node.
func (a *Advisor) LeavesLoopback() string {
	isFounder := a.before.isMember() && len(a.before.id.SeedPeers) == 0
	old := net.ParseIP(a.before.id.Host) // a name may have stood for a loopback address
	wasExposed := old != nil && !old.IsLoopback()
	if !isFounder || a.before.runs || wasExposed || !a.needsAllowAnyone() {
		return ""
	}
	if ip := a.lookUp(a.host); ip.IsLoopback() || !isOwn(ip) {
		return ""
	}
	return "If that cluster has no other members, you can also set its directory aside, which keeps its keys, " +
		"and create an empty, secured cluster:" + a.setAside(a.own.bootstrapping())
}

// joinsOtherMachine reports whether each address of -join is known to be that of another machine.
func (a *Advisor) joinsOtherMachine() bool {
	addresses := target.Addresses(a.own.Join)
	return len(addresses) > 0 && !slices.ContainsFunc(addresses, func(address string) bool {
		if target.IsLoopback(address) {
			return true
		}
		host, _, _ := net.SplitHostPort(address)
		ip := a.lookUp(host)
		return ip == nil || isOwn(ip)
	})
}

// hasOwnHost reports whether -host tells this machine from others.
func (a *Advisor) hasOwnHost() bool {
	ip := a.lookUp(a.host)
	return !ip.IsLoopback() && !ip.IsUnspecified()
}

// lookUp returns the IP address on which a node with some -host would listen, or nil if that is not known.
func (a *Advisor) lookUp(host string) net.IP {
	if ip := net.ParseIP(host); ip != nil {
		return ip
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupWait)
	defer cancel()
	ips, _ := a.tcp.LookupHost(ctx, host) // an unknown name gets no advice
	for _, ip := range ips {
		if v4 := net.ParseIP(ip).To4(); v4 != nil {
			return v4
		}
	}
	return net.ParseIP(cmp.Or(ips...))
}

// isOwn reports whether an IP address leads to this machine.
func isOwn(ip net.IP) bool {
	own, _ := net.InterfaceAddrs() // without them, only loopback is known
	return ip.IsLoopback() || ip.IsUnspecified() || slices.ContainsFunc(own, func(address net.Addr) bool {
		network, ok := address.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}
