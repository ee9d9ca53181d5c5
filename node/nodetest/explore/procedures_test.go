package explore

import (
	"sync"

	"kv/node"
	kvv1 "kv/proto/kv/v1"
)

// procedure is something that an operator or the cluster does in several steps. n1 leads at its start.
type procedure struct {
	// minVoters is the size of the smallest cluster in which it makes sense.
	minVoters int
	// adds is set if it adds a machine, the newcomer.
	adds bool
	// founds is set if it begins without a cluster, and peers if the nodes run with -peers.
	founds, peers bool
	// begin prepares the procedure. Its result makes an attempt, and reports whether the procedure is complete. Only the
	// steps of the first attempt are interrupted; it is repeated after the fault.
	begin func(r *run) (attempt func() bool)
}

var procedures = map[string]procedure{
	"bootstrap": {minVoters: 1, founds: true, begin: func(r *run) func() bool { return r.grow }},
	"init": {minVoters: 1, founds: true, peers: true, begin: func(r *run) func() bool {
		r.waitsForInit()
		return func() bool { return r.init(nth(r.voters)) && r.settles(attemptTime) }
	}},
	"init-twice": {minVoters: 1, founds: true, peers: true, begin: func(r *run) func() bool {
		r.waitsForInit()
		return func() bool { return r.initTwice() && r.settles(attemptTime) }
	}},
	"init-from": {minVoters: 1, founds: true, peers: true, begin: func(r *run) func() bool {
		r.waitsForInit()
		r.watchRestore()
		return func() bool { return r.init(nth(r.voters)) && r.settles(attemptTime) }
	}},
	"return-empty": {minVoters: 3, peers: true, begin: func(r *run) func() bool {
		wipe := sync.OnceFunc(func() { r.wipe("n2") })
		return func() bool { wipe(); return r.settles(attemptTime) }
	}},
	"first-returns-empty": {minVoters: 3, peers: true, begin: func(r *run) func() bool { // while a job runs `kv init`
		wipe := sync.OnceFunc(func() { r.wipe("n1") })
		return func() bool { wipe(); return r.init("n1") && r.settles(attemptTime) }
	}},
	"join": {minVoters: 1, adds: true, begin: func(r *run) func() bool {
		return func() bool { return r.add(r.newcomer()) }
	}},
	"join-by-snapshot": {minVoters: 1, adds: true, begin: func(r *run) func() bool {
		r.snapshot(r.names()...)
		return func() bool { return r.add(r.newcomer()) }
	}},
	"join-learner": {minVoters: 1, adds: true, begin: func(r *run) func() bool {
		return func() bool { return r.addAs(r.newcomer(), true) }
	}},
	"promote": {minVoters: 1, adds: true, begin: func(r *run) func() bool {
		added := untilDone(func() bool { return r.addAs(r.newcomer(), true) })
		added()
		return func() bool { return added() && r.promote(r.newcomer()) }
	}},
	"demote": {minVoters: 2, begin: func(r *run) func() bool {
		return func() bool { return r.demote("n2") }
	}},
	"demote-leader": {minVoters: 2, begin: func(r *run) func() bool {
		return func() bool { return r.demote("n1") }
	}},
	"learner-returns-empty": {minVoters: 3, peers: true, begin: func(r *run) func() bool {
		demoted := untilDone(func() bool { return r.demote("n2") })
		demoted()
		wipe := sync.OnceFunc(func() { r.wipe("n2") })
		return func() bool {
			if !demoted() {
				return false
			}
			wipe()
			hasMark := func() bool { n := r.node("n2"); return n != nil && n.StaysLearner() }
			mayLoseMark := faults[r.fault].destroys // a new or a recovered cluster has no learners
			return r.settles(attemptTime) && (mayLoseMark || r.await(attemptTime, hasMark))
		}
	}},
	"remove": {minVoters: 2, begin: func(r *run) func() bool {
		return func() bool { return r.remove("n2") }
	}},
	"remove-leader": {minVoters: 2, begin: func(r *run) func() bool {
		return func() bool { return r.remove("n1") }
	}},
	"replace": {minVoters: 3, begin: func(r *run) func() bool { // the new machine has the name and the address of the old one
		r.lose("n2")
		removed := untilDone(func() bool { return r.remove("n2") })
		return func() bool { return removed() && r.add("n2") }
	}},
	"migrate": {minVoters: 1, adds: true, begin: func(r *run) func() bool { // a new machine takes the place of the leader
		added := untilDone(func() bool { return r.add(r.newcomer()) })
		return func() bool { return added() && r.remove("n1") }
	}},
	"transfer": {minVoters: 2, begin: func(r *run) func() bool {
		return func() bool { return r.transfer("n2") }
	}},
	"election": {minVoters: 1, begin: func(r *run) func() bool {
		restart := sync.OnceFunc(func() {
			resume := r.halt(powerCut, "n1")
			if r.hasMajority("n1", r.degraded) {
				r.writes(attemptTime)
			}
			resume()
		})
		return func() bool { restart(); return r.writes(attemptTime) }
	}},
	"snapshot": {minVoters: 3, begin: func(r *run) func() bool { // a follower catches up by one
		resume := sync.OnceFunc(r.halt(powerCut, "n2"))
		r.put("n1")
		r.put("n1")
		r.snapshot(r.names()...)
		return func() bool { resume(); return r.settles(attemptTime) }
	}},
	"move": {minVoters: 1, begin: func(r *run) func() bool {
		last := nth(min(r.voters, 2))
		resume := sync.OnceFunc(r.halt(sigkill, last))
		r.move(last)
		return func() bool { resume(); return r.settles(attemptTime) }
	}},
	"upgrade": {minVoters: 1, begin: func(r *run) func() bool { // the cluster version rises
		return func() bool {
			for _, name := range r.names() {
				if r.is(name, func(m *machine) bool { return m.maxVersion != 0 }) {
					resume := r.halt(sigterm, name)
					r.with(name, func(m *machine) { m.maxVersion = 0 })
					resume()
					r.writes(attemptTime)
				}
			}
			return r.await(attemptTime, func() bool {
				leader := r.node(r.leader())
				return leader != nil && leader.Stats().Status.GetClusterVersion() == node.ProtocolVersion
			})
		}
	}},
	"recover": {minVoters: 2, begin: func(r *run) func() bool {
		resume := r.halt(powerCut, "n2")
		r.lose(except(r.names(), "n2")...)
		recovered := untilDone(func() bool { return r.recoverFrom("n2") })
		resume = sync.OnceFunc(resume)
		return func() bool {
			if !recovered() {
				return false
			}
			resume()
			return r.writes(attemptTime)
		}
	}},
}

// setUp builds the cluster that the procedure of a run begins with.
func (r *run) setUp() bool {
	grow := r.grow
	switch {
	case procedures[r.procedure].founds:
		return true
	case procedures[r.procedure].peers:
		r.startPeers()
		grow = func() bool { return r.init("n1") }
	case r.procedure == "upgrade":
		r.maxVersion = kvv1.Version2
		defer func() { r.maxVersion = 0 }()
	}
	if !r.expect(grow() && r.put("n1") && r.settles(patience), incomplete, "the cluster does not come up") {
		return false
	}
	for _, name := range r.names() {
		r.with(name, func(m *machine) { m.founds, m.seeks, m.token = false, false, "" })
	}
	if r.seed%2 == 1 {
		r.snapshot(r.names()...)
	}
	return true
}

func (r *run) newcomer() string { return nth(r.voters + 1) }

// untilDone returns an action that is not repeated once it has succeeded.
func untilDone(action func() bool) func() bool {
	done := false
	return func() bool {
		done = done || action()
		return done
	}
}
