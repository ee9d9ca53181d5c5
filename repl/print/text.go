package print

import (
	"strings"

	"github.com/mattn/go-runewidth"

	"kv/internal/words"
)

// Width returns the number of columns that a text takes on a terminal.
func Width(text string) int { return runewidth.StringWidth(colors.ReplaceAllString(text, "")) }

// Pad puts spaces behind a text until it is as wide as width.
func Pad(text string, width int) string {
	return text + strings.Repeat(" ", max(0, width-Width(text)))
}

// Wrap avoids a break at nonBreaking, and never breaks at glued. Both are printed as ordinary spaces.
const nonBreaking, glued = "\u00a0", "\u202f"

var ordinarySpaces = strings.NewReplacer(nonBreaking, " ", glued, " ")

// together matches the blanks at which Wrap avoids a break: the blank behind a number, and those of a command in
// backquotes. A word of that command may have a backquote between its own single quotes.
var together = words.Regexp("`(\\B'[^']*'|\\\\.|[^`])*`|\\b\\d[\\d.]* +")

// toPaste matches a command in backquotes that runs kv, or has a path or a quoted word. Each row of such a command
// might run by itself if it were pasted, and somebody else may have chosen the word that begins the second row.
var toPaste = words.Regexp("^`(kv |.*['\"/.])")

// gapAndWord matches a word with the blanks before it.
var gapAndWord = words.Regexp(` *[^ ]+`)

// Wrap breaks a text between words into lines of at most width columns; 0 sets no limit. The lines after the first
// begin with indent spaces, or with fewer if a word needs the room. Only a word that is wider than width makes a line
// too long, or a command in backquotes that a break could make harmful to paste.
//
// Some words stay together if they fit on one line: a number and the word behind it, a command in backquotes, and
// words with a non-breaking space between them, which is printed as an ordinary one.
func Wrap(text string, width, indent int) string {
	if width <= 0 || Width(text) <= width {
		return strings.ReplaceAll(text, nonBreaking, " ")
	}
	var b strings.Builder
	used := 0
	for _, part := range unbreakable(text, width, indent) {
		word := strings.TrimLeft(part, " ")
		n := Width(word)
		if used+Width(part) > width && used > 0 {
			used = min(indent, max(width-n, 0))
			b.WriteString("\n" + strings.Repeat(" ", used))
			part = word
		}
		b.WriteString(part)
		used += Width(part)
	}
	return ordinarySpaces.Replace(b.String())
}

// unbreakable divides a text into the parts that Wrap keeps on one line, each with the blanks before it. A part that
// does not fit on a line is a single word, or a command to paste.
func unbreakable(text string, width, indent int) (parts []string) {
	text = together().ReplaceAllStringFunc(text, func(match string) string {
		if toPaste.MatchString(match) {
			return strings.ReplaceAll(match, " ", glued)
		}
		if strings.Contains(match, "  ") { // a gap is a good place for a break
			return match
		}
		return strings.ReplaceAll(match, " ", nonBreaking)
	})
	for _, part := range gapAndWord.FindAllString(text, -1) {
		overflows := len(parts) == 0 && Width(part) > width // Wrap keeps the blanks before the first part
		if !overflows && Width(strings.TrimLeft(part, " ")) <= width-indent {
			parts = append(parts, part)
			continue
		}
		parts = append(parts, wordsOf(strings.ReplaceAll(part, nonBreaking, " "))...)
	}
	return parts
}

// wordsOf returns the words of a text, each with the blanks before it. A comma does not end a word, because JSON and
// lists of addresses must stay whole to be copied.
func wordsOf(text string) []string { return gapAndWord.FindAllString(text, -1) }

// sentences breaks the lines of a text between words, so that they have at most width columns; 0 sets no limit. A line
// continues below the text after its label, as in "warning  disk  The disk is slow". A line that begins with exactly
// two blanks is a command or data. It stays whole, so that it can be copied.
func sentences(text string, width int) string {
	if width <= 0 {
		return text
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if !isVerbatim(line) {
			lines[i] = Wrap(line, width, labelWidth(line, width/3))
		}
	}
	return strings.Join(lines, "\n")
}

func isVerbatim(line string) bool {
	return strings.HasPrefix(line, "  ") && !strings.HasPrefix(line, "   ")
}

// labelWidth returns the column after the last gap of a line, among the gaps that end within limit columns.
func labelWidth(line string, limit int) (column int) {
	used := 0
	for _, part := range gapAndWord.FindAllString(Uncolored(line), limit) {
		gap := len(part) - len(strings.TrimLeft(part, " "))
		if gap >= 2 && used+gap <= limit {
			column = used + gap
		}
		used += Width(part)
	}
	return column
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
