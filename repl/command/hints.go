package command

import (
	"flag"
	"maps"
	"regexp"
	"slices"
	"strings"

	"kv/repl/syntax"
)

// flagSynonyms are the names that etcdctl and consul have for flags of kv. They work in each command that has the flag.
var flagSynonyms = map[string]string{
	"endpoints": "addr", "endpoint": "addr", "http-addr": "addr", "command-timeout": "timeout",
	"w": "o", "write-out": "o", "output": "o", "format": "o", "yes": "y",
	"recurse": "prefix", "keys-only": "keys", "count-only": "count", "rev": "from-rev",
	"prev-kv": "prev", "ignore-value": "keep-value", "ignore-lease": "keep-lease",
}

// lookup returns the flag with a name or a synonym, nil if there is none.
func lookup(f *flag.FlagSet, name string) *flag.Flag {
	if own, ok := flagSynonyms[name]; ok && f.Lookup(name) == nil {
		name = own
	}
	return f.Lookup(name)
}

// Advice returns the hint of a Group whose line has just these words, besides flags at the end; "" if there is none.
func (t Table) Advice(words []string) string {
	_, advice := t.hint(words, true)
	return advice
}

// placeholder matches a word that stands for any other in a hint.
var placeholder = regexp.MustCompile(`\b[A-Z]{2,}\b`)

// hint returns the hint that fits words best, and the typed words that identify it. Unless whole is set, a hint also
// fits with another number of arguments, and its advice keeps the placeholders then.
func (t Table) hint(words []string, whole bool) (name, advice string) {
	if i := slices.IndexFunc(words, flagPattern.MatchString); i >= 0 {
		words = words[:i]
	}
	best := 0
	for _, g := range t {
		for _, line := range slices.Sorted(maps.Keys(g.Hints)) {
			pattern := strings.Fields(line)
			values, ok := bind(pattern, words)
			fixed := slices.IndexFunc(append(pattern, "END"), placeholder.MatchString)
			score := 2 * fixed
			switch {
			case ok:
				score++
			case whole || len(words) < fixed || !slices.EqualFunc(pattern[:fixed], words[:fixed], strings.EqualFold):
				continue
			}
			if score > best {
				best, name = score, strings.Join(words[:fixed], " ")
				advice = placeholder.ReplaceAllStringFunc(g.Hints[line], func(word string) string {
					if value, ok := values[word]; ok {
						return syntax.Quote(value)
					}
					return word
				})
			}
		}
	}
	return name, advice
}

// bind returns the words that stand in the places of the placeholders of a pattern, if they match it.
func bind(pattern, words []string) (values map[string]string, ok bool) {
	if len(pattern) != len(words) {
		return nil, false
	}
	values = make(map[string]string)
	for i, want := range pattern {
		if placeholder.MatchString(want) {
			values[want] = words[i]
		} else if !strings.EqualFold(want, words[i]) {
			return nil, false
		}
	}
	return values, true
}

// NameFirst returns the order in which to read words so that they begin with the name of a command, as indexes of
// words. Flags may stand before the name and between its two words: `-o json lease list`. It returns nil if there is no
// such order. common defines the flags that all commands share; it may be nil.
func (t Table) NameFirst(words []string, common func(*flag.FlagSet)) []int {
	var name []int
	for _, c := range t.withHidden() {
		for _, text := range append([]string{c.Name}, c.Aliases...) {
			parts := strings.Fields(text)
			if len(parts) > len(name) && slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, parts[0]) }) {
				f, _ := c.flags(common)
				c.translator(f)
				if at := firstArguments(f, words, len(parts)); slices.EqualFunc(at, parts, func(i int, part string) bool { return strings.EqualFold(words[i], part) }) {
					name = at
				}
			}
		}
	}
	if name == nil {
		return nil
	}
	order := slices.Clone(name)
	for i := range words {
		if !slices.Contains(name, i) {
			order = append(order, i)
		}
	}
	return order
}

// firstArguments returns the indexes of the first n words that are neither flags nor their values.
func firstArguments(f *flag.FlagSet, words []string, n int) (at []int) {
	for i := 0; i < len(words) && len(at) < n; i++ {
		if !flagPattern.MatchString(words[i]) {
			at = append(at, i)
			continue
		}
		name, _, joined := strings.Cut(flagName(words[i]), "=")
		if known := lookup(f, name); known != nil && !joined && !isSwitch(known) {
			i++
		}
	}
	return at
}
