package trace

import (
	"slices"

	"kv/client"
	"kv/internal/words"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// When a node of a playground lies, Raft's promises may break. The playground finds such damage, and adds it to the
// events of all members.

// mostDamage is how many of the newest damages `why` and `log` tell.
const mostDamage = 4

func isDamage(e client.Event) bool {
	return e.Kind == kvv1.Event_KIND_TWO_LEADERS || e.Kind == kvv1.Event_KIND_COMMITTED_LOST ||
		e.Kind == kvv1.Event_KIND_DIVERGED
}

// damage returns the newest damage.
func (r record) damage() []client.Event {
	all := slices.DeleteFunc(slices.Clone(r.events), func(e client.Event) bool { return !isDamage(e) })
	return all[max(0, len(all)-mostDamage):]
}

// lies returns the commands that have made nodes lie, in backquotes.
func (r record) lies() (lies []string) {
	for _, e := range r.events {
		if e.Fault != nil && e.Fault.Kind == fault.Lie {
			lies = append(lies, "`"+e.Fault.String()+"`")
		}
	}
	slices.Sort(lies)
	return slices.Compact(lies)
}

// withDamage adds the damage and its cause to an explanation.
func (x explanation) withDamage(r record) explanation {
	damage, lies := r.damage(), r.lies()
	for _, e := range damage {
		x.say("%s.", sentence(e))
	}
	if len(damage) > 0 && len(lies) > 0 {
		x.say("That happened after %s. Raft does not tolerate a node that lies.", words.List(lies))
	}
	return x
}

// markLost marks the entries of a member's log that were committed, and are lost.
func (r record) markLost(member string, entries []entry) {
	for _, lost := range r.events {
		// If the new leader has the same term, its own entries look like the lost ones.
		if lost.Kind != kvv1.Event_KIND_COMMITTED_LOST || (lost.LogTerm == lost.Term && member != lost.Other) {
			continue
		}
		for i, e := range entries {
			if e.Term == lost.LogTerm && lost.Index <= e.Index && e.Index < lost.Index+lost.Count {
				entries[i].State = committedLost
			}
		}
	}
}

// outlasted reports whether a leader has ended while another leader of the same term went on.
func outlasted(s span, leaders []span) bool {
	return !s.To.IsZero() && slices.ContainsFunc(leaders, func(rival span) bool {
		wentOn := !rival.From.After(s.To) && (rival.To.IsZero() || rival.To.After(s.To))
		return rival.Term == s.Term && rival.Member != s.Member && wentOn
	})
}
