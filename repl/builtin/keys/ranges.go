package keys

import (
	"flag"

	"kv/client"
	"kv/repl/command"
)

// rangeFlags defines -from and -to. The function returns their range or, without them, that of a prefix.
func rangeFlags(f *flag.FlagSet) func(prefix string) (client.Range, error) {
	var r client.Range
	f.StringVar(&r.From, "from", "", command.Hidden)
	f.StringVar(&r.To, "to", "", command.Hidden)
	return func(prefix string) (client.Range, error) {
		switch {
		case !command.Given(f, "from", "to"):
			return client.Prefix(prefix), nil
		case prefix != "":
			return r, command.Misuse("give a prefix, or -from and -to, not both")
		case r.To != "" && r.To <= r.From:
			return r, command.Misuse("-to %q is not after -from %q", r.To, r.From)
		}
		return r, nil
	}
}

// rangeForKey lets -from and -to take the place of -prefix and of KEY, which is the first of so many arguments.
func rangeForKey(arguments int) command.Translation {
	return func(f *flag.FlagSet) func(*command.Call) error {
		return func(c *command.Call) error {
			if !command.Given(f, "from", "to") {
				return nil
			}
			if len(c.Args) < arguments {
				c.Args = append([]string{""}, c.Args...)
			}
			return f.Set("prefix", "true")
		}
	}
}

// rangeWords returns the flags that stand for a range.
func rangeWords(keys client.Range) (flags []string) {
	if keys.From != "" {
		flags = append(flags, "-from", keys.From)
	}
	if keys.To != "" {
		flags = append(flags, "-to", keys.To)
	}
	return flags
}
