//go:build slow

package keys_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

// An import that would leave old elements in a list is refused, and works after the lines that it shows.
func TestImportLeavesNoOldElements(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	many := "m: [" + strings.Repeat("x,", 1100) + "]\n" // which are compared in one range, not one by one
	for i, c := range []struct{ before, after, old string }{
		{"r: [db2, db3, db4]", "r: [db2, db4]", "r/2"},
		{"r: [a, b]\nr-x: 1\nr0: 2", "r: []", "r/0 r/1"},
		{"r: []\nr-x: [1]", "r: [a]\nr-x: [1]", "r"},
		{"r: [{h: a, tls: on}, {h: b}]", "r: [{h: b}]", "r/0/tls r/1/h"},
		{"a: [1, 2]\nr: [[1, 2]]", "a: [1]\nr: [[1]]", "a/1 r/0/1"},
		{many + "a: [1, 2]\nz: [1, 2]", many + "a: [1]\nz: [1]", "a/1 z/1"},
		{"r: [a]\nbase: [1, 2]\nr/note: x", "r: [b, c]", ""},
		{"r: {0: a, 1: b}", "r: {0: a}", ""},
	} {
		prefix := fmt.Sprint("p", i, "/")
		load := func(file string) (int, string) {
			s.Env.In = strings.NewReader(file)
			return run(t, s, "import - "+prefix+" -format yaml")
		}
		if code, text := load(c.before); code != print.ExitOK {
			t.Fatal(text)
		}
		must(t, s, "put "+prefix+"r/9 leased -ttl 1h")
		before := must(t, s, "list "+prefix)
		code, text := load(c.after)
		if c.old != "" && (code != print.ExitUsage || must(t, s, "list "+prefix) != before) {
			t.Errorf("%.60q: exit code %d, or keys have changed: %s", c.after, code, text)
		}
		var deleted []string
		for line := range strings.Lines(text) {
			key, isDelete := strings.CutPrefix(strings.TrimSpace(line), "delete "+prefix)
			if isDelete {
				must(t, s, line)
				deleted = append(deleted, key)
			}
		}
		if code, text = load(c.after); code != print.ExitOK || !slices.Equal(deleted, strings.Fields(c.old)) {
			t.Errorf("%.60q: deleted %q, want %s; then exit code %d: %s", c.after, deleted, c.old, code, text)
		}
	}
}

func TestPruneDeletesOldElements(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	must(t, s, "put p/r/0 a; put p/r/1 b")
	s.Env.In = strings.NewReader("r: [b]")
	must(t, s, "import - p/ -prune -y; expect list p/ -count == 1")
}
