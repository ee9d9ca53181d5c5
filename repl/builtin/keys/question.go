package keys

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"kv/client/backup"
	"kv/internal/words"
	"kv/repl/print"
)

// The bounds of a question, which must fit on a screen.
const (
	mostAskedKeys  = 5
	mostAskedLines = 3 // of one key, below its name
	askedWidth     = 76
)

// sample is the changes of one kind in a plan.
type sample struct {
	kind  print.State
	count uint64
	// newest are the keys that were written last, because a person is least likely to know of these.
	newest []backup.Difference
	shown  int // how many of those the question has
}

// samples returns the changes by their kinds, those that lose most first. The kinds take turns at the room.
func (r review) samples() ([]sample, error) {
	all := []sample{{kind: keyDeleted}, {kind: keyChanged}, {kind: keyAdded}}
	for d, err := range r.plan.All() {
		if err != nil {
			return nil, err
		}
		kind := divergenceOf(d).Change
		s := &all[slices.IndexFunc(all, func(s sample) bool { return s.kind == kind })]
		s.count++
		s.newest = append(s.newest, d)
		slices.SortStableFunc(s.newest, func(a, b backup.Difference) int {
			return cmp.Compare(b.ModRevision, a.ModRevision)
		})
		s.newest = s.newest[:min(len(s.newest), mostAskedKeys)]
	}
	room := mostAskedKeys
	for range mostAskedKeys {
		for i := range all {
			if room > 0 && all[i].shown < len(all[i].newest) {
				all[i].shown++
				room--
			}
		}
	}
	return all, nil
}

// confirm asks whether to apply the plan. It shows some keys of each kind of change, and counts the others.
func (r review) confirm() (bool, error) {
	var lines, others []string
	var hidden uint64
	if r.env.Audience.IsAsked() {
		samples, err := r.samples()
		if err != nil {
			return false, err
		}
		for _, s := range samples {
			for _, d := range s.newest[:s.shown] {
				lines = append(lines, askedLines(d)...)
			}
			if more := s.count - uint64(s.shown); more > 0 {
				others, hidden = append(others, fmt.Sprintf("%d to %s", more, s.kind.Word)), hidden+more
			}
		}
	}
	if hidden > 0 {
		lines = append(lines, fmt.Sprintf("  and %d more, which -dry-run shows: %s", hidden, words.List(others)))
	}
	question := strings.TrimSpace(r.description() + " " + describeLeftOut(r.plan))
	question += " " + strings.ToUpper(r.verb[:1]) + r.verb[1:] + "?"
	return r.env.Confirm(strings.Join(append(lines, question), "\n")), nil
}

// askedLines returns a change as a question shows it.
func askedLines(d backup.Difference) []string {
	lines := strings.Split(print.Uncolored(divergenceOf(d).withDiff().Draw(askedWidth)), "\n")
	if len(lines) > 1+mostAskedLines { // leave out the lines of context
		lines = slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, " ") })
	}
	if len(lines) > 2+mostAskedLines {
		lines = append(lines[:1+mostAskedLines], "…")
	}
	for i, line := range lines {
		lines[i] = "  " + brief(line, askedWidth)
	}
	return lines
}
