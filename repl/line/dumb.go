package line

import (
	"bufio"
	"cmp"
	"io"
	"os"
	"strings"
)

// This file reads lines on a terminal without cursor movement, such as a shell in Emacs. The terminal edits each row
// itself, and drops it after Ctrl-C. There is no history, and a prompt that was printed cannot change.

func isDumb() bool { return os.Getenv("TERM") == "dumb" }

// cutRow is the length, with its line end, to which Linux silently cuts a longer row that the terminal edits.
const cutRow = 4096

// readDumb is Read for a dumb terminal.
func (e *Editor) readDumb(question string) (string, error) {
	e.update(func() {
		e.question, e.typingDumb = question, true
		e.promptDumb()
	})
	defer e.update(func() { e.typingDumb = false })
	in := bufio.NewReader(e.in) // nothing is lost, because the terminal hands out one row at a time
	for text := ""; ; {
		row, err := in.ReadString('\n')
		if err != nil {
			e.write("\n")
			return "", io.EOF
		}
		text += strings.TrimSuffix(strings.TrimSuffix(row, "\n"), "\r") // Windows ends a row with both
		switch {
		case len(row) == cutRow:
			e.write("Nothing has run: this terminal cuts a row after 4095 bytes. Use `put KEY -file FILE`.\n")
			return text, ErrInterrupted
		case question == "" && e.cfg.Unfinished(text):
			text += "\n"
			e.write(e.hintForSecondRow(text) + nextRowPrompt)
		default:
			return text, nil
		}
	}
}

// hintForSecondRow returns a row that says why the first row of a text has not run, such as that a quote is open.
// It returns "" for later rows.
func (e *Editor) hintForSecondRow(text string) string {
	if strings.Count(text, "\n") > 1 {
		return ""
	}
	if hint := e.cfg.Hint(text); hint != "" {
		return hint + "\n"
	}
	return ""
}

// promptDumb prints the output that waits, and the prompt. The caller holds e.mu.
func (e *Editor) promptDumb() {
	e.write(e.above + cmp.Or(e.question, e.prompt))
	e.above = ""
}
