package explore

import (
	"net/netip"
	"slices"
	"syscall"
	"time"
)

// outage is how long a fault lasts: enough for an election.
const outage = 4 * time.Second

// fault is something that happens to a machine, the victim, or to all.
type fault struct {
	// final is set if the procedure may be impossible afterwards.
	final bool
	// destroys is set if disks are lost, so that the majority may be.
	destroys bool
	// needsNames is set if it has no effect on members with IP addresses.
	needsNames bool
	// needsPeers is set if it is only for nodes with -peers, and excludesPeers if it is not for those.
	needsPeers, excludesPeers bool
	// returnsPast is set for the faults of olddisks_test.go, and needsCopies for those that restore a copy of a disk.
	returnsPast, needsCopies bool
	// minVoters is the size of the smallest cluster in which a sample has it.
	minVoters int
	// extraChances makes a sample choose it more often, because few runs can have it.
	extraChances int
	// inject returns when the fault has ended.
	inject func(r *run, victim string)
}

// during returns a fault that lasts for an outage.
func during(begin func(r *run, victim string) (end func())) fault {
	return fault{inject: func(r *run, victim string) {
		end := begin(r, victim)
		time.Sleep(outage)
		end()
	}}
}

// splitting returns a fault that cuts off two members, of which one leads.
func splitting(rejects bool) fault {
	f := during(func(r *run, victim string) func() { return r.split(victim, rejects) })
	f.minVoters, f.extraChances = 4, 2
	return f
}

// oldDisks returns a fault that restores copies of disks.
func oldDisks(rollBack func(r *run, victim string)) fault {
	return fault{returnsPast: true, needsCopies: true, minVoters: 2, inject: func(r *run, victim string) {
		rollBack(r, victim)
		time.Sleep(outage)
	}}
}

// secondFaults are those that a sample adds to another fault. Each ends by itself, and leaves the members, their disks
// and their addresses as they were.
var secondFaults = []string{
	"power-cut", "power-cut-all", "kill", "exit", "stop", "crash", "pause", "stall", "slow-disk", "disk-error",
	"isolate", "deaf", "mute", "split", "firewall", "transfer", "snapshot", "trim",
}

