package command

import (
	"cmp"
	"flag"
	"slices"
	"strings"

	"kv/internal/words"
)

// SplitFlags returns the flags in words that f has, with their values. others are the remaining words in their order,
// with "--" and all that follows it. SplitFlags sets no flag, and is for advice on a line that may not be valid.
func SplitFlags(f *flag.FlagSet, words []string) (flags, others []string) {
	for ; len(words) > 0 && words[0] != "--"; words = words[1:] {
		name, value, joined := strings.Cut(strings.TrimLeft(words[0], "-"), "=")
		if !joined {
			value = First(words[1:])
		}
		switch known := LookupFlag(f, name); {
		case known == nil || !flagPattern.MatchString(words[0]):
			others = append(others, words[0])
		case known.Name == "o" && !slices.Contains(strings.Split(accepted(known), "|"), value):
			others = append(others, words[0]) // the flag is for another program, as in curl -o FILE
		case joined || IsSwitch(known):
			flags = append(flags, words[0])
		case len(words) == 1: // the value is missing
			others = append(others, words[0])
		default:
			flags, words = append(flags, words[:2]...), words[1:]
		}
	}
	return flags, append(others, words...)
}

// passwordInURL matches the :secret@ of http://root:secret@db1.
var passwordInURL = words.Regexp(`:[^:/@]+@`)

// KVLine returns the line for sh that runs kv with arguments. PASSWORD stands in the place of each password.
func KVLine(args ...string) string {
	masked := slices.Clone(args)
	for i, arg := range args {
		name, value, joined := strings.Cut(arg, "=")
		before := name + "="
		if !joined && i+1 < len(args) {
			i, before, value = i+1, "", args[i+1]
		}
		isAddr := strings.HasPrefix(name, "-") && cmp.Or(flagSynonyms[flagName(name)], flagName(name)) == "addr"
		switch user, _, has := strings.Cut(value, ":"); {
		case value != "" && (name == "-password" || name == "--password"):
			masked[i] = before + "PASSWORD"
		case has && (name == "-user" || name == "--user"):
			masked[i] = before + user + ":PASSWORD"
		case has && isAddr:
			masked[i] = before + passwordInURL.ReplaceAllString(value, ":PASSWORD@")
		}
	}
	return ShellLine(append([]string{"kv"}, masked...))
}

// NameFirst returns words in an order that begins with the name of a command, or as they are if there is none. Flags
// may stand before the name and between its two words: `-o json lease list`. texts are the texts of words. common
// defines the flags that all commands share; it may be nil.
func (t Table) NameFirst[W any](words []W, texts []string, common func(*flag.FlagSet)) []W {
	shared, _ := new(Command).flags(common)
	var name []int
	for _, c := range t.WithHidden() {
		for _, text := range append([]string{c.Name}, c.Aliases...) {
			parts := strings.Fields(text)
			if !slices.ContainsFunc(texts, func(w string) bool { return strings.EqualFold(w, parts[0]) }) {
				continue
			}
			own, _ := c.flags(nil)
			c.translator(own)
			at := firstArguments(texts, len(parts), own, shared)
			isAt := func(i int, part string) bool { return strings.EqualFold(texts[i], part) }
			if len(at) > len(name) && slices.EqualFunc(at, parts, isAt) {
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
func firstArguments(words []string, n int, own, shared *flag.FlagSet) (at []int) {
	for i := 0; i < len(words) && len(at) < n; i++ {
		if !flagPattern.MatchString(words[i]) {
			at = append(at, i)
			continue
		}
		name, _, joined := strings.Cut(flagName(words[i]), "=")
		known := cmp.Or(LookupFlag(own, name), LookupFlag(shared, name))
		if known != nil && !joined && !IsSwitch(known) {
			i++
		}
	}
	return at
}
