package script

import (
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"

	"kv/repl/print"
	"kv/repl/syntax"
)

// This file finds words that lose characters to the quoting rules although their author hardly meant that: JSON, and
// paths of Windows.

// asTyped returns a statement as its author meant it. For a person at a prompt, JSON is one word as it was typed. A
// script keeps its meaning. Each word that still loses characters gets a warning with the line that keeps them. `kv`
// before the command, as in a line copied from a terminal, is left out.
func (s *Session) asTyped(st syntax.Statement) syntax.Statement {
	if len(st.Words) > 1 && (st.Words[0].Keyword("kv") || st.Words[0].Keyword("./kv")) {
		st = replaceStart(st, st.Words[1].At, "")
	}
	if s.Env.Person() && s.script == nil {
		if quoted, err := syntax.Parse(quoteJSON(st)); err == nil && len(quoted) == 1 {
			quoted[0].Line = st.Line
			st = quoted[0]
		}
	}
	s.warnOfLosses(st, st.Line)
	if last := len(st.Words) - 1; last > 0 && strings.ContainsAny(st.Words[last].Text, `"\`) && s.expects(st, last) == "BLOCK" {
		lines, _ := syntax.Parse(st.Words[last].Text) // the command reports the error
		for _, line := range lines {
			s.warnOfLosses(line, st.Line)
		}
	}
	return st
}

// replaceStart returns a statement with other words in the place of those before an offset of its text.
func replaceStart(st syntax.Statement, offset int, words string) syntax.Statement {
	statements, _ := syntax.Parse(words + st.Text[offset:]) // whole words are one statement again
	statements[0].Line = st.Line
	return statements[0]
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

// jsonSpans returns the JSON objects and arrays without variables that consist of whole words.
func jsonSpans(st syntax.Statement) (spans []span) {
	words := st.Words[:arguments(st)]
	for i := 1; i < len(words); i++ {
		from := words[i].At
		if c := st.Text[from]; c != '{' && c != '[' {
			continue
		}
		d := json.NewDecoder(strings.NewReader(st.Text[from:]))
		if d.Decode(new(json.RawMessage)) != nil {
			break // so that the time stays linear
		}
		to, first := from+int(d.InputOffset()), i
		for i+1 < len(words) && words[i+1].At < to {
			i++
		}
		if spanOf(st, i).to == to && !slices.ContainsFunc(words[first:i+1], hasVariables) {
			spans = append(spans, span{from, to})
		}
	}
	return spans
}

func hasVariables(w syntax.Word) bool {
	_, err := w.Expand(func(string) (string, error) { return "", errors.ErrUnsupported })
	return err != nil
}

// quoteJSON returns the text of a statement with quotes around its JSON.
func quoteJSON(st syntax.Statement) string {
	var b strings.Builder
	end := 0
	for _, at := range jsonSpans(st) {
		b.WriteString(st.Text[end:at.from] + syntax.Quote(st.Text[at.from:at.to]))
		end = at.to
	}
	return b.String() + st.Text[end:]
}

var (
	singleQuoted = regexp.MustCompile(`'[^']*'`)
	// lostBackslash matches a backslash that escapes a letter, outside quotes and between double quotes. There \n, \t,
	// \r, \0 and \x are escapes, unless they follow a drive.
	lostBackslash       = regexp.MustCompile(`(^|[^\\])(\\\\)*\\[\pL\d]`)
	lostBackslashQuoted = regexp.MustCompile(`^"[a-zA-Z]:\\[^\\"]|[^\\](\\\\)*\\[A-Za-mo-qsu-wyz1-9]`)
)

// warnOfLosses warns of the first word of a statement that loses quotes or backslashes. line is that in the script.
func (s *Session) warnOfLosses(st syntax.Statement, line int) {
	for i := 1; i < arguments(st); i++ {
		at := spanOf(st, i)
		typed, lost := st.Text[at.from:at.to], "backslashes"
		switch {
		case (typed[0] == '{' || typed[0] == '[') && strings.ContainsAny(typed, `"'`) && !strings.Contains(typed, `\"`):
			lost = "quotes"
			if next := i + 1; next < len(st.Words) && !strings.ContainsAny(typed[len(typed)-1:], "}]") {
				return // the value goes on in the next word, which the command refuses
			}
		case !strings.Contains(typed, `\`):
			continue
		case typed[0] == '"' && lostBackslashQuoted.MatchString(typed):
			typed = strings.TrimSuffix(typed[1:], `"`)
		case strings.Contains(typed, `"`) || !lostBackslash.MatchString(singleQuoted.ReplaceAllString(typed, "")):
			continue
		}
		kept := st.Text[:at.from] + s.spell(typed) + st.Text[at.to:]
		warning := "warning: the shell removes the " + lost + " of this word. To keep them, write" + suggestion(kept)
		_ = s.Err.Line(s.script.place(line) + print.Visible(warning)) // standard error is the last place to report it
		return
	}
}

// variables matches what may be a variable.
var variables = regexp.MustCompile(`\$\{?(\w+|\?)`)

// spell returns the word that keeps all characters of a text. Its variables stay variables if all of them are set.
func (s *Session) spell(text string) string {
	found := variables.FindAllStringSubmatch(text, -1)
	unset := func(match []string) bool {
		_, err := s.Value(match[1])
		return err != nil
	}
	if len(found) == 0 || slices.ContainsFunc(found, unset) {
		return syntax.Quote(text)
	}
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
