package lessons

import (
	"fmt"
	"slices"
	"strconv"
)

// chapter is a part of the course.
type chapter struct {
	title, question string
	lessons         []string // names, in the order in which to take them
	challenge       string
}

// chapters are the course. The number of a lesson never changes, so a new lesson has the highest one wherever it
// belongs.
var chapters = []chapter{
	{
		"Leaders and elections", "What does a leader do, and how do the nodes agree on one?",
		[]string{"write", "election", "no-quorum", "timeout", "split-vote"}, "two-leaders",
	},
	{
		"The log", "When is a write safe, and what becomes of one that is not?",
		[]string{"unknown", "split-brain", "log-repair", "old-log", "own-term", "power-cut", "mid-write"},
		"vanish",
	},
	{
		"What clients see", "Which answers can a program rely on while nodes fail?",
		[]string{"stale-read", "race", "once", "watch", "lock"}, "three-answers",
	},
	{
		"Running a cluster", "What do slow networks, bad disks and new machines do to a cluster?",
		[]string{
			"slow-network", "slow-disk", "full-disk", "one-way-cut", "rolling-restart", "members", "snapshot",
			"learner",
		},
		"move",
	},
	{
		"What Raft relies on", "What breaks if a node does not keep Raft's rules?",
		[]string{"lost-write", "lost-vote", "false-log"}, "one-liar",
	},
	{
		"Questions from exams", "Given the logs, what can happen next, and what cannot have happened?",
		[]string{"who-wins", "safe-entries", "high-term"}, "overwrite",
	},
}

// order has the names of all lessons and challenges, in the order in which to take them.
var order = func() []string {
	var names []string
	for _, c := range chapters {
		names = append(append(names, c.lessons...), c.challenge)
	}
	return names
}()

// named returns the lesson of the program that has a name, or a place such as 2.5. It returns nil if there is none.
func named(word string) *lesson {
	for _, l := range all() {
		if l.Name == word || l.place() == word {
			return l
		}
	}
	return nil
}

// position returns the place of a lesson of the program in the order, from 1.
func (l *lesson) position() int { return slices.Index(order, l.Name) + 1 }

// place returns the chapter and the position in it, such as 2.5. A challenge has only the chapter, and a lesson from a
// file has no place.
func (l *lesson) place() string {
	if l.number == 0 {
		return ""
	}
	for i, c := range chapters {
		if c.challenge == l.Name {
			return strconv.Itoa(i + 1)
		}
		if at := slices.Index(c.lessons, l.Name); at >= 0 {
			return fmt.Sprintf("%d.%d", i+1, at+1)
		}
	}
	return ""
}

// next returns the lesson that follows, nil if there is none.
func (l *lesson) next() *lesson {
	if l.number == 0 || l.position() == len(order) {
		return nil
	}
	return named(order[l.position()])
}

// firstOpen returns the first lesson that is not done, or the first one if all are. A challenge that was left out
// comes after all lessons.
func firstOpen(done []string) *lesson {
	open := slices.DeleteFunc(slices.Clone(order), func(name string) bool { return slices.Contains(done, name) })
	if len(open) == 0 {
		return named(order[0])
	}
	isLesson := func(name string) bool { return named(name).Challenge == nil }
	return named(open[max(0, slices.IndexFunc(open, isLesson))])
}
