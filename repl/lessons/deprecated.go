package lessons

import (
	"flag"
	"path/filepath"

	"kv/repl/command"
)

// This file has the forms of protocol 1.

// withOldForms lets the commands take their old forms.
func withOldForms(commands ...*command.Command) []*command.Command {
	learn.Translate = oldLearn
	return commands
}

// oldNames are lessons of protocol 1, with those that teach the same today.
var oldNames = map[string]string{"minority": "split-brain", "repair": "split-brain", "stale": "stale-read", "lease": "lock",
	"slow": "slow-network", "hand-over": "rolling-restart"}

func oldLearn(f *flag.FlagSet) func(*command.Call) error {
	file := f.String("f", "", command.Hidden)
	return func(c *command.Call) error {
		if *file != "" {
			c.Args = append(c.Args, *file)
		}
		switch word := command.First(c.Args); {
		case filepath.Ext(word) == ".lesson" || *file != "" && filepath.Ext(*file) != ".kv":
			return command.Misuse("a lesson is a script whose name ends in .kv; see docs/lessons.md for its form")
		case oldNames[word] != "":
			c.Args[0] = oldNames[word]
		}
		return nil
	}
}
