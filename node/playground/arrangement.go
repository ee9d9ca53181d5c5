package playground

import (
	"cmp"
	"fmt"
	"slices"

	"kv/internal/quorum"
	"kv/internal/words"
	"kv/proto/kverr"
)

// The limits of an Arrangement. A terminal of 80 columns and the page can show such logs.
const (
	MaxArrangedNodes   = 7
	MaxArrangedEntries = 20
	MaxArrangedTerm    = 99
)

// Arrangement is the state in which Arrange starts a cluster.
type Arrangement struct {
	// Logs are those of n1, n2 and so on. Each has the terms of its entries, from index 1. Entry 1 sets up the cluster.
	// Each later entry is a put; see Stores.
	Logs [][]uint64
	// PaperRules makes the nodes elect as in figure 2 of the Raft paper: they ask for no pre-votes, wait for their
	// election timers even if the leader's process has exited, and vote although they know a leader. Unlike in the
	// paper, a leader that reaches no majority still steps down, because hashicorp/raft has no setting against that.
	PaperRules bool
}

// Stores reports whether an entry of the logs stores a value under a key. Entry 7 of term 5 is `put e7 t5`.
func (a Arrangement) Stores(key string, value []byte) bool {
	for _, log := range a.Logs {
		for i := 1; i < len(log); i++ {
			k, v := arrangedPut(uint64(i+1), log[i])
			if k == key && v == string(value) {
				return true
			}
		}
	}
	return false
}

func (a Arrangement) highestTerm() uint64 { return slices.Max(slices.Concat(a.Logs...)) }

// check implements Cluster.CheckArrangement. That logs cannot exist is the more useful answer, so it comes before what
// only kv cannot do.
func (a Arrangement) check() error {
	if err := a.checkLimits(); err != nil {
		return err
	}
	if reason := a.whyImpossible(); reason != "" {
		return kverr.ErrInvalid.Withf("these logs cannot exist. %s", reason)
	}
	if reason := a.whyNotBuildable(); reason != "" {
		return kverr.ErrInvalid.Withf("kv cannot build these logs, because %s. In kv, entry 1 names the members, so "+
			"all logs need the same first entry. That is a limit of kv, and not a rule of Raft. To try the logs, put "+
			"an entry of term 1 before each of them, and add 1 to each index of your question", reason)
	}
	return nil
}

func (a Arrangement) checkLimits() error {
	if len(a.Logs) < 1 || len(a.Logs) > MaxArrangedNodes {
		return kverr.ErrInvalid.Withf("there are %d logs, but 1 to %d are possible", len(a.Logs), MaxArrangedNodes)
	}
	for i, log := range a.Logs {
		if len(log) > MaxArrangedEntries {
			return kverr.ErrInvalid.Withf("the log of %s has %d entries, but the limit is %d",
				allNames[i], len(log), MaxArrangedEntries)
		}
		for _, term := range log {
			if term < 1 || term > MaxArrangedTerm {
				return kverr.ErrInvalid.Withf("the log of %s has the term %d, but terms go from 1 to %d",
					allNames[i], term, MaxArrangedTerm)
			}
		}
	}
	return nil
}

func (a Arrangement) whyNotBuildable() string {
	for i, log := range a.Logs {
		switch {
		case len(log) == 0:
			return "the log of " + allNames[i] + " is empty"
		case log[0] != a.Logs[0][0]:
			return fmt.Sprintf("n1 begins with term %d, and %s with term %d", a.Logs[0][0], allNames[i], log[0])
		}
	}
	return ""
}

// whyImpossible returns the entries that break a rule of Raft, and that rule. It returns "" if it finds none.
//
// Real nodes would not notice most of this. On 1,2,4 beside 1,3,4 they would keep different values for ever.
func (a Arrangement) whyImpossible() string {
	for i, log := range a.Logs {
		if reason := termFalls(namedLog{allNames[i], log}); reason != "" {
			return reason
		}
	}
	for _, rule := range []func(a, b namedLog) string{breaksLogMatching, termBeginsLater} {
		for i, first := range a.Logs {
			for j, second := range a.Logs {
				if reason := rule(namedLog{allNames[i], first}, namedLog{allNames[j], second}); reason != "" {
					return reason
				}
			}
		}
	}
	return ""
}

// namedLog is the log of a node. The entry at index 1 is terms[0].
type namedLog struct {
	node  string
	terms []uint64
}

func termFalls(l namedLog) string {
	for i := 1; i < len(l.terms); i++ {
		if l.terms[i] < l.terms[i-1] {
			return fmt.Sprintf("Entry %d of %s has term %d, but entry %d before it has term %d. Terms in a log never "+
				"decrease: a leader appends only entries of its own term, and has no entry of a later term",
				i+1, l.node, l.terms[i], i, l.terms[i-1])
		}
	}
	return ""
}

