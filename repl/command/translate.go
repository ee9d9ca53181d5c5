package command

import (
	"flag"
	"slices"
	"strings"
)

// Hidden is the help text of a flag that help and completion leave out.
const Hidden = "(hidden)"

// visible calls visit for each flag that is not hidden, in the order of their names.
func visible(f *flag.FlagSet, visit func(*flag.Flag)) {
	f.VisitAll(func(f *flag.Flag) {
		if f.Usage != Hidden {
			visit(f)
		}
	})
}

// Given reports whether one of the flags with these names was set.
func Given(f *flag.FlagSet, names ...string) bool {
	given := false
	f.Visit(func(f *flag.Flag) { given = given || slices.Contains(names, f.Name) })
	return given
}

// Translation turns other forms of a command, such as those of an earlier release, into the one that its Run knows.
// It is called with all flags of the command before they are parsed, and may define Hidden ones. The function that
// it returns, unless nil, is called after they are parsed and before the arguments are counted.
//
// A Translation must not change the meaning of a line that works without it.
type Translation func(f *flag.FlagSet) func(*Call) error

// Call is a command line whose flags are parsed. A Translation may change Run and Args.
type Call struct {
	// Run is what runs with Args.
	Run Run
	// Args are the words that are no flags.
	Args []string
	// Words are all words after the name of the command, as they were given.
	Words []string
}

// translator prepares the Translation of the command for one line.
func (c *Command) translator(f *flag.FlagSet) func(*Call) error {
	if c.Translate != nil {
		if translate := c.Translate(f); translate != nil {
			return translate
		}
	}
	return func(*Call) error { return nil }
}

// Formerly returns a hidden copy of the command under a name that it used to have.
func (c *Command) Formerly(name string) *Command {
	old := *c
	old.Name, old.Aliases, old.Hidden = name, nil, true
	return &old
}

// Reword lets a flag that is already defined take other values: reword returns the value in the form that the flag
// knows.
func Reword(f *flag.FlagSet, name string, reword func(value string) (string, error)) {
	if known := f.Lookup(name); known != nil {
		known.Value = reworded{known.Value, reword}
	}
}

type reworded struct {
	flag.Value
	reword func(string) (string, error)
}

func (r reworded) Set(value string) error {
	value, err := r.reword(value)
	if err != nil {
		return err
	}
	return r.Value.Set(value)
}

// OutputFile lets the flag -o take the name of a file, too, which it hands to the flag with this name.
func OutputFile(f *flag.FlagSet, name string) {
	if known := f.Lookup("o"); known != nil {
		known.Value = formatOrFile{known.Value, f, name}
	}
}

type formatOrFile struct {
	flag.Value
	flags *flag.FlagSet
	file  string // the name of a flag
}

// Set keeps the error for a word without a dot or a slash, which is more likely a misspelled format than a file.
func (o formatOrFile) Set(value string) error {
	err := o.Value.Set(value)
	if err != nil && strings.ContainsAny(value, "./") {
		path, err := Path(value)
		if err != nil {
			return err
		}
		return o.flags.Set(o.file, path)
	}
	return err
}
