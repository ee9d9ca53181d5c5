package line

import (
	"testing"
	"unsafe"

	"github.com/chzyer/readline"
	"golang.org/x/sys/windows"
)

func TestKeysOfAConsole(t *testing.T) {
	t.Parallel()
	if size := unsafe.Sizeof(inputRecord{}); size != 20 {
		t.Fatalf("an INPUT_RECORD has 20 bytes, not %d", size)
	}
	const ctrl, alt = windows.LEFT_CTRL_PRESSED, windows.LEFT_ALT_PRESSED
	press := func(key, character uint16, with uint32) []inputRecord {
		r := inputRecord{repeats: 1, virtualKey: key, character: character, controlKeys: with}
		down := r
		down.down = 1
		return []inputRecord{down, r}
	}
	for name, c := range map[string]struct {
		events []inputRecord
		want   string
	}{
		"Left":           {press(windows.VK_LEFT, 0, 0), string(rune(readline.CharBackward))},
		"Ctrl-Left":      {press(windows.VK_LEFT, 0, ctrl), string(keyPreviousWord)},
		"Ctrl-Home":      {press(windows.VK_HOME, 0, ctrl), string(rune(readline.CharCtrlU))},
		"Backspace":      {press(windows.VK_BACK, '\b', 0), "\x7f"},
		"Ctrl-Backspace": {press(windows.VK_BACK, 0x7f, ctrl), string(keyKillPrevious)},
		"Alt-Backspace":  {press(windows.VK_BACK, '\b', alt), string(keyKillPrevious)},
		"Shift-Tab":      {press(windows.VK_TAB, '\t', windows.SHIFT_PRESSED), string(keyBackTab)},
		"Esc":            {press(windows.VK_ESCAPE, 0x1b, 0), string(keyClear)},
		"Alt-B":          {press('B', 'b', alt), string(keyPreviousWord)},
		"AltGr-Q":        {press('Q', '@', ctrl|windows.RIGHT_ALT_PRESSED), "@"},
		"Ctrl-Z":         {press('Z', 0x1a, ctrl), ""},
		"Ctrl-V":         {press('V', ctrlV, ctrl), asText("a\nb")},
		"Shift":          {press(windows.VK_SHIFT, 0, windows.SHIFT_PRESSED), ""},
		"Alt with 0228":  {[]inputRecord{{virtualKey: windows.VK_MENU, character: 'ä'}}, "ä"},
		"a held key":     {[]inputRecord{{down: 1, repeats: 3, character: 'a'}}, "aaa"},
		"an emoji":       {append(press(0, 0xd83d, 0), press(0, 0xde00, 0)...), "😀"},
	} {
		decoder, sent := keyDecoder{clipboard: func() string { return "a\r\nb" }}, ""
		for _, event := range c.events {
			sent += decoder.decode(event)
		}
		if got := new(keyReader).translateAll(sent); got != c.want {
			t.Errorf("%s sends %q, which becomes %q; want %q", name, sent, got, c.want)
		}
	}
}
