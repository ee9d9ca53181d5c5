//go:build slow

package keys_test

import (
	"strings"
	"testing"

	"kv/repl/shelltest/transcript"
)

// TestHistoryOnTerminal: versions that a table would cut are shown by their changes.
func TestHistoryOnTerminal(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	s.Out.Size = func() (int, int) { return 60, 24 }
	long := strings.Repeat("x", 40)
	put := func(n string) string { return `put k '{"name":"` + long + `","n":` + n + `}';` }
	must(t, s, put("1")+put("2")+put("2")+"delete k; put k short; put other 1")
	want := `put     revision 6  version 1  MOMENT
 short
delete  revision 5  MOMENT
put     revision 4  version 3  MOMENT
@@ the same value @@
put     revision 3  version 2  MOMENT
@@ -1,4 +1,4 @@
 {
   "name": "` + long + `",
-  "n": 1
+  "n": 2
 }
put     revision 2  version 1  MOMENT
 {
   "name": "` + long + `",
   "n": 1
 }
`
	if got := must(t, s, "history k"); transcript.Mask(got) != transcript.Mask(want) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got := must(t, s, "history other"); !strings.HasPrefix(got, "REV") {
		t.Errorf("a short value is not in a table:\n%s", got)
	}
}
