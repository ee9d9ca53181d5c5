//go:build unix

package line

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/creack/pty"
)

// Settings of $EDITOR.
const (
	editorFromAToB  = `edit() { sed s/a/b/ "$1" >"$1.new" && mv "$1.new" "$1"; }; edit`
	editorThatFails = "exit 3;"
)

func editorThatSavesAndFails(*testing.T) string { return `save() { echo b >"$1"; exit 1; }; save` }

// openDevice opens a pseudo-terminal.
func openDevice(t testing.TB, columns, rows int) device {
	t.Helper()
	keys, tty, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	if err := pty.Setsize(tty, &pty.Winsize{Cols: uint16(columns), Rows: uint16(rows)}); err != nil {
		t.Fatal(err)
	}
	settings := "-echo"
	if os.Getenv("TERM") != "dumb" {
		// Tests press keys before the terminal is in raw mode, and it would handle some of them itself.
		settings += " -icrnl -ixon -isig -iexten eof undef erase undef kill undef werase undef rprnt undef"
	}
	stty := exec.Command("stty", strings.Fields(settings)...)
	stty.Stdin = tty
	if message, err := stty.CombinedOutput(); err != nil {
		t.Fatalf("stty: %v, %s", err, message)
	}
	return device{tty: tty, out: tty, keys: keys, shown: keys, close: func() {
		_ = tty.Close()
		_ = keys.Close()
	}}
}

func TestDisableEcho(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 80, 24)
	stty := exec.Command("stty", "echo")
	stty.Stdin = x.tty
	if err := stty.Run(); err != nil {
		t.Fatal(err)
	}
	restore := DisableEcho(x.tty)
	x.press("hidden\n")
	if _, err := x.tty.Read(make([]byte, 100)); err != nil { // until the terminal has handled the keys
		t.Fatal(err)
	}
	restore()
	x.press("shown\n")
	x.wait("shown")
	if strings.Contains(x.output(), "hidden") {
		t.Errorf("the terminal shows %q", x.output())
	}
}
