package news

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/internal/words"
	"kv/repl/condition"
)

const (
	// After floodCount messages within floodWindow, the changes are only counted.
	floodCount, floodWindow = 5, 20 * time.Second
	// They are summed up once there has been none for calm, and until then each summaryEvery.
	calm, summaryEvery = 8 * time.Second, 30 * time.Second
)

// flood replaces the messages about a cluster that keeps changing by summaries.
type flood struct {
	recent []time.Time // of the messages within floodWindow
	// since is when the counting for the next summary began; zero while messages pass.
	since, lastChange time.Time
	changes           int
	subjects          []string // that have changed since then
}

func (f *flood) isOn() bool { return !f.since.IsZero() }

// pass returns a message about some subjects, or "" if it is only counted.
func (f *flood) pass(now time.Time, message string, subjects []string) string {
	f.lastChange = now
	if f.isOn() {
		f.changes++
		for _, s := range subjects {
			if !slices.Contains(f.subjects, s) {
				f.subjects = append(f.subjects, s)
			}
		}
		return ""
	}
	f.recent = append(slices.DeleteFunc(f.recent, func(t time.Time) bool { return now.Sub(t) > floodWindow }), now)
	if len(f.recent) < floodCount {
		return message
	}
	f.since = now
	return message + " The cluster keeps changing, so kv will sum up the next changes."
}

// summary returns a summary if one is due, and otherwise "".
func (f *flood) summary(now time.Time, c condition.Condition, t *timers) string {
	if !f.isOn() {
		return ""
	}
	isCalm := t.isOver(now, f.lastChange, calm)
	if !isCalm && !t.isOver(now, f.since, summaryEvery) {
		return ""
	}
	counted := *f
	if isCalm {
		*f = flood{}
	} else {
		*f = flood{since: now, lastChange: f.lastChange}
	}
	if counted.changes == 0 {
		return ""
	}
	text := fmt.Sprintf("In the last %d s, kv saw %s", now.Sub(counted.since)/time.Second,
		words.Count(counted.changes, "change"))
	if len(counted.subjects) > 0 {
		text += " of " + words.List(counted.subjects)
	}
	present := c.Sentences()
	if present == nil {
		present = []string{"All members are well."}
	}
	if c.Leader != "" {
		present = append(present, c.Leader+" leads.")
	}
	return text + ". Now: " + strings.Join(present, " ")
}
