package print

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestKeysStayWhole: also a key that comes after the rows that decide the widths.
func TestKeysStayWhole(t *testing.T) {
	t.Parallel()
	type row struct {
		Key, Value Bytes
		Revision   int
	}
	for _, prefix := range []string{"a/", "/registry/pods/kube-system/", strings.Repeat("long/", 10)} {
		for _, width := range []int{60, 120} {
			var rows []row
			for i := range measured + 1 {
				rows = append(rows, row{Bytes(fmt.Sprint(prefix, i)), Bytes(strings.Repeat("v", 500)), i})
			}
			var b strings.Builder
			if err := (&Printer{Out: &b, Format: Table, Size: func() (int, int) { return width, 0 }}).Value(rows, 0); err != nil {
				t.Fatal(err)
			}
			words := strings.Fields(b.String())[3:]
			for i, r := range rows {
				if got := words[3*i : 3*i+3]; got[0] != string(r.Key) || !strings.HasPrefix(got[1], "vvvvvvvvvv") || got[2] != fmt.Sprint(i) {
					t.Fatalf("at %d columns, %s is shown as %q", width, r.Key, got)
				}
			}
			for line := range strings.Lines(b.String()) {
				if Width(line) > width {
					t.Fatalf("wider than %d columns: %s", width, line)
				}
			}
		}
	}
}

// onTerminal returns an answer as a terminal of some width shows it.
func onTerminal(t *testing.T, width int, answer any) string {
	t.Helper()
	var b strings.Builder
	p := Printer{Out: &b, Format: Table, Terminal: true, Size: func() (int, int) { return width, 24 }}
	if err := p.Value(answer, 0); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

type memberRow struct {
	Name    string
	State   State
	Address string `spare:"2"`
	Version string `spare:"1"`
	Term    int    `spare:"3"`
	Error   string `head:",omitempty"`
}

func TestSpareColumns(t *testing.T) {
	t.Parallel()
	rows := []memberRow{
		{"node-9090", State{Word: "ok"}, "127.0.0.1:8080", "0.7.0", 2, ""},
		{"node-9091", State{Word: "no answer"}, "127.0.0.1:8081", "0.6.0", 2, ""},
	}
	for width, want := range map[int]string{
		51: `NAME       STATE      ADDRESS         VERSION  TERM
node-9090  ok         127.0.0.1:8080  0.7.0    2
node-9091  no answer  127.0.0.1:8081  0.6.0    2
`,
		50: `NAME       STATE      ADDRESS         VERSION
node-9090  ok         127.0.0.1:8080  0.7.0
node-9091  no answer  127.0.0.1:8081  0.6.0
Not shown: TERM (all 2). '-o json' shows all
columns.
`,
		42: `NAME       STATE      ADDRESS         TERM
node-9090  ok         127.0.0.1:8080  2
node-9091  no answer  127.0.0.1:8081  2
Not shown: VERSION. '-o json' shows all
columns.
`,
	} {
		if got := strings.ReplaceAll(onTerminal(t, width, rows), "`", "'"); got != want {
			t.Errorf("in %d columns:\n%swant\n%s", width, got, want)
		}
	}
}

// TestNoWordIsCut: at any width that has room for the longest word, each word is shown whole, or its column is named as
// missing. That includes the rows after those that decide the widths.
func TestNoWordIsCut(t *testing.T) {
	t.Parallel()
	const long = "kv-%d.kv-headless.production.svc.cluster.local"
	for _, c := range []struct {
		name, lastName string
		count          int
	}{{"node-909%d", "node-909%d", 3}, {long, long, 5}, {"n%d", long, measured + 1}} {
		rows := make([]memberRow, c.count)
		for i := range rows {
			name := fmt.Sprintf(c.name, i)
			rows[i] = memberRow{name, State{Word: "ok"}, name + ":8080", "0.7.0", i, ""}
		}
		name := fmt.Sprintf(c.lastName, c.count)
		rows[c.count-1] = memberRow{name, State{Word: "no answer"}, name + ":8080", "0.7.0", 123456789,
			"cannot reach " + name + ":8080: connection refused"}
		for width := len(name) + len(":8080:") + gap; width < 200; width += 7 {
			shown := onTerminal(t, width, rows)
			for line := range strings.Lines(shown) {
				if Width(line) > width {
					t.Fatalf("wider than %d columns: %s", width, line)
				}
			}
			table, missing, _ := strings.Cut(shown, "Not shown:")
			last, words := rows[c.count-1], strings.Fields(table)
			for title, cell := range map[string]string{"NAME": last.Name, "STATE": last.State.Word, "ERROR": last.Error,
				"ADDRESS": last.Address, "VERSION": last.Version, "TERM": fmt.Sprint(last.Term)} {
				for word := range strings.FieldsSeq(cell) {
					if !slices.Contains(words, word) && !strings.Contains(missing, title) {
						t.Fatalf("in %d columns, %s is missing:\n%s", width, word, shown)
					}
				}
			}
		}
	}
}
