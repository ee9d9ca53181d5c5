package line

import (
	"bufio"
	"cmp"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/chzyer/readline"
	"github.com/mattn/go-runewidth"

	"kv/internal/words"
)

const (
	maxSearched = 10_000 // entries of the history that Ctrl-R searches
	maxHinted   = 4096   // bytes of a text that is parsed again with every key
)

// callbacks are the interfaces through which readline calls the Editor.
type callbacks struct{ *Editor }

func (e *Editor) startReadline() (err error) {
	e.menuWidth = 80
	e.keys = &keyReader{terminal: &bursts{in: bufio.NewReader(e.in), awaitsWord: e.awaitsWord, warn: e.Above}}
	c := callbacks{e}
	e.readline, err = readline.NewEx(&readline.Config{
		Stdin: io.NopCloser(e.keys), Stdout: c, Stderr: c,
		FuncIsTerminal:         func() bool { return true },
		FuncMakeRaw:            e.begin,
		FuncExitRaw:            e.restore,
		FuncGetWidth:           func() int { return e.menuWidth },
		FuncOnWidthChanged:     func(f func()) { e.setWidth = f },
		FuncFilterInputRune:    e.filter,
		Listener:               readline.FuncListener(e.afterKey),
		Painter:                c,
		AutoComplete:           c,
		HistoryLimit:           maxSearched,
		HistorySearchFold:      true,
		DisableAutoSaveHistory: true,
	})
	return err
}

// loadHistory reads what other shells have added, and gives it to readline for Ctrl-R.
func (e *Editor) loadHistory() {
	e.history.load()
	entries := e.history.entries
	e.recalled = len(entries)
	e.readline.ResetHistory()
	_ = e.readline.SaveHistory("") // without an entry, readline panics when a search is canceled
	for _, entry := range entries[max(0, len(entries)-maxSearched):] {
		_ = e.readline.SaveHistory(entry) // in memory
	}
}

var (
	selectKeys     = []rune{readline.CharTab, readline.CharEnter, readline.CharPrev, readline.CharNext, readline.CharBackward, readline.CharForward}
	notInQuestions = []rune{readline.CharTab, readline.CharPrev, readline.CharNext, readline.CharBckSearch, readline.CharFwdSearch}
)

// filter gets each key before readline does, and returns the key for readline. A key that readline does not
// know, or handles otherwise, becomes a bell: it does nothing, and afterKey then changes the line.
//
// The second result must not be false: readline would read on while a command runs.
func (e *Editor) filter(key rune) (rune, bool) {
	op := e.readline.Operation
	if key == keyEditor {
		e.external = true
		key = e.readline.Terminal.ReadRune() // the Enter behind it
	}
	if key != readline.CharPrev && key != readline.CharNext {
		e.recalled = len(e.history.entries)
	}
	text, selecting, change := e.before+e.after, op.IsInCompleteSelectMode(), changes[key]
	switch {
	case key == keyClear && !op.IsNormalMode(): // it only ends the menu or the search
		return readline.CharBell, true
	case selecting && key == keyBackTab:
		return readline.CharBackward, true
	case selecting && !e.external && slices.Contains(selectKeys, key), key == readline.CharForward && e.after != "":
		return key, true
	case e.question != "" && slices.Contains(notInQuestions, key):
		return readline.CharBell, true
	case key == readline.CharTab && e.tabIsText():
		change = func(e *Editor) { e.before += "\t" }
	case key == readline.CharEnter && !e.external && e.question == "" && e.cfg.Unfinished(text):
		rows := e.nextRows()
		e.readline.Terminal.KickRead() // readline stops reading after Enter
		change = func(e *Editor) { e.before += rows }
	case key == readline.CharEnter, key == readline.CharInterrupt, key == readline.CharDelete && text == "", key == endOfInput:
		e.finish(key)
	case key == keyText:
		text := e.readText()
		change = func(e *Editor) { e.insert(text) }
	case change == nil:
		return key, true
	}
	op.ExitSearchMode(false)
	op.ExitCompleteMode(false) // or else readline draws the menu again beside the next line
	if e.change = change; change != nil {
		return readline.CharBell, true
	}
	return key, true
}

