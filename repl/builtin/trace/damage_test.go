//go:build slow

package trace

import (
	"strings"
	"testing"
	"time"

	"kv/repl/print"
)

// rivals is a record in which n1 and n3 lead term 3.
const rivals = elected + `
	5   - fault-began fault=lie n2 disk
	6   n1 role Role=follower Term=2
	7   n1 role Role=leader Term=3
	8   n3 role Role=leader Term=3
	8.1 - two-leaders Term=3 Peer=n3 Other=n1
`

func TestWhyAfterLie(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ events, want string }{
		"two leaders": {rivals, "n3 became leader in term 3. n3 was elected in term 3, and so was n1"},
		"the second leader ends": {
			rivals + "9 - action Action=kill Peer=n3", "n1 became leader in term 3. n3 was elected in term 3, and so",
		},
		"the second leader is not reported yet": {
			strings.Split(rivals, "8.1")[0], "The last leader that is recorded before it is n1, in term 3.",
		},
		"the term falls": {elected + `
			5 - fault-began fault=lie n3 disk
			6 n1 role Role=leader Term=5
			7 - action Action=kill Peer=n1
			8 n3 role Role=leader Term=3`, "n3 became leader in term 3. The last leader that is recorded before it"},
		"the leader diverges": {elected + `
			5 - fault-began fault=lie n3 log
			6 - diverged Peer=n1`, "n1, the leader of term 2, stopped to protect its data."},
	} {
		r := recordOf(t, "n1 n2 n3", "", c.events)
		if got := strings.Join(whyElection(r).withDamage(r).Summary, " "); !strings.Contains(got, c.want) {
			t.Errorf("%s: why says %q", name, got)
		}
	}
}

func TestNoGapWhileRivalLeads(t *testing.T) {
	t.Parallel()
	line := timelineOf(recordOf(t, "n1 n2 n3", "", rivals+"9 - action Action=kill Peer=n3"), time.Minute)
	if len(line.Gaps) > 0 || len(line.Leaders) != 3 {
		t.Errorf("the timeline is\n%s", line.Draw(80))
	}
}

// TestLogAfterLie: a majority lacks the entries 2 and 3 of n1. After a lie, that does not prove them uncommitted.
func TestLogAfterLie(t *testing.T) {
	t.Parallel()
	r := recordOf(t, "n1 n2 n3", "", elected+`
		5 - fault-began fault=lie n2 disk
		8 - committed-lost Index=2 Count=1 LogTerm=2 Term=3 Peer=n3 Other=n1`)
	entries := []entry{{Index: 2, Term: 2, State: maybeCommitted}, {Index: 3, Term: 2, State: maybeCommitted}}
	all := logs{
		{Member: "n1", Answered: true, Last: 3, Entries: entries},
		{Member: "n2", Answered: true, Last: 1}, {Member: "n3", Answered: true, Last: 1},
	}
	r.markLost("n1", entries)
	all.markUncommitted(entries, r.members, r)
	drawn := print.Uncolored(all.Draw(80))
	if entries[0].State != committedLost || entries[1].State != maybeCommitted || !strings.Contains(drawn, "2×") {
		t.Errorf("the entries are %v, and drawn as\n%s", entries, drawn)
	}
}
