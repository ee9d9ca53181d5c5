package print

import (
	"regexp"
	"strings"

	"github.com/mattn/go-runewidth"
)

// Width returns the number of columns that a text takes on a terminal.
func Width(text string) int { return runewidth.StringWidth(colors.ReplaceAllString(text, "")) }

// Pad puts spaces behind a text until it is as wide as width.
func Pad(text string, width int) string {
	return text + strings.Repeat(" ", max(0, width-Width(text)))
}

const nonBreaking = "\u00a0"

// number is a number with the space behind it.
var number = regexp.MustCompile(`\b(\d[\d.]*) `)

// Wrap breaks a text between words into lines of at most width columns; 0 sets no limit. The
// lines after the first begin with indent spaces. A number stays with the word behind it, and a
// non-breaking space, which is printed as an ordinary one, keeps two words together.
func Wrap(text string, width, indent int) string {
	if width <= 0 || Width(text) <= width {
		return strings.ReplaceAll(text, nonBreaking, " ")
	}
	var b strings.Builder
	used := 0
	for i, word := range strings.Split(number.ReplaceAllString(text, "$1"+nonBreaking), " ") {
		n := Width(word)
		switch {
		case i == 0:
		case used+1+n > width && used > indent:
			b.WriteString("\n" + strings.Repeat(" ", indent))
			used = indent
		default:
			b.WriteString(" ")
			used++
		}
		b.WriteString(word)
		used += n
	}
	return strings.ReplaceAll(b.String(), nonBreaking, " ")
}

// Prose is an answer of several lines that a person reads. Lines that are too long are broken between words, and
// continue below the text after their last gap.
type Prose string

// Draw implements Drawer.
func (p Prose) Draw(width int) string {
	lines := strings.Split(string(p), "\n")
	for i, line := range lines {
		lines[i] = Wrap(line, width, min(indentOf(line), width/2))
	}
	return strings.Join(lines, "\n")
}

// indentOf returns the column after the last gap of a line.
func indentOf(line string) int {
	if gap := strings.LastIndex(line, "  "); gap >= 0 {
		return Width(line[:gap]) + 2
	}
	return 0
}

// Paragraphs is Prose that was wrapped by hand. A line that is too long and ends within a sentence is joined with
// the next one before it is wrapped again.
type Paragraphs string

// Draw implements Drawer.
func (p Paragraphs) Draw(width int) string {
	var lines []string
	continues := false
	for line := range strings.SplitSeq(string(p), "\n") {
		if last := len(lines) - 1; continues && line != "" && indentOf(line) == indentOf(lines[last]) {
			lines, line = lines[:last], lines[last]+" "+strings.TrimLeft(line, " ")
		}
		lines = append(lines, line)
		continues = width > 0 && Width(line) > width && !strings.HasSuffix(Uncolored(line), ".")
	}
	return Prose(strings.Join(lines, "\n")).Draw(width)
}

// ShellAddress returns HOST:PORT for a command line. The brackets of an IPv6 address are a pattern in a Unix shell, and zsh
// refuses one that matches no file.
func ShellAddress(address string) string {
	if strings.HasPrefix(address, "[") {
		return "'" + address + "'"
	}
	return address
}