// nextRows returns a newline, and the rows of an unfinished text that have come with it, as in a paste that is not
// bracketed. Readline would copy the whole text for each of their keys.
func (e *Editor) nextRows() string {
	rows := "\n"
	for e.after == "" {
		row, ok := e.keys.takeRow()
		if !ok {
			break
		}
		rows += row
		if !e.cfg.Unfinished(e.before + rows) {
			e.keys.pressEnter()
			break
		}
		rows += "\n"
	}
	return rows
}

// tabIsText reports whether a tab is a part of an unfinished text, as in a paste that is not bracketed. In the first row,
// only the keys that wait behind it tell it from the Tab key.
func (e *Editor) tabIsText() bool {
	return (strings.Contains(e.before, "\n") || e.keys.waiting.Load()) && e.cfg.Unfinished(e.before)
}

// awaitsWord reports whether a line has been begun, and ends with a blank or a quote. Any goroutine may call it.
//
// lastText is the text that was typed last. Keys are read ahead of the editor, so the line may still lack that text.
// If the line already has the text, a second copy does not change how the line ends.
func (e *Editor) awaitsWord(lastText string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	typed := e.before + lastText
	begun := e.cfg.Paste != nil && e.question == "" && strings.TrimSpace(typed) != ""
	return begun && strings.ContainsAny(typed[len(typed)-1:], ` '"`)
}

// readText reads what follows keyText.
func (e *Editor) readText() string {
	var text []rune
	for r := e.readline.Terminal.ReadRune(); r != keyText && r != endOfInput; r = e.readline.Terminal.ReadRune() {
		text = append(text, r)
	}
	return strings.ReplaceAll(string(text), string(keyNewline), "\n")
}

// afterKey implements readline.Listener.
func (e *Editor) afterKey(_ []rune, _ int, key rune) (line []rune, cursor int, changed bool) {
	e.update(func() {
		if key == readline.CharBell && e.change != nil {
			e.change(e)
			e.change, changed = nil, true
		}
		// Readline does not draw the line again when it closes a menu without a choice.
		changed = changed || e.below != "" && e.readline.Operation.IsNormalMode()
		line, cursor = []rune(e.before+e.after), utf8.RuneCountInString(e.before)
	})
	return line, cursor, changed
}

// Paint implements readline.Painter. It draws the line, and leaves nothing to draw for readline.
func (c callbacks) Paint(line []rune, cursor int) []rune {
	unknown := c.findUnknown(string(line))
	c.update(func() {
		c.unknown = unknown
		c.before, c.after, c.hint = string(line[:cursor]), string(line[cursor:]), ""
		if c.readline.Operation.IsNormalMode() {
			c.below = ""
			if c.question == "" && c.after == "" && c.before != "" && len(c.before) < maxHinted && !c.keys.waiting.Load() {
				c.hint = cmp.Or(visible(c.suggestion()), c.cfg.Hint(c.before))
			}
		}
	})
	return nil
}

// findUnknown returns the unknown command of a text, if that is to be shown. It does not hold e.mu while it asks,
// because the answer may wait for a goroutine that is printing above the line.
func (e *Editor) findUnknown(text string) mark {
	e.mu.Lock()
	isCommand := e.question == ""
	e.mu.Unlock()
	if !isCommand || !e.cfg.Color || e.cfg.Unknown == nil || len(text) >= maxHinted || e.keys.waiting.Load() {
		return mark{}
	}
	from, to := e.cfg.Unknown(text)
	return mark{text, from, to}
}

// padding matches the blanks behind the last candidate in a row, which would wrap.
var padding = words.Regexp(`  +(\x1b\[0m)?(\n|$)`)

