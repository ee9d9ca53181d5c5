package line

import (
	"runtime"
	"strings"
	"unicode/utf16"
	"unsafe"

	"github.com/chzyer/readline"
	"golang.org/x/sys/windows"
)

// systemKeys adds to keys what people know from cmd.exe and PowerShell.
var systemKeys = map[string]rune{
	"\x1b":      keyClear,           // Esc
	"\b":        keyKillPrevious,    // Ctrl-Backspace; Backspace itself is \x7f
	"\x1b[1;5H": readline.CharCtrlU, // Ctrl-Home
	"\x1b[1;5F": readline.CharKill,  // Ctrl-End
	"\x1b[19~":  readline.CharPrev,  // F8
}

// sequences has what a terminal sends for a virtual key: alone, and with Ctrl.
var sequences = map[uint16]struct{ alone, ctrl string }{
	windows.VK_UP:     {"\x1b[A", ""},
	windows.VK_DOWN:   {"\x1b[B", ""},
	windows.VK_RIGHT:  {"\x1b[C", "\x1b[1;5C"},
	windows.VK_LEFT:   {"\x1b[D", "\x1b[1;5D"},
	windows.VK_HOME:   {"\x1b[H", "\x1b[1;5H"},
	windows.VK_END:    {"\x1b[F", "\x1b[1;5F"},
	windows.VK_DELETE: {"\x1b[3~", "\x1b[3;5~"},
	windows.VK_F8:     {"\x1b[19~", ""},
	windows.VK_BACK:   {"\x7f", "\b"},
	windows.VK_ESCAPE: {"\x1b", ""},
}

const ctrlV = '\x16'

// keyDecoder turns the key events of a console into what a terminal sends. At the prompt, most consoles do that
// themselves, and each of their events has one character of a sequence and no virtual key.
type keyDecoder struct {
	clipboard func() string
	high      rune // the first half of a surrogate pair, 0 for none
}

// decode returns the text for an event, "" for none.
func (d *keyDecoder) decode(r inputRecord) string {
	if r.down == 0 {
		if r.virtualKey == windows.VK_MENU { // Alt with digits of the keypad types a character when Alt is released
			return d.text(rune(r.character))
		}
		return ""
	}
	ctrl := r.controlKeys&(windows.LEFT_CTRL_PRESSED|windows.RIGHT_CTRL_PRESSED) != 0
	alt := r.controlKeys&(windows.LEFT_ALT_PRESSED|windows.RIGHT_ALT_PRESSED) != 0
	sequence, isSpecial := sequences[r.virtualKey]
	var sent string
	switch {
	case isSpecial && ctrl:
		sent = sequence.ctrl
	case isSpecial && alt && r.character == 0: // a digit of the keypad, with Num Lock off
	case isSpecial:
		sent = sequence.alone
	case r.virtualKey == windows.VK_TAB && r.controlKeys&windows.SHIFT_PRESSED != 0:
		sent = "\x1b[Z"
	case r.character == ctrlV: // Windows Terminal pastes by itself, but the older console window does not
		return pasteBegin + strings.ReplaceAll(d.clipboard(), pasteDone, "") + pasteDone
	default:
		sent = d.text(rune(r.character))
	}
	if _, known := keys["\x1b"+sent]; known && sent != "" && alt && !ctrl { // Alt with Ctrl is AltGr
		sent = "\x1b" + sent
	}
	return strings.Repeat(sent, max(1, int(r.repeats)))
}

// text returns the character that a unit of UTF-16 completes, "" for none.
func (d *keyDecoder) text(unit rune) string {
	switch {
	case unit == 0: // a key such as Shift
		return ""
	case !utf16.IsSurrogate(unit):
		d.high = 0
		return string(unit)
	case d.high == 0:
		d.high = unit
		return ""
	}
	whole := utf16.DecodeRune(d.high, unit)
	d.high = 0
	return string(whole)
}

var (
	user32           = windows.NewLazySystemDLL("user32.dll")
	openClipboard    = user32.NewProc("OpenClipboard")
	closeClipboard   = user32.NewProc("CloseClipboard")
	getClipboardData = user32.NewProc("GetClipboardData")
	globalLock       = kernel32.NewProc("GlobalLock")
	globalUnlock     = kernel32.NewProc("GlobalUnlock")
	globalSize       = kernel32.NewProc("GlobalSize")
	moveMemory       = kernel32.NewProc("RtlMoveMemory")
)

// clipboardText returns the text in the clipboard, "" if it has none or cannot be read.
func clipboardText() string {
	const unicodeText = 13 // CF_UNICODETEXT
	runtime.LockOSThread() // the clipboard is open for one thread
	defer runtime.UnlockOSThread()
	if user32.Load() != nil { // as on Nano Server
		return ""
	}
	if ok, _, _ := openClipboard.Call(0); ok == 0 {
		return ""
	}
	defer closeClipboard.Call()
	data, _, _ := getClipboardData.Call(unicodeText)
	if data == 0 {
		return ""
	}
	address, _, _ := globalLock.Call(data)
	if address == 0 {
		return ""
	}
	defer globalUnlock.Call(data)
	size, _, _ := globalSize.Call(data)
	text := make([]uint16, size/2+1)
	_, _, _ = moveMemory.Call(uintptr(unsafe.Pointer(&text[0])), address, size)
	return windows.UTF16ToString(text)
}
