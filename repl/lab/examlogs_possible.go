package lab

import (
	"cmp"
	"slices"

	"kv/node/playground"
)

// LogsPossibleWith returns a number of nodes with which Raft can lead to the logs, if the additional nodes have only
// entry 1. It returns 0 if that number is above the limit of an arrangement. Fewer nodes may be enough, too. The logs
// must have passed playground.Cluster.CheckArrangement.
//
// The proof is a history in which no entry is overwritten. In each term, the node with the most entries of that term
// leads, and sends each other node as many of them as that node has in the end. So at the election for a term, each
// node has exactly its entries of earlier terms. Only the nodes whose log is newer then refuse their votes, and the
// cluster has to be so large that they are a minority.
func LogsPossibleWith(logs [][]uint64) int {
	nodes := len(logs)
	for _, log := range logs {
		for i := 1; i < len(log); i++ {
			if log[i] != log[i-1] {
				nodes = max(nodes, 2*refusals(logs, log[:i], log[i])+1)
			}
		}
	}
	if nodes > playground.MaxArrangedNodes {
		return 0
	}
	return nodes
}

// refusals counts the logs whose entries before a term are newer than the log of the candidate for that term.
func refusals(logs [][]uint64, candidate []uint64, term uint64) int {
	count := 0
	for _, log := range logs {
		length, _ := slices.BinarySearch(log, term)
		byTerm := cmp.Compare(log[length-1], candidate[len(candidate)-1])
		if cmp.Or(byTerm, cmp.Compare(length, len(candidate))) > 0 {
			count++
		}
	}
	return count
}
