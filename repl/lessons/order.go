package lessons

import (
	"slices"
)

// order is that in which to take the lessons. Their numbers never change, so a new lesson has the highest one wherever
// it belongs.
var order = []string{
	"election", "no-quorum", "timeout", "split-vote",
	"unknown", "split-brain", "log-repair", "old-log", "own-term", "power-cut",
	"stale-read", "race", "once", "watch", "lock",
	"slow-network", "slow-disk", "full-disk", "one-way-cut", "rolling-restart", "members", "snapshot",
}

// named returns the lesson of the program that has a name, nil if there is none.
func named(name string) *lesson {
	i := slices.IndexFunc(all(), func(l *lesson) bool { return l.name == name })
	if i < 0 {
		return nil
	}
	return all()[i]
}

// position returns the place of a lesson of the program in the order, from 1.
func (l *lesson) position() int { return slices.Index(order, l.name) + 1 }

// next returns the lesson that follows, nil if there is none.
func (l *lesson) next() *lesson {
	if l.number == 0 || l.position() == len(order) {
		return nil
	}
	return named(order[l.position()])
}

// firstOpen returns the first lesson that is not done, or the first one if all are.
func firstOpen(done []string) *lesson {
	i := slices.IndexFunc(order, func(name string) bool { return !slices.Contains(done, name) })
	return named(order[max(i, 0)])
}
