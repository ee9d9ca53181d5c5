package keys

import (
	"context"
	"flag"
	"iter"
	"regexp"
	"strings"

	"kv/client"
	"kv/repl/command"
	"kv/repl/print"
)

// This file has what users of etcdctl, consul and redis-cli type to list keys.

// ignorePrefix lets `list` take -prefix, which says what it does anyway.
func ignorePrefix(f *flag.FlagSet) func(*command.Call) error {
	f.Bool("prefix", false, command.Hidden)
	return nil
}

// getPrefix returns the translation that runs `get -prefix u` as `list u`.
func getPrefix(list *command.Command) command.Translation {
	return func(f *flag.FlagSet) func(*command.Call) error {
		prefix := prefixFlags(f)
		return func(c *command.Call) (err error) {
			if !*prefix && command.Given(f, "keys", "count", "limit") {
				return command.Misuse("-keys, -count and -limit are about several keys; write `list PREFIX`")
			}
			if !*prefix {
				return nil
			}
			run, parsed, err := list.Parse(c.Words, func(to *flag.FlagSet) { copyCommonFlags(to, f) })
			c.Run, c.Args = run, parsed.Args
			if len(c.Args) == 0 {
				c.Args = []string{""}
			}
			return err
		}
	}
}

// prefixFlags defines -prefix for `get`, and the flags that go with it.
func prefixFlags(f *flag.FlagSet) (prefix *bool) {
	f.Bool("print-value-only", false, command.Hidden) // which is what a script gets anyway
	f.Bool("keys", false, command.Hidden)
	f.Bool("count", false, command.Hidden)
	f.String("limit", "", command.Hidden)
	return f.Bool("prefix", false, command.Hidden)
}

// copyCommonFlags defines those flags of a line of `get` that all commands take. Their values are set once more.
func copyCommonFlags(to, from *flag.FlagSet) {
	own := new(flag.FlagSet)
	newGet(own)
	prefixFlags(own)
	from.VisitAll(func(f *flag.Flag) {
		if own.Lookup(f.Name) == nil {
			to.Var(f.Value, f.Name, f.Usage)
		}
	})
}

// globs turns a pattern that regexp.QuoteMeta has quoted into the regular expression with the same meaning.
var globs = strings.NewReplacer(`\\\*`, `\*`, `\\\?`, `\?`, `\\\[`, `\[`, `\\\\`, `\\`, `\*`, `.*`, `\?`, `.`, `\[\^`, `[^`, `\[`, `[`, `\]`, `]`)

// matched is a key that matches a pattern.
type matched struct {
	Key print.Bytes `json:"key"`
}

var keysCommand = &command.Command{
	Name: "keys", Args: "[PATTERN]", Hidden: true, Help: "List the keys that match a pattern with *, ? and [a-z].",
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		glob := command.First(append(args, "*"))
		pattern, err := regexp.Compile("^(?s:" + globs.Replace(regexp.QuoteMeta(glob)) + ")$")
		if err != nil {
			return nil, command.Misuse("%q is not a pattern such as user:*", glob)
		}
		prefix := glob[:strings.IndexAny(glob+"*", `*?[\`)]
		l := &listing{rest: client.Prefix(prefix), order: client.SortByKey, keysOnly: true}
		return iter.Seq2[matched, error](func(yield func(matched, error) bool) {
			shown := 0
			for p, err := range l.all(ctx, env, 0) {
				if err == nil && !pattern.Match(p.Key) {
					continue
				}
				if shown++; env.Screen && shown > screenful {
					env.Note("There are more keys. `list -limit 0` shows all.")
					return
				}
				if !yield(matched{p.Key}, err) {
					return
				}
			}
		}), nil
	},
}
