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

// rangeForKey lets -from and -to take the place of KEY and -prefix.
func rangeForKey(f *flag.FlagSet) func(*command.Call) error {
	return func(c *command.Call) error {
		if !command.Given(f, "from", "to") {
			return nil
		}
		if len(c.Args) == 0 {
			c.Args = []string{""}
		}
		return f.Set("prefix", "true")
	}
}
