package print_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kv/repl/print"
)

func TestProgress(t *testing.T) {
	t.Setenv("TERM", "xterm")
	for _, c := range []struct {
		printer print.Printer
		pause   time.Duration
		want    string
	}{
		{print.Printer{Format: print.Table, Terminal: true}, 100 * time.Millisecond, ""},
		{print.Printer{Format: print.Table, Terminal: true}, 600 * time.Millisecond, "\r2 keys\x1b[K\r3 keys\x1b[K\r\x1b[K"},
		{print.Printer{Format: print.Plain}, 3 * time.Second, "2 keys\n"},
		{print.Printer{Format: print.JSON}, time.Minute, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			c.printer.Out = &out
			show := c.printer.Progress()
			for n := range 3 {
				time.Sleep(c.pause)
				show(fmt.Sprint(n+1, " keys"))
			}
			if show(""); out.String() != c.want {
				t.Errorf("%s with pauses of %s: %q, want %q", c.printer.Format, c.pause, out.String(), c.want)
			}
		})
	}
}