var faults = map[string]fault{
	// Processes and machines.
	"power-cut":     {inject: func(r *run, victim string) { r.halt(powerCut, victim)() }},
	"power-cut-all": {inject: func(r *run, _ string) { r.halt(powerCut, r.names()...)() }},
	"kill":          {inject: func(r *run, victim string) { r.halt(sigkill, victim)() }},
	"exit":          during(func(r *run, victim string) func() { return r.halt(sigkill, victim) }),
	"stop":          during(func(r *run, victim string) func() { return r.halt(sigterm, victim) }),
	"crash": during(func(r *run, victim string) func() { // the machine is silent
		heal, resume := r.block(victim, bothWays), r.halt(powerCut, victim)
		return func() { heal(); resume() }
	}),
	"lose": {
		final: true, destroys: true, excludesPeers: true,
		inject: func(r *run, victim string) { r.lose(victim) },
	},
	"wipe":        {destroys: true, needsPeers: true, inject: func(r *run, victim string) { r.wipe(victim) }},
	"wipe-others": {destroys: true, needsPeers: true, minVoters: 2, extraChances: 1, inject: (*run).wipeOthers},
	"pause":       during((*run).pause),

	// Disks.
	"stall": {inject: func(r *run, victim string) { // longer than node.Config.StallTimeout
		repair := r.slowDisk(victim, 7*time.Second)
		time.Sleep(7 * time.Second)
		repair()
	}},
	"slow-disk":  {inject: (*run).crawl},
	"disk-error": during((*run).failDisk),

	// The past returns.
	"old-disk":            oldDisks(func(r *run, victim string) { r.rollBack(victim) }),
	"old-majority":        oldDisks(func(r *run, victim string) { r.rollBack(r.majorityWith(victim)...) }),
	"old-majority-unseen": oldDisks((*run).rollBackUnseen),
	"give-up":             {returnsPast: true, minVoters: 2, inject: (*run).giveUp},

	// The network.
	"isolate":  during(func(r *run, victim string) func() { return r.block(victim, bothWays) }),
	"deaf":     during(func(r *run, victim string) func() { return r.block(victim, inbound) }),
	"mute":     during(func(r *run, victim string) func() { return r.block(victim, outbound) }),
	"split":    splitting(false),
	"firewall": splitting(true), // the others elect a leader before the old one steps down

	// Operators.
	"transfer": {inject: func(r *run, victim string) { r.transfer(victim) }},
	"remove":   {final: true, inject: func(r *run, victim string) { r.remove(victim) }},
	"join":     {inject: func(r *run, _ string) { r.add(nth(r.voters + 2)) }},
	"snapshot": {inject: func(r *run, victim string) { r.snapshot(victim); r.halt(powerCut, victim)() }},
	"trim":     {inject: func(r *run, victim string) { r.snapshot(victim) }},

	// Addresses.
	"move": {inject: func(r *run, victim string) {
		defer r.halt(sigkill, victim)()
		r.move(victim)
	}},
	"move-all": {inject: func(r *run, _ string) {
		defer r.halt(powerCut, r.names()...)()
		r.move(r.names()...)
	}},
	"swap": {inject: func(r *run, victim string) {
		defer r.halt(powerCut, r.names()...)()
		r.swap(victim, r.next(victim))
	}},
	"swap-late": {inject: func(r *run, victim string) { // the victim starts after the others
		resume := r.halt(powerCut, r.names()...)
		defer r.halt(powerCut, victim)()
		r.swap(victim, r.next(victim))
		resume()
		time.Sleep(outage)
	}},

	// DNS.
	"dns-slow": {needsNames: true, inject: func(r *run, _ string) { // it stays slow
		r.setDNS(dns{delay: []time.Duration{1500 * time.Millisecond, 5 * time.Second}[r.seed/2%2]})
		r.halt(sigkill, r.names()...)()
	}},
	"dns-stale": {needsNames: true, inject: func(r *run, victim string) {
		resume := r.halt(sigkill, r.names()...)
		r.setDNS(dns{wrong: r.addresses()})
		for _, name := range except(r.names(), victim) {
			r.swap(victim, name)
		}
		resume()
		time.Sleep(outage)
		r.setDNS(dns{})
	}},
	"dns-wrong": {needsNames: true, inject: func(r *run, victim string) { // its name leads to another member
		r.setDNS(dns{wrong: map[string]netip.Addr{victim: r.addresses()[r.next(victim)]}})
		r.halt(sigkill, victim)()
		time.Sleep(outage)
		r.setDNS(dns{})
	}},
	"dns-down": {needsNames: true, inject: func(r *run, victim string) {
		whole := r.difference() == "" && r.second.fault == ""
		r.setDNS(dns{down: true})
		defer r.halt(sigkill, victim)()
		defer r.setDNS(dns{})
		// Only in these procedures does no node start, which needs DNS.
		if slices.Contains([]string{"transfer", "remove", "remove-leader"}, r.procedure) && whole && !r.writes(2*outage) {
			r.expect(!r.hasMajority(victim, r.degraded), noWrite, "DNS and %s are down", victim)
		}
	}},
}

// next returns the machine after one.
func (r *run) next(name string) string {
	names := r.names()
	return names[(slices.Index(names, name)+1)%len(names)]
}

func (r *run) pause(name string) (resume func()) {
	var p *process
	r.with(name, func(m *machine) { p = m.process })
	if p == nil {
		return func() {}
	}
	r.story.tell("%s is paused", name)
	p.Pause()
	return p.Resume
}

func (r *run) slowDisk(name string, sync time.Duration) (repair func()) {
	repair = func() {}
	r.with(name, func(m *machine) {
		r.story.tell("a sync of %s takes %s", name, sync)
		m.disk.Slow(sync)
		m.badDisk, repair = true, func() { m.disk.Slow(m.syncTime) }
	})
	return repair
}

// crawl makes each sync of a machine take seconds, for long enough that a leader hands over. Unlike a stall, that is no
// reason for the node to stop.
func (r *run) crawl(name string) {
	sync := []time.Duration{1500 * time.Millisecond, 4 * time.Second}[r.seed/8%2]
	r.story.tell("each sync of %s takes %s", name, sync)
	r.with(name, func(m *machine) { m.disk.Slow(sync) })
	time.Sleep(5 * sync)
	r.with(name, func(m *machine) { m.disk.Slow(m.syncTime) })
}

func (r *run) failDisk(name string) (repair func()) {
	repair = func() {}
	r.with(name, func(m *machine) {
		r.story.tell("the disk of %s fails", name)
		m.disk.Fail(syscall.EIO)
		m.badDisk, repair = true, func() { m.disk.Fail(nil) }
	})
	return repair
}

// conditions are how one member is degraded from before the procedure until after its fault.
var conditions = map[string]func(r *run, name string) (repair func()){
	"healthy": func(*run, string) func() { return func() {} },
	"down":    func(r *run, name string) func() { return r.halt(powerCut, name) },
	"starved": func(r *run, name string) func() { return r.starve(name) },
	"hung": func(r *run, name string) func() {
		repair := r.slowDisk(name, time.Hour)
		return func() { repair(); r.halt(powerCut, name)() }
	},
}
