//go:build slow

package keys

import (
	"fmt"
	"strings"
	"testing"
)

func TestHunks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ from, to, want string }{
		{"a", "a", ""},
		{"a", "b", "@@ -1 +1 @@\n-a\n+b\n"},
		{"a", "a\n", "@@ -1 +1,2 @@\n a\n+\n"},
		{`{"a":1,"b":1e3}`, `{"a":2,"b":1e3}`, "@@ -1,4 +1,4 @@\n {\n-  \"a\": 1,\n+  \"a\": 2,\n   \"b\": 1e3\n }\n"},
		{`{"a":1}`, `{"a": 1}`, "@@ -1 +1 @@\n-{\"a\":1}\n+{\"a\": 1}\n"},
	} {
		if got := Hunks([]byte(c.from), []byte(c.to)); got != c.want {
			t.Errorf("%q and %q:\n%s", c.from, c.to, got)
		}
	}
}

// Neither values without a common line nor deep documents take quadratic time or memory.
func TestLargeValues(t *testing.T) {
	t.Parallel()
	var a, b strings.Builder
	for i := range 100_000 {
		fmt.Fprintln(&a, 2*i)
		fmt.Fprintln(&b, 2*i+1)
	}
	deep := func(leaf string) string { return strings.Repeat("[", 9000) + leaf + strings.Repeat("]", 9000) }
	for _, c := range [][2]string{{a.String(), b.String()}, {deep("1"), deep("2")}} {
		if n := len(Hunks([]byte(c[0]), []byte(c[1]))); n < len(c[0]) || n > 4*len(c[0]) {
			t.Errorf("%d bytes for values of %d", n, len(c[0]))
		}
	}
}
