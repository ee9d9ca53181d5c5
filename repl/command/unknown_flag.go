package command

import (
	"cmp"
	"flag"
	"slices"
	"strings"

	"kv/internal/words"
	"kv/repl/print"
)

// This file answers a flag that a command does not have.

// textArguments are the arguments that may well begin with a dash.
var textArguments = []string{Key, "VALUE", "TEXT", "ARGUMENT"}

// adviseOnFlag adds to the error about an unknown flag what to write instead.
func (c *Command) adviseOnFlag(usage *print.UsageError, f *flag.FlagSet, line []string) {
	foreign := c.ForeignFlags[usage.UnknownFlag]
	if foreign != "" {
		usage.Text = "unknown flag --" + usage.UnknownFlag + "; " + foreign
		return
	}
	instead := c.insteadOfFlag(usage.UnknownFlag, f, line)
	if instead != "" {
		usage.Text += "; " + instead
	}
}

// insteadOfFlag returns what to write in the place of the unknown flag with a name, "" if only the manual page can
// tell. f has the flags of the command and the common ones, and line the words after the name of the command.
func (c *Command) insteadOfFlag(name string, f *flag.FlagSet, line []string) string {
	format := f.Lookup("o")
	if format != nil && slices.Contains(strings.Split(accepted(format), "|"), name) {
		return "write -o " + name
	}
	if f.Lookup("addr") != nil && slices.Contains([]string{"address", "host", "port"}, name) {
		return "use -addr HOST:PORT"
	}
	near := nearFlags(f, name)
	if near != "" {
		return "did you mean -" + near + "?"
	}
	var own []string
	ownFlags, _ := c.flags(nil)
	visible(ownFlags, func(f *flag.Flag) {
		if f.Name != "" { // the - of `put KEY -`
			own = append(own, "-"+f.Name)
		}
	})
	switch {
	case c.lacksText(f, line, len(own) > 0):
		return "to pass it as text, put -- before it"
	case len(own) == 0:
		return c.Name + " has no flags"
	case len(own) > mostInUsage:
		return ""
	}
	return "here you can use " + words.List(own)
}

// nearFlags returns the flags whose names have a part more or less than a name, or else the flag of which it may be a
// misspelling; "" for none.
func nearFlags(f *flag.FlagSet, name string) string {
	var names, similar []string
	visible(f, func(f *flag.Flag) {
		if len(name) > 3 || strings.HasPrefix(f.Name, name[:1]) { // -ttl is no slip for -all
			names = append(names, f.Name)
		}
		// As -kv-port for -port, and -data for -data-dir.
		if strings.HasSuffix(f.Name, "-"+name) || strings.HasPrefix(name, f.Name+"-") {
			similar = append(similar, f.Name)
		}
	})
	return cmp.Or(strings.Join(similar, " or -"), Nearest(name, names))
}

// lacksText reports whether a line has room for one more argument that is any text, as `put balance -x` has. A list of
// words always has room, so it counts only for a command without flags, such as `echo`.
func (c *Command) lacksText(f *flag.FlagSet, line []string, hasFlags bool) bool {
	params := c.signature().Counted()
	given := len(firstArguments(line, len(line), f, f))
	if given >= len(params) && !params.repeats() {
		return false
	}
	next := params[min(given, len(params)-1)]
	return slices.Contains(textArguments, next.Name) && !(next.Repeated && hasFlags)
}
