package advice

import (
	"context"
	"errors"
	"flag"
	"slices"
	"strings"

	"kv/client"
	"kv/repl/command"
	"kv/repl/syntax"
)

// This file is about keys and prefixes that end with a star, which is no wildcard there.

const starIsText = "* is an ordinary character here, not a wildcard. For all keys with this prefix, write"

// checkStars refuses a prefix that ends with a star. In a command that could write all keys with a prefix, it also
// refuses such a key, unless that key exists. The same holds for the lines of a transaction.
func (l *Line) checkStars(ctx context.Context) error {
	lines, join := l.starredLines()
	forAll, forOne := make([]string, len(lines)), make([]string, len(lines))
	isRefused, hasForOne := false, true
	for i, line := range lines {
		forAll[i], forOne[i] = line.Text, line.Text
		wildcard, isMistaken, err := line.mistakesStar(ctx)
		if err != nil {
			return err
		}
		if isMistaken {
			isRefused, forAll[i], forOne[i] = true, wildcard, line.literally()
			hasForOne = hasForOne && slices.ContainsFunc(line.Args, endsWithStar)
		}
	}
	switch {
	case !isRefused:
		return nil
	case hasForOne:
		return refusal(starIsText + l.suggest(join(forAll)) + "\nIf the * belongs to the key, write" +
			l.suggest(join(forOne)))
	}
	return refusal(starIsText + l.suggest(join(forAll)) +
		"\nIf the * belongs to the key, write = between the flag and its value.")
}

func endsWithStar(word string) bool { return strings.HasSuffix(word, "*") }

// starredLines returns the lines to check, and a function that makes one statement of their replacements.
func (l *Line) starredLines() (lines []*Line, join func([]string) string) {
	first := func(lines []string) string { return lines[0] }
	switch {
	case !strings.Contains(l.Text, "*"): // this includes `commit`, whose lines were checked one by one
		return nil, nil
	case l.Flags == nil: // a line of an open transaction
		return []*Line{l.inTransaction(l.Statement)}, first
	case l.Command.Args != "BLOCK":
		return []*Line{l}, first
	}
	statements, _ := syntax.Parse(l.Args[0]) // the command reports the error
	for _, st := range statements {
		lines = append(lines, l.inTransaction(st))
	}
	return lines, l.withBlock
}

// inTransaction returns a line of a transaction, parsed as the command with its name. Its Flags are nil if it has no
// star, or is not valid.
func (l *Line) inTransaction(st syntax.Statement) *Line {
	line := *l
	line.Statement, line.Flags = st, nil
	words := syntax.Texts(st.Words)
	c, n, err := l.Table.Find(words)
	if err != nil || !slices.ContainsFunc(words, endsWithStar) {
		return &line
	}
	var flags *flag.FlagSet
	if _, parsed, err := c.Parse(words[n:], func(f *flag.FlagSet) { flags = f }); err == nil {
		line.Command, line.Args, line.Flags = c, parsed.Args, flags
	}
	return &line
}

// mistakesStar reports whether a line takes a star for a wildcard, and returns the line for all keys with the prefix.
func (l *Line) mistakesStar(ctx context.Context) (line string, isMistaken bool, err error) {
	line, ok := l.withoutStars()
	namesKey := ok && strings.HasPrefix(l.Command.Args, command.Key) && !command.Given(l.Flags, "prefix")
	switch {
	case !namesKey:
		return line, ok, nil
	case !l.Command.Writes:
		return line, false, nil
	}
	exists, err := l.hasKey(ctx, l.Args[0])
	if errors.Is(err, client.ErrPermissionDenied) { // the user may only write
		err = nil
	}
	return line, !exists, err
}

// hasKey reports whether a key exists. For a command that takes a revision, a key of the history counts, too.
func (l *Line) hasKey(ctx context.Context, key string) (bool, error) {
	now, err := l.Env.Client.Get(ctx, key)
	if err != nil || now.KV != nil || !strings.Contains(l.Command.Args, "REV") {
		return now.KV != nil, err
	}
	history, err := l.Env.Client.History(ctx, key, client.Limit(1))
	if err != nil {
		return false, err
	}
	for _, err := range history.All() {
		return err == nil, err
	}
	return false, nil
}

// withoutStars returns the line for all keys with a prefix, if a key or a prefix ends with a star.
func (l *Line) withoutStars() (line string, ok bool) {
	if l.Flags == nil {
		return "", false
	}
	st := l.Statement
	line = st.Text
	for i := min(arguments(st), mostWords) - 1; i > 0 && !l.Command.Wraps(); i-- { // backwards, so that spans hold
		w := st.Words[i]
		prefix := strings.TrimRight(w.Text, "*")
		if prefix == w.Text || strings.ContainsAny(prefix, "*?") || w.Variables() != nil || l.isAfterDashes(i) {
			continue
		}
		word := syntax.Quote(prefix)
		switch name := l.expects(st, i); {
		case name == command.Key && l.Flags.Lookup("prefix") != nil:
			if !command.Given(l.Flags, "prefix") {
				word += " -prefix"
			}
		case name != command.Prefix:
			continue
		}
		line, ok = line[:w.At]+word+line[w.End:], true
	}
	return line, ok
}
