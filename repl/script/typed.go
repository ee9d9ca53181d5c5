package script

import "kv/repl/syntax"

// This file turns what a person has typed into the language of scripts.

// isInteractiveLine reports whether a person has typed the text at the prompt or on the page. The lines of a file that
// they run with `source` have the same Audience, but are not typed.
func (s *Session) isInteractiveLine() bool {
	return s.script == nil && (s.Env.Audience.Interactive() || s.asked)
}

// keepJSON returns commands in which the JSON that a person has typed is read as it is. A script keeps its meaning.
func (s *Session) keepJSON(text string) (string, error) {
	if !s.isInteractiveLine() {
		return text, nil
	}
	text, _, err := syntax.QuoteJSON(text)
	return text, err
}

// withoutKV returns a statement without a `kv` before the command, as in a line copied from a terminal.
func withoutKV(st syntax.Statement) syntax.Statement {
	if len(st.Words) > 1 && (st.Words[0].Keyword("kv") || st.Words[0].Keyword("./kv")) {
		return replaceStart(st, st.Words[1].At, "")
	}
	return st
}

// replaceStart returns a statement with other words in the place of those before an offset of its text.
func replaceStart(st syntax.Statement, offset int, words string) syntax.Statement {
	statements, _ := syntax.Parse(words + st.Text[offset:]) // whole words are one statement again
	statements[0].Line = st.Line
	return statements[0]
}
