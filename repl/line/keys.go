package line

import (
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	"github.com/chzyer/readline"

	"kv/internal/words"
)

// Keys that readline does not know. They are private code points, which nothing else uses.
const (
	keyText         rune = '\U0010F001' + iota // long text follows, up to another keyText
	keyNewline                                 // Alt-Enter, and a newline in long text
	keyDelete                                  // readline takes it for Ctrl-D (https://github.com/chzyer/readline/issues/148)
	keyBackTab                                 // Shift-Tab
	keyEditor                                  // Ctrl-X Ctrl-E
	keyPreviousWord                            // Ctrl-Left, Alt-B
	keyNextWord                                // Ctrl-Right, Alt-F
	keyKillPrevious                            // Alt-Backspace
	keyClear                                   // Esc, on Windows
	keyKillNext                                // Ctrl-Delete, Alt-D

	ctrlX      = '\x18' // another key follows
	endOfInput = 0      // readline's key when it cannot read
)

// keys has the key for what a terminal sends. \x1bO is the same as \x1b[.
var keys = map[string]rune{
	"\x1b[A": readline.CharPrev, "\x1b[B": readline.CharNext, "\x1b[C": readline.CharForward, "\x1b[D": readline.CharBackward,
	"\x1b[H": readline.CharLineStart, "\x1b[1~": readline.CharLineStart, "\x1b[7~": readline.CharLineStart,
	"\x1b[F": readline.CharLineEnd, "\x1b[4~": readline.CharLineEnd, "\x1b[8~": readline.CharLineEnd,
	"\x1bb": keyPreviousWord, "\x1b[1;5D": keyPreviousWord, "\x1b[1;3D": keyPreviousWord, "\x1b[5D": keyPreviousWord,
	"\x1bf": keyNextWord, "\x1b[1;5C": keyNextWord, "\x1b[1;3C": keyNextWord, "\x1b[5C": keyNextWord,
	"\x1bd": keyKillNext, "\x1b[3;5~": keyKillNext, "\x1b\x7f": keyKillPrevious,
	"\x1b[3~": keyDelete, "\x1b[Z": keyBackTab, "\x1b\r": keyNewline, "\x18\x05": keyEditor,
	"\x1b": readline.CharBell,  // the Esc key
	"\n":   readline.CharEnter, // pressed while a command ran: the terminal has translated it
	"\r\n": readline.CharEnter, // in a paste that is not bracketed
}

// controls are the control characters that readline may get. It would insert most others, takes Ctrl-Space
// for the end of the input, panics after Ctrl-T, and stops the parent process, too, after Ctrl-Z.
const controls = "\x01\x02\x03\x04\x05\x06\x07\x08\t\x0b\x0c\r\x0e\x10\x12\x13\x15\x17\x19\x7f"

// Escape sequences that turn bracketed paste on and off, and those that a terminal then sends around a paste.
const (
	pasteOn, pasteOff     = "\x1b[?2004h", "\x1b[?2004l"
	pasteBegin, pasteDone = "\x1b[200~", "\x1b[201~"
)

var (
	escapeSequence = `\x1b\[\[?[0-9;?]*[@-~]`
	colors         = words.Regexp(escapeSequence)
	// input matches the keys that send several characters, text that came at once, or another key.
	input = words.Regexp(`(?s)` + escapeSequence + `|\x1bO.|\x1b[bfd\r\x7f]|\x18\x05|\r\n|[^\x00-\x1f\x7f]+|.`)
)

// keyReader is what readline reads: the terminal with one character for each key.
type keyReader struct {
	terminal *bursts
	mu       sync.Mutex  // guards terminal and ready; Read holds it while it waits
	ready    string      // translated
	waiting  atomic.Bool // more keys are ready
}

// Read implements io.Reader.
func (k *keyReader) Read(p []byte) (int, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for k.ready == "" {
		sent, err := k.terminal.next()
		if err != nil {
			return 0, err
		}
		k.ready = k.translateAll(sent)
	}
	_, n := utf8.DecodeRuneInString(k.ready)
	copy(p, k.ready[:n])
	k.ready = k.ready[n:]
	k.waiting.Store(k.ready != "")
	return n, nil
}

// translateAll returns what readline gets for a burst. It tells the person if a part of their text is left out.
func (k *keyReader) translateAll(sent string) string {
	var all strings.Builder
	if strings.ContainsRune(sent, utf8.RuneError) {
		k.terminal.warn("Text that is not UTF-8 was left out. Set your terminal's encoding to UTF-8.")
	}
	for sent != "" {
		typed, rest, _ := strings.Cut(sent, pasteBegin)
		var pasted string
		pasted, sent, _ = strings.Cut(rest, pasteDone)
		if strings.ContainsFunc(pasted, isControl) {
			k.terminal.warn("Control characters were left out of the paste. To keep them, use `put KEY -file FILE`.")
		}
		all.WriteString(input().ReplaceAllStringFunc(typed, translate))
		if pasted != "" {
			all.WriteString(asText(pasted))
		}
	}
	return all.String()
}

// takeRow removes the keys up to the next Enter and returns their text, if they have come and are only text. Call it
// while readline does not read.
func (k *keyReader) takeRow() (text string, ok bool) {
	if !k.mu.TryLock() {
		return "", false
	}
	defer k.mu.Unlock()
	row, _, ok := strings.Cut(k.ready, "\r")
	text = strings.ReplaceAll(row, string(keyText), "")
	if !ok || clean(text) != text {
		return "", false
	}
	k.ready = k.ready[len(row)+1:]
	k.waiting.Store(k.ready != "")
	return text, true
}

// pressEnter puts an Enter before the keys that wait.
func (k *keyReader) pressEnter() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.ready = "\r" + k.ready
}

// translate returns what readline gets for a match of input.
func translate(sent string) string {
	key, known := keys[strings.Replace(sent, "\x1bO", "\x1b[", 1)]
	if own, ok := systemKeys[sent]; ok {
		return string(own)
	}
	switch {
	case key == keyEditor:
		return string(key) + "\r" // readline stops reading after Enter only
	case known:
		return string(key)
	case strings.Contains(controls, sent):
		return sent
	case sent[0] < ' ':
		return ""
	case len(sent) < 8:
		return clean(sent)
	}
	// Readline copies the line with every key, and without bracketed paste a terminal sends pasted text as keys.
	return asText(sent)
}

// asText returns the keys that insert a text in one piece.
func asText(text string) string {
	return string(keyText) + strings.ReplaceAll(clean(text), "\n", string(keyNewline)) + string(keyText)
}

// isControl reports whether a character is a control character other than a tab or a line end.
func isControl(r rune) bool {
	return (r < ' ' && !strings.ContainsRune("\t\r\n", r)) || r == '\x7f'
}

// clean removes colors and control characters. Terminals send a newline as \r.
func clean(text string) string {
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(colors.ReplaceAllString(text, ""))
	return strings.Map(func(r rune) rune {
		if isControl(r) || r == utf8.RuneError || (r >= keyText && r <= keyKillNext) {
			return -1
		}
		return r
	}, text)
}
