//go:build !js

package repl

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"unicode/utf8"

	"kv/repl/keyspace"
	"kv/repl/line"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/syntax"
)

// completer answers the Tab key, shows what may follow, and finds unknown commands.
type completer struct {
	ctx     context.Context
	session *script.Session
}

func (c *completer) complete(text string) line.Completion {
	text, _, _ = syntax.QuoteJSON(text) // what is no JSON yet may be the beginning of a key
	if runtime.GOOS == "windows" {
		text = script.KeepBackslashes(text, c.session.Table(), nil)
	}
	var lexer syntax.Lexer
	lexer.Feed(text)
	begun, part := lexer.Begun()
	var words []string
	if name, ok := lexer.Variable(); ok {
		before, after := strings.TrimSuffix(part, name), ""
		if strings.HasSuffix(before, "{") { // ${name}
			after = "}"
		}
		for _, v := range c.session.Variables() {
			words = append(words, before+v+after)
		}
		words = slices.DeleteFunc(words, func(w string) bool { return !strings.HasPrefix(w, part) })
	} else if c.redirected(begun) {
		words = c.session.Env.Host.Paths(part)
	} else {
		return c.completeCommand(&lexer)
	}
	return completion(&lexer, words)
}

// completeCommand completes the name, a flag or an argument of a command.
func (c *completer) completeCommand(lexer *syntax.Lexer) line.Completion {
	begun, part := lexer.Begun()
	before := syntax.Texts(begun)
	found := completion(lexer, c.session.Complete(c.ctx, before, part))
	for _, word := range found.Words {
		found.Help = append(found.Help, c.session.HelpLine(before, word))
	}
	return found
}

// unknown returns where a text has its first unknown command.
func (c *completer) unknown(text string) (from, to int) {
	quoted, _, err := syntax.QuoteJSON(text)
	statements, wrong := syntax.Parse(quoted)
	if err != nil || wrong != nil { // JSON or a quote is open, so only the plain words at the beginning are certain
		quoted = text[:strings.IndexAny(text+"'", `'"\${[`)]
		statements, _ = syntax.Parse(quoted)
	}
	end := 0
	for _, st := range statements {
		at := end + strings.Index(quoted[end:], st.Text)
		end = at + len(st.Text)
		from, to = c.session.Unknown(st, end == len(quoted))
		from, to = at+from, at+to
		switch shift := len(text) - len(quoted); {
		case from == to:
		case strings.HasPrefix(text, quoted[:to]):
			return from, to
		case strings.HasSuffix(text, quoted[from:]): // JSON before it has got quotes
			return from + shift, to + shift
		}
	}
	return 0, 0
}

// redirected reports whether words go past the | or > that hands an answer to a program or a file.
func (c *completer) redirected(words []syntax.Word) bool {
	if !slices.ContainsFunc(words, func(w syntax.Word) bool { return w.Operator }) {
		return false
	}
	found, _, err := c.session.Table().Find(syntax.Texts(words))
	return err == nil && found.Redirects()
}

func (c *completer) hint(text string) string {
	text, _, err := syntax.QuoteJSON(text)
	if err != nil {
		return ""
	}
	var lexer syntax.Lexer
	lexer.Feed(text + " ") // which ends the last word
	if lexer.Open() && strings.Contains(text, "\n") {
		return "  (a quote is open: close it, or press Ctrl-C)"
	}
	words, _ := lexer.Begun()
	if len(words) == 0 || lexer.Open() || lexer.Err() != nil || c.redirected(words) {
		return ""
	}
	hint := c.session.Hint(syntax.Texts(words))
	if hint == "" || strings.HasSuffix(text, " ") {
		return hint
	}
	return " " + hint
}

// completion returns the keys that complete the last word of a lexer to each of words, which begin with it.
func completion(lexer *syntax.Lexer, words []string) (found line.Completion) {
	_, part := lexer.Begun()
	ending, _ := lexer.Tail(part)
	if ending == "" || len(words) == 0 { // after a backslash, or in a comment
		return found
	}
	quote := strings.TrimSuffix(ending, " ") // the one that is open
	// tail returns the keys for a word. One that is not whole goes on, within the same quotes.
	tail := func(word string, whole bool) string {
		text, ok := lexer.Tail(word)
		switch {
		case word == part && !whole:
			return ""
		case ok && whole:
			return text
		case ok:
			return strings.TrimSuffix(text, ending)
		case whole:
			return quote + syntax.Quote(word[len(part):]) + " "
		}
		return quote + syntax.Quote(word[len(part):]) + quote
	}
	for _, word := range words {
		isFolder := strings.HasSuffix(word, keyspace.Separator) || strings.HasSuffix(word, string(filepath.Separator))
		found.Words, found.Tails = append(found.Words, print.Visible(word)), append(found.Tails, tail(word, !isFolder))
	}
	if len(words) == keyspace.MostCandidates {
		found.Note = fmt.Sprintf("Tab shows at most %d; type more to see any others.", len(words))
	}
	// The editor inserts what all tails begin with. With quotes and escapes, that may be half of one, or too little.
	common := max(part, commonPrefix(words)) // one begins with the other
	switch want := tail(common, false); {
	case len(words) == 1 || commonPrefix(found.Tails) == want:
	case want != "":
		found = line.Completion{Words: []string{print.Visible(common)}, Tails: []string{want}}
	default:
		found.Words, found.Tails = append(found.Words, print.Visible(part)), append(found.Tails, "")
	}
	return found
}

// commonPrefix returns the whole characters that all texts begin with.
func commonPrefix(texts []string) string {
	common := texts[0]
	for _, text := range texts {
		common = keyspace.Shared(common, text)
	}
	n := len(common)
	for n > 0 && n < len(texts[0]) && !utf8.RuneStart(texts[0][n]) {
		n--
	}
	return common[:n]
}