func breaksLogMatching(a, b namedLog) string {
	differ := -1 // the first position at which the logs differ
	for i := range min(len(a.terms), len(b.terms)) {
		switch {
		case a.terms[i] != b.terms[i] && differ < 0:
			differ = i
		case a.terms[i] == b.terms[i] && differ >= 0:
			return fmt.Sprintf("Entry %d has term %d on both %s and %s, but entry %d has term %d on %s and term %d "+
				"on %s. By Log Matching, two logs that share an entry also share all entries before it",
				i+1, a.terms[i], a.node, b.node, differ+1, a.terms[differ], a.node, b.terms[differ], b.node)
		}
	}
	return ""
}

// termBeginsLater finds a term whose first entry has a higher index in b than in a.
func termBeginsLater(a, b namedLog) string {
	for i, term := range a.terms {
		if later := slices.Index(b.terms, term); later > i {
			return fmt.Sprintf("Term %d begins at entry %d on %s, but at entry %d on %s. So its leader had an entry "+
				"of term %d at index %d, and also one of term %d. But a term has only one leader (Election Safety), "+
				"and a leader never changes its entries (Leader Append-Only)",
				term, i+1, a.node, later+1, b.node, term, i+1, b.terms[i])
		}
	}
	return ""
}

// Warning says why the leader of some term cannot have had a majority. It is "" if no such term is found, which does
// not prove that Raft can lead to the logs. Nodes repair such logs as they repair any others.
//
// The first entry of a term shows the log with which its leader was elected. Each branch of older terms that is newer
// than that log was kept by some node, which refused its vote. Branches are counted and not nodes, because a later
// leader may have copied an old branch to nodes that did vote.
func (a Arrangement) Warning() string {
	if a.checkLimits() != nil || a.whyImpossible() != "" {
		return ""
	}
	majority := quorum.Majority(len(a.Logs))
	for _, log := range a.Logs {
		for i, term := range log {
			if i > 0 && log[i-1] == term {
				continue
			}
			newer := a.branchesNewerThan(log[:i], term)
			if votes := len(a.Logs) - len(newer); votes < majority {
				return fmt.Sprintf("In a cluster of only these %d nodes, no leader can have won term %d. The log of "+
					"that leader ended with %s. But %s. That leaves at most %d of %d votes. If your question has "+
					"more nodes, add their logs", len(a.Logs), term, lastOf(log[:i]), refusalsOf(newer), votes,
					len(a.Logs))
			}
		}
	}
	return ""
}

// branchesNewerThan cuts all logs before a term, and returns those that are newer than the log of a candidate. It
// leaves out each that is the beginning of another one.
func (a Arrangement) branchesNewerThan(candidate []uint64, term uint64) [][]uint64 {
	var branches [][]uint64
	for _, log := range a.Logs {
		end, _ := slices.BinarySearch(log, term)
		branch := log[:end]
		continues := func(other []uint64) bool { return hasPrefix(other, branch) }
		if isNewer(branch, candidate) && !slices.ContainsFunc(branches, continues) {
			branches = slices.DeleteFunc(branches, func(other []uint64) bool { return hasPrefix(branch, other) })
			branches = append(branches, branch)
		}
	}
	return branches
}

func hasPrefix(log, prefix []uint64) bool {
	return len(prefix) <= len(log) && slices.Equal(log[:len(prefix)], prefix)
}

// isNewer reports whether a voter with the first log refuses a candidate with the second (section 5.4.1 of the paper).
func isNewer(voter, candidate []uint64) bool {
	if len(voter) == 0 || len(candidate) == 0 {
		return len(voter) > 0
	}
	byTerm := cmp.Compare(voter[len(voter)-1], candidate[len(candidate)-1])
	return cmp.Or(byTerm, cmp.Compare(len(voter), len(candidate))) > 0
}

func lastOf(log []uint64) string {
	if len(log) == 0 {
		return "no entry"
	}
	return fmt.Sprintf("entry %d of term %d", len(log), log[len(log)-1])
}

// refusalsOf says that the nodes with some newer logs have refused their votes.
func refusalsOf(newer [][]uint64) string {
	if len(newer) == 1 {
		return fmt.Sprintf("a node with a newer log, which ended with %s, must have refused", lastOf(newer[0]))
	}
	var ends []string
	for _, log := range newer {
		ends = append(ends, lastOf(log))
	}
	return fmt.Sprintf("nodes with newer logs, which ended with %s, must have refused", words.List(ends))
}
