package line

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"
)

// This file draws the menu of candidates that have help. Readline still knows which candidate is selected.

const (
	// selection marks the selected candidate of a menu. It is reverse video, which needs no colors.
	selection = "\x1b[7m"
	// readlineSelection is how readline marks it.
	readlineSelection = "\x1b[30;47m"
	// helpRows is how many candidates with help are shown at a time, so that half of a small screen stays.
	helpRows = 12
)

// hasHelp reports whether the menu shows one candidate in each row, with its help.
func (c Completion) hasHelp() bool {
	return slices.ContainsFunc(c.Help, func(help string) bool { return help != "" })
}

// helpMenu returns such a menu in at most so many columns and rows. selected is the index of a candidate, -1 for none.
func (c Completion) helpMenu(selected, width, height int) string {
	count := min(len(c.Words), helpRows, height)
	if count < len(c.Words) {
		count = max(1, min(count, height-1)) // a row says that there are more
	}
	column := 0
	for _, word := range c.Words {
		column = max(column, runewidth.StringWidth(word)+2)
	}
	var rows []string
	top := max(0, selected-count+1)
	for i := top; i < top+count; i++ {
		row := c.Words[i]
		if i == selected {
			row = selection + row + "\x1b[0m"
		}
		if i < len(c.Help) && c.Help[i] != "" && column < width-1 {
			row += strings.Repeat(" ", column-runewidth.StringWidth(c.Words[i]))
			row += faint(firstWords(c.Help[i], width-1-column))
		}
		rows = append(rows, row)
	}
	if count < len(c.Words) {
		place := fmt.Sprintf("%d to %d of %d. Type a letter, or press Tab to move on.", top+1, top+count, len(c.Words))
		rows = append(rows, faint(firstWords(place, width-1)))
	}
	return strings.Join(rows, "\n")
}

// firstWords returns as many words of a text as fit into width columns.
func firstWords(text string, width int) string {
	if runewidth.StringWidth(text) <= width {
		return text
	}
	text = runewidth.Truncate(text, width-1, "")
	return text[:strings.LastIndexByte(text, ' ')+1] + "…"
}

// selectedRow returns the index of the row that has the selection, or -1.
func selectedRow(rows []string) int {
	return slices.IndexFunc(rows, func(row string) bool { return strings.Contains(row, selection) })
}
