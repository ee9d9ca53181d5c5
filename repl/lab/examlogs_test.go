//go:build slow

package lab

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"kv/node/playground"
	"kv/repl/print"
)

// TestLogsAsPeopleCopyThem: a vertical bar separates the arguments here, as the shell has split them.
func TestLogsAsPeopleCopyThem(t *testing.T) {
	want := [][]uint64{{1, 1, 14}, {1, 2}}
	for _, line := range []string{
		"n1=1,1,14|n2=1,2",
		"n1=1 1 14|n2=1 2",
		"n1=1|1|14|n2=1|2",
		"n1=1,|1,|14,|n2=1,|2",
		"n1|=|1,1,14|n2|=|1,2",
		"n2=1,2|n1=1,1,14",
		"N1=1,1,14;N2=1,2",
		"S1:|[1,|1,|14]|S2:|[1,|2]",
		"s1: (1 1 14)\r\ns2:\t(1\u00a02)\n",
		"“n1=1|1|14”|“n2=1|2”",
	} {
		got, err := ParseLogs(strings.Split(line, "|"))
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v, %v", line, got, err)
		}
	}
}

func TestSlipsInLogs(t *testing.T) {
	for line, want := range map[string]string{
		"":                                "give a log for each node",
		"1,1,4 1,1":                       `"1,1,4 1,1" lacks the name of a node`,
		"1,1 n2=1":                        `"1,1" lacks the name of a node`,
		"n1=1 b 1":                        `"b" in the log of n1 is not a term`,
		"a=1 b=1":                         `"a" is not a node`,
		"n0=1 n1=1":                       `"n0" is not a node`,
		"n1=1 n8=1":                       `"n8" is not a node`,
		"n1=1 n3=1":                       "the log of n2 is missing",
		"n1=1 s1=1":                       "n1 has two logs",
		"n1=1,,2":                         "no term between two commas",
		"n1=1114":                         `"1114" in the log of n1 is not a term from 1 to 99`,
		"n1=0,1":                          `"0" in the log of n1`,
		"n1=1,-1":                         `"-1" in the log of n1`,
		"n1=1.1,2.1":                      `"1.1" in the log of n1`,
		"n1=" + strings.Repeat("9", 1000): `"999999999999999999999999…"`,
		"n1=" + strings.Repeat("1,", 21):  "more than 20 entries",
		strings.Repeat("n1=1 ", 8):        "the limit is 7 nodes",
	} {
		_, err := ParseLogs(strings.Fields(line))
		usage, isUsage := errors.AsType[*print.UsageError](err)
		if !isUsage || !strings.Contains(usage.Text, want) || !strings.HasSuffix(usage.Text, "n1=1,1,4 n2=1,1") {
			t.Errorf("%.40q: %v", line, err)
		}
	}
}

// FuzzParse: what is accepted is within the limits, and means the same in the usual form.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"n1=1,1,4 n2=1", "S2: [1 2] s1=", "n1=1,,2", "=:", "P1 (1,1) (2,1)"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_ = CheckCutLogs(text) // it must not panic
		logs, err := ParseLogs([]string{text})
		if err != nil {
			return
		}
		var usual []string
		for i, log := range logs {
			if len(log) > playground.MaxArrangedEntries || i >= playground.MaxArrangedNodes {
				t.Fatalf("%q is past a limit: %v", text, logs)
			}
			usual = append(usual, fmt.Sprintf("n%d=%v", i+1, log))
		}
		if again, err := ParseLogs(usual); err != nil || !reflect.DeepEqual(again, logs) {
			t.Fatalf("%q is %v, but %q is %v, %v", text, logs, usual, again, err)
		}
	})
}
