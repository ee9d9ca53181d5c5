package command

import (
	"cmp"
	"flag"
	"maps"
	"regexp"
	"slices"
	"strings"

	"kv/internal/words"

	"kv/repl/syntax"
)

// flagSynonyms are the names that etcdctl and consul have for flags of kv. They work in each command that has the flag.
var flagSynonyms = map[string]string{
	"endpoints": "addr", "endpoint": "addr", "http-addr": "addr", "command-timeout": "timeout",
	"w": "o", "write-out": "o", "output": "o", "format": "o", "yes": "y",
	"recurse": "prefix", "keys-only": "keys", "count-only": "count", "rev": "from-rev",
	"prev-kv": "prev", "ignore-value": "keep-value", "ignore-lease": "keep-lease",
}

// LookupFlag returns the flag with a name or a synonym, nil if there is none.
func LookupFlag(f *flag.FlagSet, name string) *flag.Flag {
	if own, ok := flagSynonyms[name]; ok && f.Lookup(name) == nil {
		name = own
	}
	return f.Lookup(name)
}

// Advice returns the hint of a Group whose line has just these words, two or more, besides flags; "" if there is none.
func (t Table) Advice(words []string) string { return t.Instead("", words, true) }

// Instead returns the hint for words, "" if there is none. With whole set, words must fit as they do for Advice. Each
// line in the hint begins with start, which is Env.LineStart.
func (t Table) Instead(start string, words []string, whole bool) string {
	_, advice := t.hint(start, words, whole)
	return advice
}

// placeholder matches a word that stands for any other in a hint.
var placeholder = regexp.MustCompile(`\b[A-Z]{2,}\b`)

// hint returns the hint that fits words best, and the typed words that identify it. Unless whole is set, a hint also
// fits with another number of arguments, and its advice keeps the placeholders then.
func (t Table) hint(start string, typed []string, whole bool) (name, advice string) {
	var own []string
	if c, n := t.named(typed, strings.EqualFold); c != nil && whole {
		f, _ := c.flags(nil)
		own, typed = SplitFlags(f, append(strings.Fields(c.Name), typed[n:]...))
	}
	words, flags, all := cutFlags(typed)
	if whole && len(words) < 2 {
		return "", ""
	}
	best := 0
	for _, g := range t {
		for _, line := range slices.Sorted(maps.Keys(g.Hints)) {
			pattern, unused := strings.Fields(line), flags
			values, ok := bind(pattern, words)
			if last := len(pattern) - 1; strings.HasSuffix(line, "…") && len(words) > last {
				values, ok = bind(pattern, append(words[:last:last], ShellLine(all[last:])))
				unused = nil
			}
			fixed := slices.IndexFunc(append(pattern, "END"), placeholder.MatchString)
			score := 2 * fixed
			switch {
			case ok:
				score++
			case whole || len(words) < fixed || !slices.EqualFunc(pattern[:fixed], words[:fixed], strings.EqualFold):
				continue
			case !placeholder.MatchString(g.Hints[line]): // its line would run without them, as after `flushall HOST`
				unused = slices.Concat(words[min(len(pattern), len(words)):], flags)
			}
			if score > best {
				best, name = score, strings.Join(words[:fixed], " ")
				advice = t.fill(g.Hints[line], start, values, slices.Concat(own, unused))
			}
		}
	}
	if phrase := t.phraseHint(start, typed); phrase != "" && !whole && !strings.Contains(name, " ") {
		return typed[0], phrase // but a hint for several words, such as `cluster nodes`, knows better
	}
	return name, advice
}

// cutFlags cuts words before their first flag. What follows "--" belongs to args. all are the words without "--".
func cutFlags(words []string) (args, flags, all []string) {
	var literal []string
	if i := slices.Index(words, "--"); i >= 0 {
		words, literal = words[:i], words[i+1:]
	}
	first := slices.IndexFunc(words, flagPattern.MatchString)
	if first < 0 {
		first = len(words)
	}
	return slices.Concat(words[:first], literal), words[first:], slices.Concat(words, literal)
}

