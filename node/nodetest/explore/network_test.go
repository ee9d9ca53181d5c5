package explore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"kv/node"
	"kv/node/playground/memnet"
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
	m.formerIPs = append(m.formerIPs, m.ip)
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

// barrier keeps packets between machines from arriving.
type barrier struct {
	blocks func(from, to netip.Addr) bool
	// rejects is set for a firewall that refuses new connections, as a port does whose process has exited.
	rejects bool
}

// block blocks packets between a machine and the other machines, until heal is called.
func (r *run) block(name string, d direction) (heal func()) {
	ip := r.addresses()[name]
	return r.raise(fmt.Sprint("packets ", d, " ", name), &barrier{blocks: func(from, to netip.Addr) bool {
		return (to == ip && d != outbound) || (from == ip && d != inbound)
	}})
}

// split cuts the leader and one more machine off from the others, until heal is called. The two still reach each other.
func (r *run) split(name string, rejects bool) (heal func()) {
	leader := cmp.Or(r.leader(), "n1")
	if name == leader {
		name = r.next(name)
	}
	ips := r.addresses()
	inside := func(ip netip.Addr) bool { return ip == ips[leader] || ip == ips[name] }
	crosses := func(from, to netip.Addr) bool { return inside(from) != inside(to) }
	return r.raise(fmt.Sprintf("packets between [%s %s] and the others", leader, name), &barrier{crosses, rejects})
}

// raise adds a barrier to those that exist, until heal is called.
func (r *run) raise(what string, b *barrier) (heal func()) {
	change := func(edit func([]*barrier) []*barrier) {
		r.mu.Lock()
		defer r.mu.Unlock()
		all := edit(slices.Clone(r.barriers))
		r.barriers = all
		r.network.Block(func(from, to netip.Addr) bool {
			blocks := func(b *barrier) bool { return b.blocks(from, to) }
			return from != operatorIP && to != operatorIP && slices.ContainsFunc(all, blocks)
		})
	}
	r.story.tell("%s are blocked", what)
	change(func(all []*barrier) []*barrier { return append(all, b) })
	return func() {
		r.story.tell("%s pass again", what)
		change(func(all []*barrier) []*barrier {
			return slices.DeleteFunc(all, func(other *barrier) bool { return other == b })
		})
	}
}

// firewalled is a host whose connections a barrier may refuse.
type firewalled struct {
	memnet.Host
	run *run
	ip  netip.Addr
}

func (f firewalled) Dial(ctx context.Context, address string) (net.Conn, error) {
	to, _ := netip.ParseAddrPort(address) // Host.Dial reports a bad address
	f.run.mu.Lock()
	refused := slices.ContainsFunc(f.run.barriers, func(b *barrier) bool {
		return b.rejects && b.blocks(f.ip, to.Addr())
	})
	f.run.mu.Unlock()
	if refused {
		time.Sleep(memnet.Latency)
		for name, ip := range f.run.addresses() {
			if ip == to.Addr() {
				f.run.witness.refused(name)
			}
		}
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	conn, err := f.Host.Dial(ctx, address)
	if errors.Is(err, syscall.ECONNREFUSED) { // a member that has moved runs, but not where the caller expects it
		for _, name := range f.run.namesOf(func(m *machine) bool { return slices.Contains(m.formerIPs, to.Addr()) }) {
			f.run.witness.refused(name)
		}
	}
	return conn, err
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
