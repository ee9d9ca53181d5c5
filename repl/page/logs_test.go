//go:build slow

package page

import (
	"testing"

	"kv/node/playground"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/builtin/trace"
)

// logWith returns a log whose entries have these terms.
func logWith(commit uint64, terms ...uint64) *kvv1.LogEntriesResponse {
	log := &kvv1.LogEntriesResponse{LastIndex: uint64(len(terms)), CommitIndex: commit, AppliedIndex: commit}
	for i, term := range terms {
		log.Entries = append(log.Entries, &kvv1.LogEntry{Index: uint64(i + 1), Term: term})
	}
	return log
}

// Outside a playground, only the logs of the others tell what n1 has stored after its last answer. n1 has led term 2.
func TestLogOfSilentMember(t *testing.T) {
	for _, c := range []struct {
		name       string
		own, other *kvv1.LogEntriesResponse
		want       position
	}{
		{"another leader has committed its entry", logWith(1, 1, 2), logWith(3, 1, 2, 3), position{2, 2}},
		{"it has added an entry since", logWith(1, 1, 2), logWith(4, 1, 2, 2, 3), position{3, 2}},
		{"its entries were overwritten", logWith(1, 1, 3), logWith(1, 1, 2, 2, 2), position{2, 3}},
	} {
		s := &seen{shared: sharedWith("n1", c.other, []trace.Term{{Member: "n1", Term: 2}})}
		got := new(collector).logOfAbsent(s, logOf(c.own), playground.NodeInfo{})
		if endOf(got.Log) != c.want || got.Last != c.want.Index || got.Commit != 1 || got.Applied != 1 {
			t.Errorf("%s: the log is %+v", c.name, got)
		}
	}
}
