package script

import (
	"flag"
	"slices"

	"kv/repl/command"
)

// DeprecatedFields adds the fields of release e01555d to JSON and CSV; package print explains it.
func (t topic) DeprecatedFields() (string, map[string]any) {
	c, options := t.command, []map[string]string{}
	if c.New != nil {
		flags := new(flag.FlagSet)
		c.New(flags)
		flags.VisitAll(func(f *flag.Flag) {
			if value, help := flag.UnquoteUsage(f); help != command.Hidden {
				options = append(options, map[string]string{"option": "-" + f.Name, "value": value, "help": help})
			}
		})
	}
	return "command aliases group usage summary=help help options playground_only in_transaction writes example?", map[string]any{
		"command": c.Name, "aliases": append([]string{}, c.Aliases...), "options": options, "playground_only": c.Playground,
		"in_transaction": slices.Contains([]string{"put", "get", "delete", "list"}, c.Name), "writes": c.Writes, "example": c.Example,
	}
}
