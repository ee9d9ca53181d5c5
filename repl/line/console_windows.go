package line

import (
	"bytes"
	"io"
	"os"
	"unsafe"

	"golang.org/x/sys/windows"
)

// This file makes a console of Windows behave as a terminal. See https://learn.microsoft.com/windows/console/.

var (
	kernel32         = windows.NewLazySystemDLL("kernel32.dll")
	readConsoleInput = kernel32.NewProc("ReadConsoleInputW")
)

// Colors, the waiting line and `every` need escape sequences, also in a command that shows no prompt.
func init() {
	obeyEscapes(os.Stdout)
	obeyEscapes(os.Stderr)
}

// obeyEscapes makes a console obey escape sequences, and begin a row after \n. It does nothing to another file.
func obeyEscapes(out *os.File) {
	var mode uint32
	if windows.GetConsoleMode(windows.Handle(out.Fd()), &mode) != nil {
		return
	}
	mode |= windows.ENABLE_PROCESSED_OUTPUT | windows.ENABLE_WRAP_AT_EOL_OUTPUT
	mode |= windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING
	_ = windows.SetConsoleMode(windows.Handle(out.Fd()), mode&^windows.DISABLE_NEWLINE_AUTO_RETURN)
}

// makeRaw makes a console send each key at once, also Ctrl-C, and not show it.
func makeRaw(in, out *os.File) error {
	obeyEscapes(out) // a program may have turned that off
	console := windows.Handle(in.Fd())
	var mode uint32
	if err := windows.GetConsoleMode(console, &mode); err != nil {
		return err
	}
	mode &^= windows.ENABLE_ECHO_INPUT | windows.ENABLE_LINE_INPUT | windows.ENABLE_PROCESSED_INPUT
	mode |= windows.ENABLE_WINDOW_INPUT
	// Only with this flag does the console pass on the brackets of a paste. A legacy console refuses it.
	if windows.SetConsoleMode(console, mode|windows.ENABLE_VIRTUAL_TERMINAL_INPUT) == nil {
		return nil
	}
	return windows.SetConsoleMode(console, mode)
}

// turnOffEcho has nothing to do: a console shows keys only while a program reads them.
func turnOffEcho(*os.File) {}

// keyboard returns what a terminal would send for the keys of a console. It calls resized when the console has a new
// size.
func keyboard(in *os.File, resized func()) io.Reader {
	if isDumb() {
		return in
	}
	return &console{in: in, resized: resized, keys: keyDecoder{clipboard: clipboardText}}
}

// console reads the events of a console, and not its text. The text lacks the arrow keys that were pressed while a
// command ran, and package os would take a Ctrl-Z in it for the end of the input.
type console struct {
	in      *os.File
	resized func()
	keys    keyDecoder
	unread  bytes.Buffer
}

// inputRecord is an INPUT_RECORD. The fields after kind are those of a KEY_EVENT_RECORD.
type inputRecord struct {
	kind, _                           uint16
	down                              int32
	repeats, virtualKey, _, character uint16
	controlKeys                       uint32
}

// Read implements io.Reader. It waits for a key, and takes all that have come with it, so that a paste stays one burst.
func (c *console) Read(p []byte) (int, error) {
	var records [256]inputRecord
	for c.unread.Len() == 0 || (c.unread.Len() < len(p) && c.hasEvents()) {
		var n uint32
		ok, _, err := readConsoleInput.Call(
			c.in.Fd(), uintptr(unsafe.Pointer(&records[0])), uintptr(len(records)), uintptr(unsafe.Pointer(&n)))
		if ok == 0 {
			return 0, os.NewSyscallError("ReadConsoleInput", err)
		}
		for _, r := range records[:n] {
			switch r.kind {
			case windows.KEY_EVENT:
				c.unread.WriteString(c.keys.decode(r))
			case windows.WINDOW_BUFFER_SIZE_EVENT:
				c.resized()
			}
		}
	}
	return c.unread.Read(p)
}

func (c *console) hasEvents() bool {
	var n uint32
	return windows.GetNumberOfConsoleInputEvents(windows.Handle(c.in.Fd()), &n) == nil && n > 0
}
