package news

import (
	"fmt"
	"time"

	"kv/repl/condition"
)

// lateLook is how much later than its election the prompt may see a leader, if it waits for a silent member.
const lateLook = 2 * time.Second

// outage measures a time without a leader by the conditions that the prompt sees. It counts only what was seen: while
// the members are out of this shell's reach, or nobody looks, the cluster may well have a leader.
type outage struct {
	// first and last are when the cluster was seen without a leader; zero while it has one.
	first, last time.Time
	term        uint64 // of the last condition that has shown one
	lastEntry   uint64 // of that condition
	ledTerm     uint64 // of the last condition that has shown a leader with a majority
	sawStart    bool   // the condition right before first had a leader, whose loss was noticed at once
	watching    bool   // nothing was missed since the last condition
	hadMajority bool   // the last condition without a leader had enough voters to elect one in its term
	// length is the time without a leader before the present one, such as "about 3 s"; "" if it is not known.
	length string
	// skipsTerm: a term before that of the present leader was not seen. It may have had a leader for a moment.
	skipsTerm bool
}

// see notes a condition.
func (o *outage) see(now time.Time, c condition.Condition) {
	switch {
	case c.Outlook() > condition.NoLeader:
		length, skipsTerm := o.length, o.skipsTerm
		if c.Term != o.ledTerm { // a leader that has only lacked its majority for a while was not lost
			length, skipsTerm = o.measure(now, c.Term), c.Term > o.term+1
		}
		*o = outage{term: c.Term, ledTerm: c.Term, watching: true, length: length, skipsTerm: skipsTerm}
	case c.Outlook() == condition.NoAnswer, c.MayHideLeader():
		o.watching = false
	default:
		// A leader may have come and gone between two looks. Only a leader adds entries to the log.
		hasChanged := c.LastEntry > o.lastEntry || (c.Term > o.term && !c.Majority())
		if o.hadMajority && c.Leader == "" && hasChanged {
			o.watching = false
		}
		// A member that is starting reports the term 0, which does not show that the term has stayed the same.
		mayHaveHadLeader := !o.watching && (c.Term != o.term || o.hadMajority || c.Term == 0)
		if o.first.IsZero() || mayHaveHadLeader {
			o.first, o.sawStart = now, o.watching && len(c.Where(isNoticedLate)) == 0
		}
		o.last, o.term, o.watching, o.hadMajority = now, c.Term, true, c.Majority()
		o.lastEntry = c.LastEntry
	}
}

// isNoticedLate reports whether a member may have failed many seconds ago. A member that freezes reports no change, and
// a member that is starting has been down before.
func isNoticedLate(m condition.Member) bool {
	return m.Trouble == condition.Starting || (m.Trouble == condition.Silent && !m.Refuses())
}

// measure returns the length of the outage, once the leader of a term is seen.
func (o *outage) measure(now time.Time, term uint64) string {
	seen := o.last.Sub(o.first)
	switch {
	case o.first.IsZero(), !o.watching && term > o.term+1: // there may have been another leader in between
		return ""
	case o.sawStart && o.watching:
		return fmt.Sprintf("about %d s", max(now.Sub(o.first).Round(time.Second)/time.Second, 1))
	case o.watching:
		seen = max(seen, now.Sub(o.first)-lateLook)
	}
	if seen < time.Second {
		return ""
	}
	return fmt.Sprintf("at least %d s", seen/time.Second)
}
