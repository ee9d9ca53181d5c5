package command

import (
	"errors"
	"flag"
	"slices"
	"strconv"
	"strings"

	"kv/internal/moment"
	"kv/internal/words"
	"kv/repl/print"
)

// Parsed is a valid command in the one form that all ways to write it share. Do not change it.
type Parsed struct {
	// Name is that of the Command, also if an alias was written: "delete", "lease grant".
	Name string `json:"name"`
	// Args are the arguments, with the values of variables and without quotes. In a session, a command that this one
	// runs is the last argument, as it was written.
	Args []string `json:"args"`
	// Flags has the values of the flags that were given, by their names without dashes. A switch has the value "true",
	// or is left out. @MEMBER and @all have become the flags or the argument that they stand for.
	Flags map[string]string `json:"flags"`
	// Command is the one that Name names.
	Command *Command `json:"-"`
}

// IsComparison reports whether exit code 1 means that the command has found a difference, and nothing else.
func (p *Parsed) IsComparison() bool { return p.Command.Compares || p.Flags["exit-code"] != "" }

// Parse reads the words after the name of the command. Flags may stand anywhere, with one
// dash or two; "--" ends them. If the command wraps another one, its flags end at the first
// argument. A flag takes one value, which is not empty; see Allow. common defines flags that
// all commands share; it may be nil. The error is a *print.UsageError, or flag.ErrHelp after -help.
// With an error, Parsed has what was read.
func (c *Command) Parse(words []string, common func(*flag.FlagSet)) (run Run, parsed Parsed, err error) {
	f, run := c.flags(common)
	translate := c.translator(f)
	call := &Call{Run: run, Words: words}
	written := make(map[string]string)
	call.Args, err = setFlags(f, words, c.Wraps(), written)
	if err == nil {
		call.Args = c.joinTime(call.Args)
		err = translate(call)
	}
	if err == nil {
		err = c.address(f, call)
	}
	if err == nil {
		err = c.checkCount(call.Args)
	}
	if err == nil {
		c.findMember(f, call)
		call.Args = slices.Clone(call.Args) // they may be the caller's words
		err = c.resolvePaths(call.Args)
	}
	if usage, ok := errors.AsType[*print.UsageError](err); ok {
		if usage.UnknownFlag != "" && usage.Command == nil { // a Translation may have let another command answer
			c.adviseOnFlag(usage, f, words)
		}
		usage.Command = c
	}
	return call.Run, Parsed{Name: c.Name, Args: call.Args, Flags: givenFlags(f, written), Command: c}, err
}

// givenFlags returns Parsed.Flags. written has the values of the flags that stood in the line, since a flag that is a
// function does not remember its value.
func givenFlags(f *flag.FlagSet, written map[string]string) map[string]string {
	given := make(map[string]string)
	f.Visit(func(set *flag.Flag) {
		value, ok := written[set.Name]
		if !ok {
			value = set.Value.String()
		}
		if !IsSwitch(set) {
			given[set.Name] = value
		} else if on, err := strconv.ParseBool(value); on || err != nil {
			given[set.Name] = "true"
		}
	})
	return given
}

// takesTime reports whether an argument or a flag's value with this name may be a time such as 2027-01-05 10:30. Such
// a time needs no quotes, because its clock would otherwise pass for a key or a prefix.
func takesTime(name string) bool { return name == "REV" || name == "TIME" }

// joinTime returns the arguments with a time of several words as one.
func (c *Command) joinTime(args []string) []string {
	i := slices.IndexFunc(c.signature().Counted(), func(p Param) bool { return takesTime(p.Name) })
	if i < 0 || i >= len(args) || c.Wraps() {
		return args
	}
	text, n := moment.Join(args[i:])
	return slices.Concat(args[:i], []string{text}, args[i+n:])
}

// checkCount returns an error if the command does not take so many arguments.
func (c *Command) checkCount(args []string) error {
	params := c.signature().Counted()
	if len(args) < len(params) && !params[len(args)].Optional {
		return Misuse("%s is missing", params[len(args)].Name)
	}
	if len(args) > len(params) && !params.repeats() {
		return Misuse("unexpected argument %q", args[len(params)])
	}
	return nil
}

// SetFlags sets flags and returns the other words; see Parse. It is for a second look at a line, so it accepts empty
// and repeated values.
func SetFlags(f *flag.FlagSet, words []string) ([]string, error) {
	return setFlags(f, words, false, nil)
}

// setFlags is SetFlags. With early set, the flags end at the first other word. Unless written is nil, setFlags checks
// the value of each flag, and adds it to written.
func setFlags(f *flag.FlagSet, words []string, early bool, written map[string]string) (args []string, err error) {
	for len(words) > 0 {
		switch word := words[0]; {
		case word == "--":
			return append(args, words[1:]...), nil
		case !isFlag(f, word) && early:
			return words, nil
		case !isFlag(f, word):
			args, words = append(args, word), words[1:]
		default:
			n, err := setFlag(f, words, written)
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
var flagPattern = words.Regexp(`^--?[a-zA-Z][-\w]*(=|$)`)

// isFlag reports whether a word is a flag.
func isFlag(f *flag.FlagSet, word string) bool {
	return flagPattern.MatchString(word) || word == "-" && f.Lookup("") != nil
}

// ReadsAsFlag reports whether Parse takes a word for a flag, or for the -- that ends the flags. before are the words
// between the name of the command and that word. common is that of Parse.
func (c *Command) ReadsAsFlag(before []string, word string, common func(*flag.FlagSet)) bool {
	f, _ := c.flags(common)
	c.translator(f)
	isValue := false // the next word is the value of a flag
	for _, earlier := range before {
		switch {
		case isValue:
			isValue = false
		case isFlag(f, earlier):
			known := LookupFlag(f, flagName(earlier)) // nil for -ttl=5
			isValue = known != nil && !IsSwitch(known)
		case earlier == "--" || c.Wraps():
			return false
		}
	}
	return !isValue && (word == "--" || isFlag(f, word))
}

// setFlag sets the flag that words begin with, and returns how many words it took.
func setFlag(f *flag.FlagSet, words []string, written map[string]string) (int, error) {
	name, value, joined := strings.Cut(flagName(words[0]), "=")
	if name == "help" || name == "h" {
		return 0, flag.ErrHelp
	}
	known := LookupFlag(f, name)
	taken := 1
	switch {
	case known == nil:
		return 0, &print.UsageError{Text: "unknown flag " + words[0], UnknownFlag: name}
	case joined:
	case IsSwitch(known):
		value = "true"
	case len(words) < 2:
		kind, _ := flag.UnquoteUsage(known)
		return 0, Misuse("-%s needs a value: %s", name, kind)
	default:
		value, taken = words[1], 2
	}
	if takesTime(accepted(known)) {
		var n int
		value, n = moment.Join(append([]string{value}, words[taken:]...))
		taken += n - 1
	}
	if written != nil {
		if err := checkValue(known, value, written); err != nil {
			return 0, err
		}
		written[known.Name] = value
	}
	if err := setValue(f, known, value); err != nil {
		return 0, Misuse("invalid value %q for -%s: %v", value, name, err)
	}
	return taken, nil
}

// flagName returns a flag without its dashes.
func flagName(word string) string { return strings.TrimPrefix(word[1:], "-") }

// IsSwitch reports whether a flag has no value.
func IsSwitch(f *flag.Flag) bool {
	b, ok := f.Value.(interface{ IsBoolFlag() bool })
	return ok && b.IsBoolFlag()
}
