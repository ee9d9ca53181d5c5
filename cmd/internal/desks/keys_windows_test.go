//go:build desks

package desks

import (
	"context"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"unicode"
	"unicode/utf16"
	"unsafe"

	"golang.org/x/sys/windows"

	"kv/internal/test/must"
)

// key is a key of the keyboard, as a console reports it.
type key struct {
	virtualKey, character uint16
	controlKeys           uint32
}

var (
	left      = []key{{virtualKey: windows.VK_LEFT}}
	right     = []key{{virtualKey: windows.VK_RIGHT}}
	up        = []key{{virtualKey: windows.VK_UP}}
	down      = []key{{virtualKey: windows.VK_DOWN}}
	home      = []key{{virtualKey: windows.VK_HOME}}
	end       = []key{{virtualKey: windows.VK_END}}
	del       = []key{{virtualKey: windows.VK_DELETE}}
	ctrlLeft  = []key{{virtualKey: windows.VK_LEFT, controlKeys: windows.LEFT_CTRL_PRESSED}}
	backspace = []key{{virtualKey: windows.VK_BACK, character: '\b'}}
	tab       = []key{{virtualKey: windows.VK_TAB, character: '\t'}}
	enter     = []key{{virtualKey: windows.VK_RETURN, character: '\r'}}
)

// ctrl returns Ctrl with a capital letter.
func ctrl(letter uint16) []key {
	return []key{{virtualKey: letter, character: letter - 'A' + 1, controlKeys: windows.LEFT_CTRL_PRESSED}}
}

// text returns the keys that type a text.
func text(s string) (keys []key) {
	for _, unit := range utf16.Encode([]rune(s)) {
		k := key{character: unit}
		if 'a' <= unit && unit <= 'z' {
			k.virtualKey = uint16(unicode.ToUpper(rune(unit)))
		}
		keys = append(keys, k)
	}
	return keys
}

// Each line is typed at the same prompt, and must store its value in the key "color". Wine's console does not draw
// escape sequences, so the test looks at the cluster and not at the screen.
func TestKeys(t *testing.T) {
	if os.Getenv(ownConsole) == "" {
		runInOwnConsole(t)
		return
	}
	d := newDesk(t)
	n1 := d.startNode("n1", "-bootstrap")
	c := openConsole(t)
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	shell := d.command(ctx, "repl", n1.address(), "-timeout", "1m")
	shell.Stdin, shell.Stdout, shell.Stderr = c.in, c.out, c.out
	must.NoError(t, shell.Start())

	for _, line := range []struct {
		name  string
		keys  [][]key
		value string
	}{
		{"Left", [][]key{text("put color rd"), left, text("e")}, "red"},
		{"Right", [][]key{text("put color bue"), left, left, left, right, text("l")}, "blue"},
		{"Home and End", [][]key{text("ut color gre"), home, text("p"), end, text("en")}, "green"},
		{"Up", [][]key{up, up, text("2")}, "blue2"},
		{"Down", [][]key{up, up, up, down, text("2")}, "green2"},
		{"Ctrl-R", [][]key{ctrl('R'), text("red"), end, text("2")}, "red2"},
		{"a suggestion", [][]key{text("put color bl"), right, text("3")}, "blue23"},
		{"Backspace and Delete", [][]key{text("put color pinxyk"), left, left, backspace, del}, "pink"},
		{"Ctrl-Left", [][]key{text("put color brown"), ctrlLeft, text("dark")}, "darkbrown"},
		{"Tab", [][]key{text("pu"), tab, text("color grey")}, "grey"},
		{"Ctrl-C", [][]key{text("put color wrong"), ctrl('C'), text("put color black")}, "black"},
		{"other scripts", [][]key{text("put color grün赤")}, "grün赤"},
	} {
		t.Log(line.name)
		for _, keys := range append(line.keys, enter) {
			c.press(keys)
		}
		n1.expect("get color == " + line.value)
	}
	c.press(ctrl('D'))
	must.NoError(t, shell.Wait())
	if c.isRaw() {
		t.Error("kv has left the console in its raw mode")
	}
}

// ownConsole is the variable that is set in the process of runInOwnConsole.
const ownConsole = "DESKS_OWN_CONSOLE"

// runInOwnConsole runs the test in another process, which has a console without a window. This process may have no
// console, or that of a person.
func runInOwnConsole(t *testing.T) {
	self, err := os.Executable()
	must.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), self, "-test.run=^"+t.Name()+"$", "-kv", *program)
	cmd.Env = append(os.Environ(), ownConsole+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: windows.CREATE_NO_WINDOW}
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
}

// console is the console of this process.
type console struct {
	t       *testing.T
	in, out *os.File
}

func openConsole(t *testing.T) *console {
	open := func(name string) *os.File {
		f, err := os.OpenFile(name, os.O_RDWR, 0)
		must.NoError(t, err)
		t.Cleanup(func() { f.Close() })
		return f
	}
	return &console{t: t, in: open("CONIN$"), out: open("CONOUT$")}
}

// isRaw reports whether the console passes on each key at once, as it does while kv shows its prompt.
func (c *console) isRaw() bool {
	var mode uint32
	must.NoError(c.t, windows.GetConsoleMode(windows.Handle(c.in.Fd()), &mode))
	return mode&windows.ENABLE_LINE_INPUT == 0
}

// keyEvent is an INPUT_RECORD with a KEY_EVENT_RECORD.
type keyEvent struct {
	kind, _                                  uint16
	down                                     int32
	repeats, virtualKey, scanCode, character uint16
	controlKeys                              uint32
}

var writeConsoleInput = windows.NewLazySystemDLL("kernel32.dll").NewProc("WriteConsoleInputW")

// press waits for the prompt, and then presses and releases each key.
func (c *console) press(keys []key) {
	await(c.t, "the prompt", c.isRaw)
	for _, k := range keys {
		pressed := keyEvent{
			kind: windows.KEY_EVENT, down: 1, repeats: 1,
			virtualKey: k.virtualKey, character: k.character, controlKeys: k.controlKeys,
		}
		events := [2]keyEvent{pressed, pressed}
		events[1].down = 0
		var written uint32
		ok, _, err := writeConsoleInput.Call(
			c.in.Fd(), uintptr(unsafe.Pointer(&events)), uintptr(len(events)), uintptr(unsafe.Pointer(&written)))
		if ok == 0 {
			c.t.Fatalf("WriteConsoleInput: %v", err)
		}
	}
}
