//go:build slow

package lab

import (
	"reflect"
	"strings"
	"testing"

	"kv/node/playground"
)

func TestNotationsThatAreRead(t *testing.T) {
	want := [][]uint64{{2, 2, 7}, {2, 5}}
	for name, text := range map[string]string{
		"lecture notes of MIT 6.824":        "S1:  2  2  7\nS2:  2  5\n",
		"an answer key of UIUC ECE 428":     "S1 : 2, 2, 7\nS2 : 2, 5",
		"a homework of ECE 428":             "P1 2, 2, 7\nP2 2, 5",
		"a review for the exam of ECE 428":  "• S1: 2, 2, 7\n• S2: 2, 5",
		"names of two words":                "Server 1: 2 2 7, Node 2: 2 5",
		"a table":                           "| S1 | 2 | 2 | 7 |\n| S2 | 2 | 5 |   |",
		"boxes":                             "S1 [2][2][7] S2 [2][5]",
		"a table with one cell in a line":   "S1\n2\n2\n7\nS2\n2\n5",
		"a bar after the committed entries": "S1: 2 2 | 7 S2: 2 | 5",
		"a log in two lines":                "n1=2,2,\n7 n2=2,5",
	} {
		got, err := ParseLogs([]string{text})
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

func TestGroupsThatOnlyHelpTheReader(t *testing.T) {
	for text, want := range map[string][]uint64{
		"S1: 1 1 | 2 2":   {1, 1, 2, 2},
		"S1: 1 1 | 1 2 2": {1, 1, 1, 2, 2},
		"S1: 1 | 1 1":     {1, 1, 1},
		"n1=1,1 4,4 5,5":  {1, 1, 4, 4, 5, 5},
	} {
		got, err := ParseLogs([]string{text})
		if err != nil || !reflect.DeepEqual(got, [][]uint64{want}) {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
}

func TestNotationsThatAreRefused(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"term.count, in an exam of MIT 6.824", "S1: 2.1 2.2 7.1\nS2: 2.1 5.1", "more than a term"},
		{"<term, index, command>", "S1: <2, 1, add> <7, 2, ret> S2: <2, 1, add>", "more than a term"},
		{"(index, term)", "S1: [(1,1), (2,2)] S2: [(1,1)]", "pairs of numbers"},
		{"pairs without brackets", "n1=1,1 2,2 n2=1,1", "pairs of numbers"},
		{"term(index)", "S1: 2(1) 2(2) 7(3) S2: 2(1)", "pairs of numbers"},
		{"[index]term", "S1: [1]2 [2]2", "pairs of numbers"},
		{"triples", "S1: (1,1,1) (2,2,5)", "several groups"},
		{"indexes above, in notes of MIT 6.824", "10 11 12\nS1: 2 2 7\nS2: 2 5", "row of indexes"},
		{"indexes below", "S1: 2 2 7\nS2: 2 5\n10 11 12", "several groups"},
		{"the Raft user study", "log index 1 2 3\nleader for term 7 2 2 7\nfollowers 2 5", "lacks the name"},
		{"the letters of figure 7", "(a) 2 2 7\n(b) 2 5", "lacks the name"},
		{"a hole", "S1: | 2 |   | 7 |", "no gaps"},
		{"the current term", "S1: 2 2 7 (8) S2: 2 5 (8)", "several groups"},
		{"the current term first", "S1 (2) 2 2 S2 (2) 2 2", "several groups"},
		{"a log without a name", "n1=2,2 2,2,7", "several groups"},
		{"logs in columns", "S1 S2\n2 2\n2 5", `no terms follow "S1"`},
		{"commands", "S1: 2 x=3 7 y=9", `"x" is not a node`},
	} {
		logs, err := ParseLogs([]string{c.text})
		if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "n1=1,1,4 n2=1,1") {
			t.Errorf("%s: %v, %v", c.name, logs, err)
		}
	}
}

func TestCheckCut(t *testing.T) {
	for _, log := range []string{
		"n2=1,2", "| n2=1,2 n3=1 -y", "| n2=1 2", "| n2=1 | n3=1", `"n2=1 2"`, "S2: 1 2", "|| S2 : [1]", "P2 1, 2",
		"Server 2: 1", "server 2: 1", "| 1 | 2 |", "1,2", "(b) 1 2", "B: 1", "B 1 2", "S2 (leader): 1", "• S2: 1",
		"n2 = 1", "| S2 | 1 |", "n2=", "S2:",
	} {
		if CheckCutLogs(log) == nil {
			t.Errorf("%s is not taken for a log", log)
		}
	}
	for _, other := range []string{
		"| cat", "| head -1", "| n2=1 cat", "| LC_ALL=C sort", "| grep n1=1", "| grep OK:", "| 7z a x", "| (cat)",
		`| C:\bin\jq.exe`, "| tee a:b", "> 1.txt", "> n2=1", "elct n2", "| s3 put",
	} {
		if err := CheckCutLogs(other); err != nil {
			t.Errorf("%s: %v", other, err)
		}
	}
}

func TestPossibleWith(t *testing.T) {
	for text, want := range map[string]int{
		"n1=1,2,2 n2=1,3":                    3,
		"n1=4,4 n2=4,5":                      3,
		"n1=1,2 n2=1,3 n3=1":                 3,
		"n1=1,2 n2=1,3 n3=1,4":               5, // with four nodes, the leader of term 4 has only two votes
		"n1=1,2 n2=1,3 n3=1,4 n4=1":          5,
		"n1=1,2 n2=1,3 n3=1,4 n4=1,5 n5=1":   7,
		"n1=1,2 n2=1,3 n3=1,4 n4=1,5 n5=1,6": 0,
	} {
		logs, err := ParseLogs([]string{text})
		if got := LogsPossibleWith(logs); err != nil || got != want {
			t.Fatalf("%s: got %d, %v; want %d", text, got, err, want)
		}
		for len(logs) < want {
			logs = append(logs, logs[0][:1])
		}
		if warning := (playground.Arrangement{Logs: logs}).Warning(); want > 0 && warning != "" {
			t.Errorf("%v: %s", logs, warning)
		}
	}
}