// belowLine matches what readline writes to show a menu or the state of a search.
var belowLine = words.Regexp(`(?s)^\n*\x1b\[J(.*?)\s*\x1b\[\d+A\r?(\x1b\[\d+C)?$`)

// Write implements io.Writer for what readline draws. Only the text below the line is used, because readline
// puts the cursor in wrong places: it does not know the width of emoji, nor that a text has rows, and it moves
// with \b, which at the left edge of tmux goes up a row, so that the output above the line is erased.
func (c callbacks) Write(p []byte) (int, error) {
	text := string(p)
	erases := strings.HasPrefix(text, "\x1b[J\x1b[2K")
	if c.unread == "" && (erases || !strings.HasPrefix(strings.TrimLeft(text, "\n"), "\x1b[J")) {
		return len(p), nil
	}
	c.unread += text // a large menu comes in parts
	if match := belowLine.FindStringSubmatch(c.unread); match != nil {
		c.update(func() {
			c.below, c.unread = padding.ReplaceAllString(match[1], "$1$2"), ""
			c.below = strings.ReplaceAll(c.below, readlineSelection, selection)
			if c.readline.Operation.IsInCompleteMode() {
				c.below = c.menu(c.below)
			}
		})
	}
	return len(p), nil
}

// menu returns the menu that readline has drawn, with the help and the note. The caller holds e.mu.
func (e *Editor) menu(drawn string) string {
	note := ""
	if e.found.Note != "" {
		note = e.found.Note + "\n"
	}
	if !e.found.hasHelp() {
		return note + drawn
	}
	width, height := e.size()
	head, tail := e.texts()
	used, _ := wrap(note+head+tail, width)
	return note + e.found.helpMenu(selectedRow(strings.Split(drawn, "\n")), width, height-len(used))
}

// Do implements readline.AutoCompleter. It returns what completes the word before the cursor, and how many
// characters of the word the menu shows before that. Readline panics if these are wider than their number.
func (c callbacks) Do(line []rune, cursor int) (tails [][]rune, typed int) {
	found := c.cfg.Complete(string(line[:cursor]))
	c.mu.Lock()
	c.found = found
	c.mu.Unlock()
	if len(found.Words) == 0 {
		return nil, 0
	}
	for n := range min(cursor, len(found.Words[0])) + 1 {
		if end := string(line[cursor-n : cursor]); strings.HasPrefix(found.Words[0], end) && widthInMenu(end) <= n {
			typed = n
		}
	}
	c.menuWidth, _ = c.size()
	if found.hasHelp() {
		c.menuWidth = 0 // with room for one candidate in a row, the arrow keys move as the person expects
	}
	for _, tail := range found.Tails {
		tail = c.withinQuotes(string(line[:cursor]), tail, string(line[cursor:]))
		tails = append(tails, []rune(tail))
		c.menuWidth = max(c.menuWidth, typed+widthInMenu(tail)+2)
	}
	c.setWidth() // readline divides by zero if a candidate is wider (https://github.com/chzyer/readline/issues/111)
	return tails, typed
}

// withinQuotes returns the tail to insert between two parts of a line. If the tail closes a quote that the second part
// closes, too, it leaves that quote open.
func (e *Editor) withinQuotes(before, tail, after string) string {
	quote := after[:min(1, len(after))]
	if !strings.ContainsAny(quote, `"'`) || !e.cfg.Unfinished(before) || e.cfg.Unfinished(before+tail) {
		return tail
	}
	tail, endsWithQuote := strings.CutSuffix(strings.TrimSuffix(tail, " "), quote)
	if !endsWithQuote { // it has gone on in the other kind of quotes
		tail += quote
	}
	return tail
}

// widthInMenu returns the width of a text on the screen or by readline's count, whichever is larger. Readline counts a
// tab as four columns.
func widthInMenu(text string) int {
	return max(runewidth.StringWidth(text), readline.Runes{}.WidthAll([]rune(text)))
}
