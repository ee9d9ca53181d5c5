package page

import (
	"slices"
	"strings"

	kvv1 "kv/proto/kv/v1"
)

// voterChange is what a configuration entry does. Both names are "" if the configuration before it is not known.
type voterChange struct {
	Added   string `json:"added"`
	Removed string `json:"removed"`
	Demoted bool   `json:"demoted"` // the removed voter stays as a learner
}

// voterChanges returns the changes of the voters by the indexes of their entries.
func voterChanges(entries []*kvv1.LogEntry) map[uint64]*voterChange {
	changes := make(map[uint64]*voterChange)
	var before []string
	for _, e := range entries {
		if e.GetKind() != kvv1.LogEntry_KIND_CONFIGURATION {
			continue
		}
		voters := votersOf(e)
		switch {
		case before == nil:
			changes[e.GetIndex()] = new(voterChange)
		case len(voters) != len(before):
			change := &voterChange{Added: firstNotIn(voters, before), Removed: firstNotIn(before, voters)}
			change.Demoted = strings.Contains(e.GetSummary(), " "+change.Removed+" (learner)")
			changes[e.GetIndex()] = change
		}
		before = voters
	}
	return changes
}

// votersOf returns the voters of a configuration. Members send it only as a list: "members n1, n2, n3 (learner)".
func votersOf(configuration *kvv1.LogEntry) []string {
	_, list, _ := strings.Cut(configuration.GetSummary(), " ")
	return slices.DeleteFunc(strings.Split(list, ", "), func(name string) bool { return strings.Contains(name, " ") })
}

func firstNotIn(names, others []string) string {
	for _, name := range names {
		if !slices.Contains(others, name) {
			return name
		}
	}
	return ""
}
