package waiting

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"kv/repl/command"
	"kv/repl/print"
)

// screen draws the line on a terminal, or in the output of the page. An error of the writer comes up again with the
// answer of the command, so it is ignored here.
type screen struct {
	out *print.Printer
	env *command.Env

	shown  string // "" while the line is not there
	unmute func() // nil unless the echo of the terminal is off
}

// isDumb reports whether the terminal cannot erase what it has printed.
func (s *screen) isDumb() bool { return !s.env.IsGuest() && os.Getenv("TERM") == "dumb" }

// show draws the line. advice, unless it is "", takes the place of the hint that Ctrl-C cancels.
// Long names take several rows, and no word is cut.
func (s *screen) show(text, advice string, waited time.Duration) {
	hint := cmp.Or(advice, "Ctrl-C cancels")
	switch {
	case s.env.IsGuest() && advice == "": // the page has a button to cancel
	case s.env.IsGuest(), s.isDumb(): // each new second would be read out by a screen reader, or take a new row
		text += " (" + hint + ")"
	default:
		text += fmt.Sprintf(" (%d s; %s)", waited/time.Second, hint)
	}
	text = print.Wrap(print.Visible(text), s.out.Width(), 0)
	if text == s.shown {
		return
	}
	// An Enter that is typed ahead would move the cursor, and the wrong row would be erased. A single command leaves
	// the terminal as it is, because it may be a job in the background.
	if s.unmute == nil && s.env.AtPrompt() && s.out.Mute != nil && !s.isDumb() {
		s.unmute = s.out.Mute()
	}
	s.clear()
	if !s.env.IsGuest() && !s.isDumb() {
		_, _ = io.WriteString(s.out.Out, "\r\x1b[K") // the row may show progress, or keys that were typed ahead
	}
	_ = s.out.Line(print.Dim(text))
	s.shown = text
}

// clear removes the rows of the line.
func (s *screen) clear() {
	if s.shown == "" || s.isDumb() {
		return
	}
	rows, width := 0, s.out.Width()
	for row := range strings.SplitSeq(s.shown, "\n") {
		rows++
		if width > 0 && !s.env.IsGuest() { // a word may be wider than the terminal, and that may have shrunk
			rows += max(print.Width(row)-1, 0) / width
		}
	}
	fmt.Fprintf(s.out.Out, "\x1b[%dA\r\x1b[J", rows)
}

// erase removes the line, and gives the terminal back.
func (s *screen) erase() {
	s.clear()
	if s.unmute != nil {
		s.unmute()
	}
	s.shown, s.unmute = "", nil
}
