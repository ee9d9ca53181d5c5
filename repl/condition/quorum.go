package condition

import (
	"fmt"
	"slices"

	"kv/internal/quorum"
	"kv/internal/words"
)

// Quorum is how many voters a cluster has, and how many of them can work together. It is zero if that is not known.
type Quorum struct {
	Voters    int `json:"voters"`
	Reachable int `json:"reachable"`
}

// Needed returns how many voters are a majority.
func (q Quorum) Needed() int { return quorum.Majority(q.Voters) }

// Majority reports whether the cluster can elect a leader and accept writes.
func (q Quorum) Majority() bool { return q.Reachable >= q.Needed() }

// Tolerated returns how many more voters may fail before the majority is lost.
func (q Quorum) Tolerated() int { return max(0, q.Reachable-q.Needed()) }

// String puts the numbers into words.
func (q Quorum) String() string {
	reachable := verb(q.Voters, "is", are(q.Reachable)) // "0 of 1 voter is"
	return fmt.Sprintf("%d of %s %s reachable, %d %s needed",
		q.Reachable, words.Count(q.Voters, "voter"), reachable, q.Needed(), are(q.Needed()))
}

func are(n int) string { return verb(n, "is", "are") }

// verb returns the form of a verb for so many subjects.
func verb(subjects int, singular, plural string) string {
	if subjects == 1 {
		return singular
	}
	return plural
}

// Links reports whether messages pass between two members in both directions. If it is nil, they pass between all.
type Links func(a, b string) bool

// ReachedBy returns a member and those of the running members that are linked to it.
func (linked Links) ReachedBy(member string, running []string) []string {
	return slices.DeleteFunc(slices.Clone(running), func(name string) bool {
		return name != member && linked != nil && !linked(member, name)
	})
}

// Largest returns the running members that the best connected one of them reaches. A leader needs no more than that.
func (linked Links) Largest(running []string) (largest []string) {
	for _, member := range running {
		if reached := linked.ReachedBy(member, running); len(reached) > len(largest) {
			largest = reached
		}
	}
	return largest
}

// Together returns the running voters that can work together, of a cluster with so many voters. These are the ones
// that the leader reaches. If there is no leader, or it reaches no majority and so will not stay, they are the largest
// group.
func (linked Links) Together(running []string, voters int, leader string) []string {
	reached := linked.ReachedBy(leader, running)
	if slices.Contains(running, leader) && (Quorum{voters, len(reached)}).Majority() {
		return reached
	}
	return linked.Largest(running)
}
