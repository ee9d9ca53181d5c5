package truth

import (
	"slices"
	"time"
)

// memory is something that the shell says about the past. It holds for the timeline up to some recent moment.
type memory struct {
	name     string
	patterns []pattern
	holds    func(past timeline, s said) bool
}

const formerLeader = `NODE, the leader of term NUM, `

var memories = []memory{
	{"who has led", says(`NODE became leader (again )?in term NUM`, `NODE became leader of term NUM`, formerLeader),
		func(past timeline, s said) bool {
			// A leader may last for less than a tick, so it is enough that the term has had no other one.
			hasRival := slices.ContainsFunc(past, func(m moment) bool {
				return m.term() == uint64(s.num[0]) && m.leader != s.node[0]
			})
			return !hasRival && slices.ContainsFunc(past, func(m moment) bool {
				return m.members[s.node[0]].term >= uint64(s.num[0])
			})
		}},
	{"a leader went down", says(formerLeader+`was (killed|stopped)`, formerLeader+`no longer accepted`),
		func(past timeline, s said) bool {
			isDown := func(m moment, leader string) bool { return !m.runs(leader) && m.members[leader].state != paused }
			return afterTerm(isDown)(past, s) || past.wentDownUnchallenged(s.node[0], s.num[0])
		}},
	{"a leader was paused", says(formerLeader + `was paused`),
		afterTerm(func(m moment, leader string) bool { return m.members[leader].state == paused })},
	{"a leader lost contact", says(formerLeader+`lost contact`, formerLeader+`(no longer reached|did not reach)`),
		afterTerm(func(m moment, leader string) bool {
			return m.leastContacts(leader) < len(m.voters) || m.hasSlowPart() || m.isHeld() ||
				!slices.Contains(m.voters, leader)
		})},
	{"a leader had a slow disk", says(formerLeader + `had a slow disk`),
		afterTerm(func(m moment, leader string) bool { return m.members[leader].sync > 0 })},
	{"a leader handed over", says(formerLeader + `(transferred leadership|asked n\d to take over)`),
		afterTerm(func(m moment, leader string) bool {
			return m.mayTransfer || m.members[leader].sync > 0 || m.blocksCallsTo(leader)
		})},
	{"a leader was blocked", says(formerLeader + `asked n\d to take over, since n\d could not connect`),
		afterTerm(moment.blocksCallsTo)},
	{"how long the outage has lasted", says(`There has been no leader for TIME`),
		func(past timeline, s said) bool { return s.isBetween(past.outage()) }},
	{"how long the outage was", says(`There was no leader for TIME`, `after TIME without a leader`),
		func(past timeline, s said) bool {
			now := past.last()
			if now.leader == "" { // see untilLastCommand
				return now.mayHaveUnseenLeader() || (!now.isSteady() && s.isBetween(past.outage()))
			}
			elected := slices.IndexFunc(past, func(m moment) bool { return m.term() == now.term() })
			return s.isBetween(past[:elected].outage())
		}},
	{"when a leader was last heard", says(`NODE answered .* its last contact with a leader was at least TIME ago`),
		func(past timeline, s said) bool {
			most := past.lasted(func(m moment) bool { return !m.mustCommit() || !m.inContact(m.leader, s.node[0]) })
			return s.time <= most+dating
		}},
	{"when a member was last heard", says(`warning NODE .*; last contact TIME ago`),
		func(past timeline, s said) bool {
			now, who := past.last(), s.node[0]
			fits := func(leader string) bool {
				least := past.lasted(func(m moment) bool { return !m.mayHearLater(leader, who) })
				most := past.lasted(func(m moment) bool { return !m.inContact(leader, who) || !m.mustCommit() })
				return s.isBetween(least-dating, most+dating)
			}
			// A shell that cannot find the new leader has only the word of the old one, whose disk hangs.
			fitsHungLeader := func(name string) bool { return now.mayFallSilent(name) && fits(name) }
			return fits(now.leader) || (!now.mustFindLeader() && slices.ContainsFunc(now.names(), fitsHungLeader))
		}},
}

// afterTerm returns a check that something was true of a leader around the end of its term.
func afterTerm(holds func(m moment, leader string) bool) func(timeline, said) bool {
	return func(past timeline, s said) bool {
		for _, last := range slices.Backward(past) {
			if last.term() == uint64(s.num[0]) {
				around := past.between(last.at.Add(-noticing-remembering), last.at.Add(noticing))
				return slices.ContainsFunc(around, func(m moment) bool { return holds(m, s.node[0]) })
			}
		}
		return true // the leader has lasted for less than a tick
	}
}

// outage bounds the time without a leader at the end of a timeline. It has lasted at least for as long as nobody has
// believed to lead, and at most for as long as no leader was sure to commit.
func (t timeline) outage() (least, most time.Duration) {
	least = t.untilLastCommand().lasted(func(m moment) bool { return m.leader == "" && !m.mayHaveUnseenLeader() })
	most = t.lasted(func(m moment) bool { return !m.mustCommit() })
	return least - dating, most + dating
}

// isSteady reports whether no node is starting or stopping.
func (m moment) isSteady() bool {
	return !slices.ContainsFunc(m.names(), func(name string) bool { return m.members[name].state == changing })
}

// mayHaveUnseenLeader reports whether a node may have been elected during a command that starts and stops nodes.
func (m moment) mayHaveUnseenLeader() bool { return m.mayTransfer && !m.isSteady() }
