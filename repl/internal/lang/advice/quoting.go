package advice

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"kv/repl/internal/data/document"
	"kv/repl/print"
	"kv/repl/syntax"
)

// This file finds words that lose characters to the quoting rules although their author hardly meant that: JSON, and
// paths of Windows.

// warnOfVariables says so if JSON that was written without quotes names a variable that is set.
func (l *Line) warnOfVariables() {
	for _, w := range l.Words {
		if !strings.Contains(l.Unquoted, " "+w.Text) || !document.Is([]byte(w.Text)) {
			continue
		}
		if kept := l.spell(w.Text); kept != syntax.Quote(w.Text) {
			const text = "In JSON, $ is an ordinary character. For the values of the variables, write the word as"
			l.say(text + suggestion(kept))
			return
		}
	}
}

// warnOfLoss prints a warning if a word loses characters, with the line that keeps them.
func (l *Line) warnOfLoss() {
	lost, kept := l.loss(l.Statement)
	if lost == "" {
		lost, kept = l.lossInBlock(l.Statement)
	} else if mended, err := syntax.Parse(kept); err == nil {
		if again, whole := l.lossInBlock(mended[0]); again != "" { // a block may lose them when it is read again
			kept = whole
		}
	}
	if lost != "" {
		warning := "warning: the shell removes the " + lost + " of this word. To keep them, write" + l.suggest(kept)
		_ = l.Err.Line(l.Place + print.Visible(warning)) // standard error is the last place to report it
	}
}

// span is a part of the text of a statement.
type span struct{ from, to int }

// spanOf returns where a word stands in its statement.
func spanOf(st syntax.Statement, i int) span {
	end := len(st.Text)
	if i+1 < len(st.Words) {
		end = st.Words[i+1].At
	}
	from := st.Words[i].At
	return span{from, from + len(strings.TrimRight(st.Text[from:end], " \t\r"))}
}

// arguments returns how many words of a statement stand before the text for another program.
func arguments(st syntax.Statement) int {
	if i := slices.IndexFunc(st.Words, func(w syntax.Word) bool { return w.Operator && w.Text[0] == '|' }); i >= 0 {
		return i
	}
	return len(st.Words)
}

func hasVariables(w syntax.Word) bool {
	_, err := w.Expand(func(string) (string, error) { return "", errors.ErrUnsupported })
	return err != nil
}

var (
	singleQuoted = regexp.MustCompile(`\\'|'[^']*'`) // or an escaped quote, which opens none
	// lostBackslash matches a backslash that escapes a letter, outside quotes and between double quotes. There \n, \t,
	// \r, \0 and \x are escapes, unless they follow a drive.
	lostBackslash       = regexp.MustCompile(`(^|[^\\])(\\\\)*\\[\pL\d]`)
	lostBackslashQuoted = regexp.MustCompile(`^"[a-zA-Z]:\\[^\\"]|[^\\](\\\\)*\\[A-Za-mo-qsu-wyz1-9]`)

	// wordPart matches a text in quotes, or a backslash outside quotes with the character after it.
	wordPart     = regexp.MustCompile(`(?s)'[^']*'|"(\\.|[^"])*"|\\.`)
	quotedDrive  = regexp.MustCompile(`^"[a-zA-Z]:\\[^\\"]`)
	quotedEscape = regexp.MustCompile(`(\\[ntr0x"$\\\n])|(\\)`) // an escape, or a lost backslash
	doubleInPath = strings.NewReplacer(`\\`, `\\`, `\"`, `\"`, "\\\n", "\\\n", `\$`, `\\\$`, `\`, `\\`)
)

// withBackslashes returns the word that has the same text as a typed one, plus the backslashes that it loses.
func withBackslashes(typed string) string {
	doubled := wordPart.ReplaceAllStringFunc(typed, doubleLost)
	parsed, _ := syntax.Parse(doubled) // it is a part of a statement
	isOneWord := len(parsed) == 1 && len(parsed[0].Words) == 1 && !strings.Contains(typed, "\n")
	if !isOneWord || hasVariables(parsed[0].Words[0]) {
		return doubled
	}
	if strings.Contains(typed, `\x24`) { // Quote would write it as $, and spellBlock counts each $
		return doubled
	}
	return syntax.Quote(parsed[0].Words[0].Text) // single quotes are easier to read
}

// doubleLost doubles the backslashes that a wordPart loses, and leaves its escapes as they are.
func doubleLost(part string) string {
	switch {
	case quotedDrive.MatchString(part):
		return doubleInPath.Replace(part)
	case part[0] == '"':
		return quotedEscape.ReplaceAllString(part, "$1$2$2")
	case part[0] == '\'' || strings.ContainsAny(part, " \t\r\n;'\"#$"):
		return part
	}
	return strings.ReplaceAll(part, `\`, `\\`)
}

// loss finds the words of a statement that lose characters. It returns what the first one loses: "quotes",
// "backslashes" or "" for none. It also returns the statement that keeps all of them.
func (l *Line) loss(st syntax.Statement) (lost, kept string) {
	kept = st.Text
	for i := arguments(st) - 1; i > 0; i-- { // backwards, so that the earlier words keep their places
		at := spanOf(st, i)
		typed := st.Text[at.from:at.to]
		switch {
		case strings.ContainsAny(typed[:1], "{[") && strings.ContainsAny(typed, `"'`) && !strings.Contains(typed, `\"`):
			if next := i + 1; next < len(st.Words) && !strings.ContainsAny(typed[len(typed)-1:], "}]") {
				return "", "" // the value goes on in the next word, which the command refuses
			}
			lost, kept = "quotes", kept[:at.from]+l.spell(typed)+kept[at.to:]
			continue
		case !strings.Contains(typed, `\`):
			continue
		case typed[0] == '"' && lostBackslashQuoted.MatchString(typed):
		case strings.Contains(typed, `"`) || !lostBackslash.MatchString(singleQuoted.ReplaceAllString(typed, "")):
			continue
		}
		lost, kept = "backslashes", kept[:at.from]+withBackslashes(typed)+kept[at.to:]
	}
	return lost, kept
}

