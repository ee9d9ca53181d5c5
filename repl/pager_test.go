//go:build slow

package repl

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kv/repl/shelltest/ptytest"
)

// TestPager: only an answer that does not fit goes to the pager, whole, and only if it is typed at the prompt and ends.
func TestPager(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 1, ptytest.PathWith(t, "pager", "cat"), "PAGER=pager")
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
	script := filepath.Join(t.TempDir(), "script.kv")
	if err := os.WriteFile(script, []byte("get long\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	x.Press("source " + script + "\r")
	x.Wait(`^x\nend\nrevision .*\n.*>$`)
	x.leave()
}

// TestPagerSettings: less shows colors and UTF-8 whatever else the user has set.
func TestPagerSettings(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 1, ptytest.PathWith(t, "settings-of-less"), "PAGER=settings-of-less", "LESS=-i", "LESSCHARSET=")
	x.Press("help all\r")
	x.Wait(`^with -R -i utf-8\n.*>$`)
	x.leave()
}