// fill returns a hint whose lines have the typed values and flags. If a command does not take those flags, they may
// have been meant to choose the cluster, so the result only names the command.
func (t Table) fill(hint, start string, values map[string]string, flags []string) string {
	parts := strings.Split(hint, "`")
	for i := 1; i < len(parts); i += 2 {
		c, _ := t.named(strings.Fields(parts[i]), strings.EqualFold)
		if c == nil || c.Name == "help" { // it needs no cluster
			parts[i] = fillLines("", parts[i], values, nil)
			continue
		}
		f, _ := c.flags(nil)
		if others, err := SetFlags(f, flags, false); err != nil || len(others) > 0 {
			return "kv has the command " + c.Name + " for that; see `help " + c.Name + "`"
		}
		parts[i] = fillLines(start, parts[i], values, flags)
	}
	return strings.Join(parts, "`")
}

// fillLines returns the commands of a text with values for their placeholders, and with more flags. A word with spaces
// is a text of commands, too, as after `txn`.
func fillLines(start, text string, values map[string]string, more []string) string {
	valueOf := func(name string) string {
		if value, ok := values[name]; ok {
			return value
		}
		return name
	}
	statements, _ := syntax.Parse(text) // a test reads each hint
	var lines []string
	for _, st := range statements {
		words := syntax.Texts(st.Words)
		_, flags, _ := cutFlags(words)
		for i, word := range words {
			if strings.Contains(word, " ") {
				words[i] = fillLines("", word, values, nil)
			} else {
				words[i] = placeholder.ReplaceAllStringFunc(word, valueOf)
			}
		}
		args := len(words) - len(flags)
		lines = append(lines, PasteLine(start, words[:args], append(words[args:], more...)))
	}
	return strings.Join(lines, "; ")
}

// ShellLine returns the line for sh that runs a program with arguments. A single word is such a line already.
func ShellLine(program []string) string {
	quoted := slices.Clone(program)
	for i := 1; i < len(quoted); i++ {
		quoted[i] = words.ShellWord(quoted[i])
	}
	return strings.Join(quoted, " ")
}

// bind returns the words that stand in the places of the placeholders of a pattern, if they match it.
func bind(pattern, words []string) (values map[string]string, ok bool) {
	if len(pattern) != len(words) {
		return nil, false
	}
	values = make(map[string]string)
	for i, want := range pattern {
		if placeholder.MatchString(want) {
			values[strings.TrimSuffix(want, "…")] = words[i]
		} else if !strings.EqualFold(want, words[i]) {
			return nil, false
		}
	}
	return values, true
}

// NameFirst returns words in an order that begins with the name of a command, or as they are if there is none. Flags
// may stand before the name and between its two words: `-o json lease list`. texts are the texts of words. common
// defines the flags that all commands share; it may be nil.
func NameFirst[W any](t Table, words []W, texts []string, common func(*flag.FlagSet)) []W {
	shared, _ := new(Command).flags(common)
	var name []int
	for _, c := range t.withHidden() {
		for _, text := range append([]string{c.Name}, c.Aliases...) {
			parts := strings.Fields(text)
			if !slices.ContainsFunc(texts, func(w string) bool { return strings.EqualFold(w, parts[0]) }) {
				continue
			}
			own, _ := c.flags(nil)
			c.translator(own)
			at := firstArguments(texts, len(parts), func(name string) *flag.Flag { return cmp.Or(LookupFlag(own, name), LookupFlag(shared, name)) })
			if len(at) > len(name) && slices.EqualFunc(at, parts, func(i int, part string) bool { return strings.EqualFold(texts[i], part) }) {
				name = at
			}
		}
	}
	var first, others []W
	for i, w := range words {
		if slices.Contains(name, i) {
			first = append(first, w)
		} else {
			others = append(others, w)
		}
	}
	return append(first, others...)
}

// firstArguments returns the indexes of the first n words that are neither flags nor their values.
func firstArguments(words []string, n int, lookup func(name string) *flag.Flag) (at []int) {
	for i := 0; i < len(words) && len(at) < n; i++ {
		if !flagPattern.MatchString(words[i]) {
			at = append(at, i)
			continue
		}
		name, _, joined := strings.Cut(flagName(words[i]), "=")
		if known := lookup(name); known != nil && !joined && !IsSwitch(known) {
			i++
		}
	}
	return at
}
