package command

import (
	"errors"
	"flag"
	"regexp"
	"slices"
	"strings"
)

// Parse reads the words after the name of the command. Flags may stand anywhere, with one
// dash or two; "--" ends them. If the command wraps another one, its flags end at the first
// argument. common defines flags that all commands share; it may be nil. The error is a
// *UsageError, or flag.ErrHelp after -help.
func (c *Command) Parse(words []string, common func(*flag.FlagSet)) (run Run, args []string, err error) {
	f, run := c.flags(common)
	translate := c.translator(f)
	call := &Call{Run: run, Words: words}
	call.Args, err = SetFlags(f, words, c.Wraps())
	if err == nil {
		err = translate(call)
	}
	if err == nil {
		err = c.address(f, call)
	}
	if err == nil {
		err = c.checkCount(call.Args)
	}
	if err == nil {
		call.Args = slices.Clone(call.Args) // they may be the caller's words
		err = c.resolvePaths(call.Args)
	}
	var usage *UsageError
	if errors.As(err, &usage) {
		usage.Command = c
		if instead := c.ForeignFlags[usage.unknownFlag]; instead != "" {
			usage.Text = "unknown flag --" + usage.unknownFlag + "; " + instead
		}
	}
	return call.Run, call.Args, err
}

// checkCount returns an error if the command does not take so many arguments.
func (c *Command) checkCount(args []string) error {
	params := c.signature().Counted()
	if len(args) < len(params) && !params[len(args)].Optional {
		return Misuse("%s is missing", params[len(args)].Name)
	}
	if len(args) > len(params) && !params.Repeats() {
		return Misuse("unexpected argument %q", args[len(params)])
	}
	return nil
}

// SetFlags sets flags and returns the other words; see Parse. With early set, the flags end at the
// first other word.
func SetFlags(f *flag.FlagSet, words []string, early bool) (args []string, err error) {
	for len(words) > 0 {
		switch word := words[0]; {
		case word == "--":
			return append(args, words[1:]...), nil
		case !isFlag(f, word) && early:
			return words, nil
		case !isFlag(f, word):
			args, words = append(args, word), words[1:]
		default:
			n, err := setFlag(f, words)
			if err != nil {
				return nil, err
			}
			words = words[n:]
		}
	}
	return args, nil
}

// flagPattern matches a flag. Other words that begin with a dash are arguments, such as -5 and "- item";
// so is "-", unless it was defined.
var flagPattern = regexp.MustCompile(`^--?[a-zA-Z][-\w]*(=|$)`)

// isFlag reports whether a word is a flag.
func isFlag(f *flag.FlagSet, word string) bool {
	return flagPattern.MatchString(word) || word == "-" && f.Lookup("") != nil
}

// setFlag sets the flag that words begin with, and returns how many words it took.
func setFlag(f *flag.FlagSet, words []string) (int, error) {
	name, value, joined := strings.Cut(flagName(words[0]), "=")
	if name == "help" || name == "h" {
		return 0, flag.ErrHelp
	}
	known := LookupFlag(f, name)
	taken := 1
	switch {
	case known == nil:
		return 0, unknownFlag(words[0], name, f)
	case joined:
	case isSwitch(known):
		value = "true"
	case len(words) < 2:
		kind, _ := flag.UnquoteUsage(known)
		return 0, Misuse("-%s needs a value: %s", name, kind)
	default:
		value, taken = words[1], 2
	}
	if err := setValue(f, known, value); err != nil {
		return 0, Misuse("invalid value %q for -%s: %v", value, name, err)
	}
	return taken, nil
}

// flagName returns a flag without its dashes.
func flagName(word string) string { return strings.TrimPrefix(word[1:], "-") }

// isSwitch reports whether a flag has no value.
func isSwitch(f *flag.Flag) bool {
	b, ok := f.Value.(interface{ IsBoolFlag() bool })
	return ok && b.IsBoolFlag()
}

func unknownFlag(word, name string, f *flag.FlagSet) error {
	var names []string
	visible(f, func(f *flag.Flag) { names = append(names, f.Name) })
	advice := "to pass it as text, put -- before it"
	if near := Nearest(name, names); near != "" {
		advice = "did you mean -" + near + "?"
	}
	return &UsageError{Text: "unknown flag " + word + "; " + advice, unknownFlag: name}
}

// Nearest returns the candidate that word is most likely a misspelling of, "" if there is none.
func Nearest(word string, candidates []string) string {
	best, limit := "", min(len(word), 3)
	for _, c := range candidates {
		if d := difference(word, c); d < limit {
			best, limit = c, d
		}
	}
	for _, c := range candidates {
		if best == "" && word != "" && strings.HasPrefix(c, word) {
			best = c
		}
	}
	return best
}

// difference returns how many bytes differ between the common beginning and the common end of two words.
func difference(a, b string) int {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return max(len(a), len(b))
}
