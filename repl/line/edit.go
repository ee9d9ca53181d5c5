package line

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/chzyer/readline"

	"kv/internal/words"
)

// changes are the keys that readline does not know, or that it handles in another way: for readline a text
// has one row, and a word ends at each letter like ö.
var changes = map[rune]func(e *Editor){
	readline.CharPrev:      func(e *Editor) { e.goRow(-1) },
	readline.CharNext:      func(e *Editor) { e.goRow(1) },
	readline.CharForward:   func(e *Editor) { e.before += e.suggestion() }, // at the end of the text
	readline.CharLineStart: func(e *Editor) { e.moveTo(strings.LastIndexByte(e.before, '\n') + 1) },
	readline.CharLineEnd: func(e *Editor) {
		e.before += e.suggestion()
		row, _, _ := strings.Cut(e.after, "\n")
		e.moveTo(len(e.before + row))
	},
	keyPreviousWord: func(e *Editor) { e.moveTo(len(e.before) - len(lastWord.FindString(e.before))) },
	keyNextWord:     func(e *Editor) { e.moveTo(len(e.before + nextWord.FindString(e.after))) },

	readline.CharCtrlU: func(e *Editor) { e.kill(e.before, "") },
	readline.CharKill:  func(e *Editor) { e.kill("", e.after) },
	readline.CharCtrlW: func(e *Editor) { e.kill(lastArgument.FindString(e.before), "") },
	keyKillPrevious:    func(e *Editor) { e.kill(lastWord.FindString(e.before), "") },
	keyKillNext:        func(e *Editor) { e.kill("", nextWord.FindString(e.after)) },
	keyClear:           func(e *Editor) { e.kill(e.before, e.after) },
	readline.CharCtrlY: func(e *Editor) { e.before += e.killed },

	keyDelete: func(e *Editor) {
		_, size := utf8.DecodeRuneInString(e.after)
		e.after = e.after[size:]
	},
	keyNewline: func(e *Editor) { e.before += "\n" },
	keyBackTab: func(*Editor) {},
	readline.CharCtrlL: func(e *Editor) {
		e.write("\x1b[H\x1b[2J")
		e.shown = frame{}
	},
}

var (
	lastWord     = words.Regexp(`[\pL\pM\pN]*[^\pL\pM\pN]*$`)
	nextWord     = words.Regexp(`^[^\pL\pM\pN]*[\pL\pM\pN]*`)
	lastArgument = words.Regexp(`\S*\s*$`)
)

// moveTo puts the cursor behind so many bytes of the text.
func (e *Editor) moveTo(at int) {
	text := e.before + e.after
	e.before, e.after = text[:at], text[at:]
}

// kill deletes text beside the cursor. Ctrl-Y inserts it again.
func (e *Editor) kill(before, after string) {
	if before+after != "" {
		e.killed = before + after
		e.before, e.after = strings.TrimSuffix(e.before, before), strings.TrimPrefix(e.after, after)
	}
}

// insert inserts text that was pasted. A newline at the end of a complete text is left out, because Enter
// follows anyway.
func (e *Editor) insert(text string) {
	if e.cfg.Paste != nil && e.question == "" {
		text = e.cfg.Paste(e.before, text)
	}
	e.before += text
	if trimmed := strings.TrimRight(e.before, "\n"); trimmed != e.before && e.after == "" && !e.cfg.Unfinished(trimmed) {
		e.before = trimmed
	}
}

// goRow moves the cursor a row up (-1) or down (1). Beyond the text it shows another entry of the history.
func (e *Editor) goRow(step int) {
	rows := strings.SplitAfter(e.before+e.after, "\n")
	row := strings.Count(e.before, "\n") + step
	if row < 0 || row >= len(rows) {
		e.recall(step)
		return
	}
	column := utf8.RuneCountInString(e.before[strings.LastIndexByte(e.before, '\n')+1:])
	target := []rune(strings.TrimSuffix(rows[row], "\n"))
	e.moveTo(len(strings.Join(rows[:row], "") + string(target[:min(column, len(target))])))
}

// recall shows the next entry of the history that begins with the text that was typed before the first Up.
// Behind the newest one it shows that text.
func (e *Editor) recall(step int) {
	shown, entries := e.before+e.after, e.history.entries
	if e.recalled == len(entries) {
		e.typed = shown
	}
	for i := e.recalled + step; i >= 0 && i < len(entries); i += step {
		if strings.HasPrefix(entries[i], e.typed) && entries[i] != shown {
			e.recalled, e.before, e.after = i, entries[i], ""
			return
		}
	}
	if step > 0 {
		e.recalled, e.before, e.after = len(entries), e.typed, ""
	}
}

// suggestion returns how the newest entry that begins with the text continues.
func (e *Editor) suggestion() string {
	if e.question != "" || e.after != "" || strings.TrimSpace(e.before) == "" {
		return ""
	}
	for _, entry := range slices.Backward(e.history.entries) {
		if rest, ok := strings.CutPrefix(entry, e.before); ok && rest != "" && !strings.Contains(entry, "\n") {
			return rest
		}
	}
	return ""
}
