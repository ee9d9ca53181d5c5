//go:build unix

package repl

import (
	"strings"
	"testing"
)

// TestPager: only an answer that does not fit goes to the pager, whole, and only if it is typed at the prompt and ends.
func TestPager(t *testing.T) {
	t.Parallel()
	pager := program(t, `echo "paged $(wc -l | tr -d ' ') lines"; read -r key </dev/tty; [ "$key" = q ]`)
	x := newTerminal(t, 1, "PAGER="+pager)
	x.Press(`put short 1; put long "` + strings.Repeat(`x\n`, 49) + `end"; get short` + "\r")
	x.Wait(`^1\nrevision .*\n.*>$`)
	x.Press("get long\r")
	x.Wait(`> get long\npaged 51 lines$`)
	x.Press("q\r")
	x.Wait(`^paged 51 lines\n.*>$`)
	x.Press("get long\r")
	x.Wait(`(?s)paged.*paged 51 lines$`)
	x.Press("fail\r")
	x.Wait(`^error: pager (.|\n)*\$PAGER(.|\n)*>$`)
	x.Press("get long | cat\r")
	x.Wait(`^x\nend\n.*>$`)
	x.Press("source " + program(t, "get long") + "\r")
	x.Wait(`^x\nend\nrevision .*\n.*>$`)
	x.leave()
}

// TestPagerSettings: less shows colors and UTF-8 whatever else the user has set.
func TestPagerSettings(t *testing.T) {
	t.Parallel()
	pager := program(t, `cat >/dev/null; echo "with $LESS $LESSCHARSET"`)
	x := newTerminal(t, 1, "PAGER="+pager, "LESS=-i", "LESSCHARSET=")
	x.Press("help all\r")
	x.Wait(`^with -R -i utf-8\n.*>$`)
	x.leave()
}
