package advice

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

// This file refuses words that would lose characters to the quoting rules, and shows how to write them.

// warnOfVariables says so if JSON that was written without quotes names a variable that is set.
func (l *Line) warnOfVariables() {
	for _, w := range l.Words {
		if !strings.Contains(l.Unquoted, " "+w.Text) || !print.IsJSON([]byte(w.Text)) {
			continue
		}
		if kept := l.spell(w.Text); kept != syntax.Quote(w.Text) {
			const text = "In JSON, $ is an ordinary character. For the values of the variables, write the word as"
			l.say(text + suggestion(kept))
			return
		}
	}
}

// refusal returns an error that has the exit code of a wrong line, and gets no further advice.
func refusal(text string) error { return &syntax.Error{Text: text} }

// checkLoss refuses a line with a word that has a syntax.Loss, also inside of a transaction. unparsed is the error of
// the line so far.
func (l *Line) checkLoss(unparsed error) error {
	loss, meant, asIs := l.mend(l.Statement, arguments(l.Statement))
	if loss.Kind == 0 && unparsed == nil && l.Command.Args == "BLOCK" {
		loss, meant, asIs = l.mendBlock()
	}
	switch {
	case loss.Kind == 0, loss.Kind == syntax.LostQuotes && errors.As(unparsed, new(*print.UsageError)):
		return unparsed // addInstead puts quotes around all words of the value
	case loss.Kind == syntax.NotUTF8:
		return refusal(loss.Why)
	case isLookalike(loss) && unparsed != nil && !l.fitsCommand(meant):
		return unparsed // the curly quotes are a part of a longer text, which addInstead puts in quotes
	case loss.Kind == syntax.Guillemets:
		return refusal(loss.Why + ". To keep it in the text, write" + l.suggest(meant) +
			"\nIf it stands for a quote, write \" in its place.")
	case loss.Kind == syntax.ForeignEscape:
		return refusal(loss.Why + ". For the text that bash would read, write" + l.suggest(meant) +
			"\nTo keep each backslash, put the text in single quotes.")
	case loss.Kind == syntax.Lookalike:
		return refusal(loss.Why + ". If it came from copying the line, write" + l.suggest(meant) +
			"\nIf it belongs to the text, put the text in single quotes.")
	case loss.Kind == syntax.LostQuotes:
		return refusal(loss.Why + ". To keep them, write" + l.suggest(meant))
	}
	return refusal(loss.Why + ". To keep each backslash, write" + l.suggest(meant) +
		"\nOtherwise write" + l.suggest(asIs))
}

func isLookalike(loss syntax.Loss) bool {
	return loss.Kind == syntax.Lookalike || loss.Kind == syntax.Guillemets
}

// fitsCommand reports whether a line has no more arguments than its command takes.
func (l *Line) fitsCommand(line string) bool {
	statements, err := syntax.Parse(line)
	if err != nil || len(statements) != 1 || l.Command == nil {
		return true
	}
	_, parsed, err := l.Command.Parse(commandWords(statements[0])[len(strings.Fields(l.Command.Name)):], l.Common)
	return err == nil || len(parsed.Args) <= len(command.ParseSignature(l.Command.Args))
}

// mend returns the first loss in the first n words of a statement, and two ways to write the statement without a loss:
// as it is probably meant, and so that its words have the text that they have now.
func (l *Line) mend(st syntax.Statement, n int) (first syntax.Loss, meant, asIs string) {
	i := slices.IndexFunc(st.Words[:n], func(w syntax.Word) bool { return w.Loss.Kind != 0 })
	if i < 0 {
		return first, st.Text, st.Text
	}
	first = st.Words[i].Loss
	meant = rewrite(st, n, func(w syntax.Word, written string) string {
		switch {
		case w.Loss.Kind == syntax.LostQuotes:
			return l.spell(w.Loss.Meant)
		case w.Loss.Kind == syntax.LostBackslash:
			doubled, _ := syntax.Parse(w.Loss.Meant) // it is one word
			return doubled[0].Words[0].Requoted()
		case w.Loss.Kind == syntax.ForeignEscape:
			return syntax.Quote(w.Loss.Meant)
		}
		return written
	})
	if end := st.Words[n-1].End; isLookalike(first) { // a text in curly quotes may have several words
		meant = syntax.WithoutLookalikes(st.Text[:end]) + st.Text[end:]
	}
	if first.Kind == syntax.LostQuotes && !strings.ContainsAny(first.Meant[len(first.Meant)-1:], "}]") {
		if quoted, _, _ := syntax.QuoteJSON(st.Text); quoted != st.Text { // the JSON has several words
			meant = quoted
		}
	}
	asIs = rewrite(st, n, func(w syntax.Word, written string) string {
		if w.Loss.Kind != 0 {
			return w.Requoted()
		}
		return written
	})
	return first, meant, asIs
}

// rewrite returns the text of a statement, in which each of the first n words is replaced.
func rewrite(st syntax.Statement, n int, replace func(w syntax.Word, written string) string) string {
	var b strings.Builder
	end := 0
	for _, w := range st.Words[:n] {
		b.WriteString(st.Text[end:w.At])
		end = w.End
		b.WriteString(replace(w, st.Text[w.At:end]))
	}
	return b.String() + st.Text[end:]
}

// mendBlock is mend for the lines of a transaction, which are read a second time.
func (l *Line) mendBlock() (first syntax.Loss, meant, asIs string) {
	lines, _ := syntax.Parse(l.Args[0]) // the command reports the error
	var allMeant, allAsIs []string
	for _, line := range lines {
		loss, meant, asIs := l.mend(line, len(line.Words))
		first, allMeant, allAsIs = cmp.Or(first, loss), append(allMeant, meant), append(allAsIs, asIs)
	}
	if first.Kind == 0 {
		return first, "", ""
	}
	return first, l.withBlock(allMeant), l.withBlock(allAsIs)
}

// withBlock returns the statement of a transaction with other lines.
func (l *Line) withBlock(lines []string) string {
	flags, _ := command.SplitFlags(l.Flags, commandWords(l.Statement))
	words := []string{l.Command.Name, syntax.Quote(strings.Join(lines, "; "))}
	return strings.Join(append(words, flags...), " ")
}

// arguments returns how many words of a statement stand before the text for another program.
func arguments(st syntax.Statement) int {
	if i := slices.IndexFunc(st.Words, func(w syntax.Word) bool { return w.Operator && w.Text[0] == '|' }); i >= 0 {
		return i
	}
	return len(st.Words)
}

// spell returns the word that keeps all characters of a text. Its variables stay variables if all of them are set.
func (l *Line) spell(text string) string {
	quoted := `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `"`
	statements, err := syntax.Parse(quoted)
	if err != nil || statements[0].Words[0].Variables() == nil {
		return syntax.Quote(text)
	}
	if _, unset := statements[0].Words[0].Expand(l.Env.Value); unset != nil {
		return syntax.Quote(text)
	}
	return quoted
}

// suggestion returns a line to type, as the end of a message. A long one is cut.
func suggestion(line string) string { return "\n  " + words.Shorten(line, 500) }
