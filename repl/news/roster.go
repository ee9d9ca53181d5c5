package news

import (
	"slices"

	"kv/repl/condition"
)

// roster follows who belongs to the cluster. It believes only a leader with a majority, because the list of any other
// member may be out of date.
type roster struct {
	told, seen []string // nil before the first such list
	announced  []string // by a command, since the last such list
}

// see notes the members of a condition.
func (r *roster) see(c condition.Condition) {
	if c.Outlook() <= condition.NoLeader || (!c.HasLeadersView && !c.IsEtcd) {
		return
	}
	// While a restarted leader applies its log, it also lists former members. They neither vote nor answer.
	r.seen = condition.Names(c.Where(func(m condition.Member) bool {
		isKnown := r.told == nil || slices.Contains(r.seen, m.Name) || slices.Contains(r.announced, m.Name)
		return isKnown || m.Voter || m.InContact || c.IsEtcd
	}))
	if r.told == nil {
		r.told = r.seen
	}
	r.told = without(r.told, r.announced)
	for _, name := range r.seen {
		if slices.Contains(r.announced, name) {
			r.told = append(r.told, name)
		}
	}
	r.announced = nil
}

// changes returns the members that have joined or were removed since the person was last told.
func (r *roster) changes() []string {
	return append(without(r.seen, r.told), without(r.told, r.seen)...)
}

// tell returns the sentences about the changes.
func (r *roster) tell() []string {
	joined, removed := without(r.seen, r.told), without(r.told, r.seen)
	r.told = r.seen
	return append(about(joined, "has joined the cluster", "have joined the cluster"),
		about(removed, "was removed from the cluster", "were removed from the cluster")...)
}

// without returns the names that are not among some others.
func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}
