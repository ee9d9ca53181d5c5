package print

import (
	"fmt"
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