// lossInBlock is loss for the lines of a transaction, which are read a second time.
func (l *Line) lossInBlock(st syntax.Statement) (lost, kept string) {
	for i, w := range st.Words {
		if i == 0 || !strings.ContainsAny(w.Text, `"\`) || l.expects(st, i) != "BLOCK" {
			continue
		}
		block := w.Text
		if l.Typed {
			block, _, _ = syntax.QuoteJSON(block) // the command reports the errors
		}
		lines, _ := syntax.Parse(block)
		for _, line := range lines {
			if what, whole := l.loss(line); what != "" {
				lost, block = what, strings.Replace(block, line.Text, whole, 1)
			}
		}
		at, word := spanOf(st, i), syntax.Quote(block)
		if hasVariables(w) { // otherwise double quotes would paste the values of the block's variables into its code
			word = spellBlock(w, block)
		}
		return lost, st.Text[:at.from] + word + st.Text[at.to:]
	}
	return "", ""
}

// spellBlock returns a corrected block in double quotes. The variables of the typed word stay variables. Every other $
// gets a backslash, so that it reaches the block unchanged. The block must have the same $ signs as the typed word, in
// the same order.
func spellBlock(typed syntax.Word, block string) string {
	const mark = "\x00" // follows the $ of each variable; a typed $ before a NUL needs no backslash either
	marked, _ := typed.Expand(func(string) (string, error) { return "$" + mark, nil })
	parts := strings.Split(doubleQuote(block), "$")
	for i := range len(parts) - 1 {
		_, marked, _ = strings.Cut(marked, "$")
		if !strings.HasPrefix(marked, mark) {
			parts[i] += `\`
		}
	}
	return strings.Join(parts, "$")
}

// variables matches what may be a variable.
var variables = regexp.MustCompile(`\$\{?(\w+|\?)`)

// spell returns the word that keeps all characters of a text. Its variables stay variables if all of them are set.
func (l *Line) spell(text string) string {
	found := variables.FindAllStringSubmatch(text, -1)
	unset := func(match []string) bool {
		_, err := l.Env.Value(match[1])
		return err != nil
	}
	if len(found) == 0 || slices.ContainsFunc(found, unset) {
		return syntax.Quote(text)
	}
	return doubleQuote(text)
}

// doubleQuote returns a text in double quotes. Unlike syntax.Quote, it does not escape $, so variables stay variables.
func doubleQuote(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `"`
}

// suggestion returns a line to type, as the end of a message. A long one is cut.
func suggestion(line string) string {
	const most = 500
	if runes := []rune(line); len(runes) > most {
		line = string(runes[:most]) + "…"
	}
	return "\n  " + line
}
