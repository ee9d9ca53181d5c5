package background

import (
	"fmt"
	"strings"
	"testing"
)

func TestQueueIsBounded(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ lines, bytes, kept int }{
		{mostLines, 10, mostLines},
		{mostLines + 7, 10, mostLines},
		{10, mostBytes / 3, 3},
		{2, 2 * mostBytes, 1},
	} {
		var w Watches
		for i := range c.lines {
			fmt.Fprintf(queue{Watches: &w}, "%-9d%s\n", i, strings.Repeat("v", c.bytes-10))
		}
		shown := strings.Split(strings.TrimSuffix(w.Take(), "\n"), "\n")
		if dropped := c.lines - c.kept; dropped > 0 {
			if !strings.HasPrefix(shown[0], fmt.Sprintf("(%d earlier change", dropped)) {
				t.Errorf("%+v: the first line is %.60q", c, shown[0])
			}
			shown = shown[1:]
		}
		if len(shown) != c.kept || !strings.HasPrefix(shown[c.kept-1], fmt.Sprint(c.lines-1, " ")) {
			t.Errorf("%+v: %d lines are shown, and the last is %.20q", c, len(shown), shown[len(shown)-1])
		}
		if again := w.Take(); again != "" {
			t.Errorf("%+v: %.60q is shown again", c, again)
		}
	}
}
