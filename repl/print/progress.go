package print

import (
	"io"
	"time"

	"github.com/mattn/go-runewidth"
)

const (
	// progressAfter is how long a command runs before a terminal shows its progress, which it then redraws.
	progressAfter, progressRedraw = time.Second, 100 * time.Millisecond
	// progressLog is the time between two lines of progress in a file or a pipe.
	progressLog = 5 * time.Second
)

// Progress returns command.Env.Progress for a command that begins now. A terminal gets one line that is redrawn, and a
// log a line now and then. A program that reads JSON gets none.
func (p *Printer) Progress() func(text string) {
	inPlace := p.canRedraw()
	next, shown := time.Now().Add(progressLog), false
	if inPlace {
		next = time.Now().Add(progressAfter)
	}
	return func(text string) { // an error of the writer comes up again with the answer
		switch now := time.Now(); {
		case text == "" && shown:
			_, _ = io.WriteString(p.Out, "\r\x1b[K")
			shown = false
		case text == "" || now.Before(next):
		case inPlace:
			if width := p.Width(); width > 0 { // a line that wraps cannot be redrawn
				text = runewidth.Truncate(text, width-1, "")
			}
			_, _ = io.WriteString(p.Out, "\r"+text+"\x1b[K")
			next, shown = now.Add(progressRedraw), true
		case p.Format == Table || p.Format == Plain:
			_ = p.Line(text)
			next = now.Add(progressLog)
		}
	}
}
