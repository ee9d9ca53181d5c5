package print

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
)

// canRedraw reports whether printed lines can be replaced. The page's output has a width but no height, and TERM
// says nothing about that output.
func (p *Printer) canRedraw() bool {
	columns, rows := p.size()
	onPage := columns > 0 && rows == 0
	return p.Terminal && (onPage || os.Getenv("TERM") != "dumb")
}

// frames prints answers of which each replaces the one before, if the terminal can do that.
func (p *Printer) frames(all Frames) error {
	inPlace := p.canRedraw() && p.Format == Table
	if inPlace && p.Mute != nil {
		defer p.Mute()()
	}
	clear := ""
	for v, err := range all {
		if err != nil {
			return err
		}
		if !inPlace {
			if err := p.Value(v, 0); err != nil {
				return err
			}
			continue
		}
		var frame bytes.Buffer
		inner := *p
		inner.Out = &frame
		if err := inner.Value(v, 0); err != nil {
			return err
		}
		text, rows := p.screenful(frame.String())
		if _, err := io.WriteString(p.Out, clear+text); err != nil {
			return err
		}
		clear = fmt.Sprintf("\x1b[%dA\r\x1b[J", rows)
	}
	return nil
}

// screenful returns the lines of a text that fit on the terminal, and how many rows they take there: what scrolls off
// the screen cannot be replaced.
func (p *Printer) screenful(text string) (lines string, rows int) {
	columns, height := p.size()
	for line := range strings.SplitSeq(strings.TrimSuffix(text, "\n"), "\n") {
		wrapped := 1
		if columns > 0 {
			wrapped = max(1, (Width(line)+columns-1)/columns)
		}
		if rows > 0 && height > 0 && rows+wrapped >= height {
			break
		}
		lines += line + "\n"
		rows += wrapped
	}
	return lines, rows
}
