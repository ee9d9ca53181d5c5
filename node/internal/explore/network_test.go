package explore

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"kv/node"
	"kv/node/internal/memnet"
)

// operatorIP is that of the clients. No fault cuts it off.
var operatorIP = netip.MustParseAddr("127.0.1.1")

// dns is the state of the name servers. run.mu guards it.
type dns struct {
	delay time.Duration
	down  bool
	wrong map[string]netip.Addr // answers that replace the right ones
}

// freeIP returns an address that no machine has had. r.mu is held.
func (r *run) freeIP() netip.Addr {
	r.lastIP = r.lastIP.Next()
	return r.lastIP
}

// host returns the host that a machine advertises. r.mu is held.
func (r *run) host(m *machine) string {
	if r.named() {
		return m.name + ".test"
	}
	return m.ip.String()
}

// clientAddresses returns those of all machines but one. r.mu is held.
func (r *run) clientAddresses(but *machine) (all []string) {
	for _, name := range slices.Sorted(maps.Keys(r.machines)) {
		if m := r.machines[name]; m != but {
			all = append(all, fmt.Sprint(r.host(m), ":", node.DefaultKVPort))
		}
	}
	return all
}

// readdress gives a machine that is down another IP address. Without names, its operator tells it where the others are.
func (r *run) readdress(m *machine, ip netip.Addr) {
	r.story.tell("%s moves to %s", m.name, ip)
	m.ip, m.seeks = ip, m.seeks || !r.named()
}

// move gives machines that are down new IP addresses.
func (r *run) move(names ...string) {
	for _, name := range names {
		r.with(name, func(m *machine) { r.readdress(m, r.freeIP()) })
	}
}

// swap gives two machines that are down each other's IP address.
func (r *run) swap(first, second string) {
	r.with(first, func(a *machine) {
		if b := r.machines[second]; b != nil {
			ip := a.ip
			r.readdress(a, b.ip)
			r.readdress(b, ip)
		}
	})
}

// setDNS replaces the state of the name servers.
func (r *run) setDNS(d dns) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.story.tell("DNS has the delay %s, is down: %t, and has %d wrong answers", d.delay, d.down, len(d.wrong))
	r.dns = d
}

// addresses returns the right answers of DNS.
func (r *run) addresses() map[string]netip.Addr {
	all := make(map[string]netip.Addr)
	for _, name := range r.names() {
		r.with(name, func(m *machine) { all[name] = m.ip })
	}
	return all
}

// direction says which packets of a machine are blocked.
type direction string

const (
	inbound  direction = "to"
	outbound direction = "from"
	bothWays direction = "to and from"
)

// block blocks packets between a machine and the other machines, until heal is called. It replaces an earlier block.
func (r *run) block(name string, d direction) (heal func()) {
	ip := r.addresses()[name]
	r.story.tell("packets %s %s are blocked", d, name)
	r.network.Block(func(from, to netip.Addr) bool {
		return from != operatorIP && to != operatorIP && (to == ip && d != outbound || from == ip && d != inbound)
	})
	return func() {
		r.story.tell("the network is repaired")
		r.network.Block(func(_, _ netip.Addr) bool { return false })
	}
}

// link is the network as a process sees it. It implements dial.Network.
type link struct {
	memnet.Host
	run     *run
	process *process
}

func (l link) LookupHost(_ context.Context, name string) ([]string, error) {
	machine := strings.TrimSuffix(name, ".test")
	ip, known := l.run.addresses()[machine]
	l.run.mu.Lock()
	d := l.run.dns
	l.run.mu.Unlock()
	time.Sleep(d.delay + memnet.Latency)
	if wrong, ok := d.wrong[machine]; ok {
		ip = wrong
	}
	if d.down || !known {
		return nil, &net.DNSError{Err: "server misbehaving", Name: name, IsTemporary: true}
	}
	return []string{ip.String()}, nil
}

// Dial makes a connection that pauses and breaks with the process.
func (l link) Dial(ctx context.Context, address string) (net.Conn, error) {
	return l.process.Dial(ctx, address)
}
