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

// Style is how the line appears. An error gets its cause with each style.
type Style int

// The styles.
const (
	Hidden  Style = iota
	Once          // it is printed once, and stays
	Redrawn       // it counts the seconds, and is gone after the wait
)

// eraseRow erases the row of the cursor.
const eraseRow = "\r\x1b[K"

// screen draws the line on a terminal, or in the output of the page. An error of the writer comes up again with the
// answer of the command, so it is ignored here.
//
// Another program may print to the same terminal, as after `kv node &`. So the cursor stays in the row of the line, and
// only the cursor's row is erased: what that program has printed is above it by then. A line of several rows cannot be
// erased in that way, so a single command prints it for good.
type screen struct {
	out   *print.Printer
	env   *command.Env
	style Style

	shown  string // "" while the line is not there
	inRow  bool   // the cursor is in the only row of shown, and not below it
	kept   string // the last line that was printed for good
	unmute func() // nil unless the echo of the terminal is off
}

// isDumb reports whether the terminal cannot erase what it has printed.
func (s *screen) isDumb() bool {
	return s.env.Audience != command.OnPage && os.Getenv("TERM") == "dumb"
}

// show draws the line. advice, unless it is "", takes the place of the hint that Ctrl-C cancels.
// Long names take several rows, and no word is cut.
func (s *screen) show(text, advice string, waited time.Duration) {
	if s.style == Hidden || isInBackground(s.out.Out) {
		s.erase()
		return
	}
	text, hint := print.Visible(text), print.Visible(cmp.Or(advice, "Ctrl-C cancels"))
	still, counting := text+" ("+hint+")", fmt.Sprintf("%s (%d s; %s)", text, waited/time.Second, hint)
	fits := print.Width(counting) < cmp.Or(s.out.Width(), 80)
	switch {
	case s.env.Audience == command.OnPage && advice == "": // the page has a button to cancel
		s.redraw(text, false)
	case s.env.Audience == command.OnPage: // each new second would be read out by a screen reader
		s.redraw(still, false)
	case s.style == Once, s.isDumb(), !fits && s.env.Audience != command.AtPrompt:
		s.keep(still)
	default:
		s.redraw(counting, fits)
	}
}

// keep prints the line for good.
func (s *screen) keep(text string) {
	s.erase()
	if text == s.kept || (s.style == Once && s.kept != "") {
		return
	}
	_ = s.out.Line(print.Dim(text))
	s.kept = text
}

// redraw replaces the line.
func (s *screen) redraw(text string, inRow bool) {
	text = print.Wrap(text, s.out.Width(), 0)
	if text == s.shown {
		return
	}
	// An Enter that is typed ahead would move the cursor, and the wrong row would be erased. A single command leaves
	// the terminal as it is, because it may become a job in the background.
	if s.unmute == nil && s.env.Audience == command.AtPrompt && s.out.Mute != nil {
		s.unmute = s.out.Mute()
	}
	s.clear()
	s.shown, s.inRow = text, inRow
	if s.out.Color {
		text = print.Dim(text)
	}
	if s.env.Audience != command.OnPage {
		text = eraseRow + text // the row may show progress, or keys that were typed ahead
	}
	end := "\n"
	if inRow {
		end = " " // the text of another program would follow here
	}
	_, _ = io.WriteString(s.out.Out, text+end)
}

// clear removes the rows of the line.
func (s *screen) clear() {
	if s.shown == "" || isInBackground(s.out.Out) {
		return
	}
	if s.inRow {
		_, _ = io.WriteString(s.out.Out, eraseRow)
		return
	}
	rows, width := 0, s.out.Width()
	for row := range strings.SplitSeq(s.shown, "\n") {
		rows++
		// A word may be wider than the terminal, and the terminal may have shrunk.
		if width > 0 && s.env.Audience != command.OnPage {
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
