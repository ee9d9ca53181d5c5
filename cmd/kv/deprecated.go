package main

import (
	"flag"
	"path/filepath"
	"slices"
	"strings"

	"kv/repl/command"
)

// This file translates the flags of the release with protocol 1.

// addOldFlags adds the old flags to programs.
func addOldFlags(programs []*command.Command) {
	translations := map[string]command.Translation{"node": oldNode, "playground": oldShell, "repl": oldRepl, "bench": oldBench}
	for _, c := range programs {
		if translate := translations[c.Name]; translate != nil {
			c.Translate = translate
		}
	}
}

func oldNode(f *flag.FlagSet) func(*command.Call) error {
	f.Func("advertise-host", command.Hidden, func(host string) error { return f.Set("advertise", host) })
	return nil
}

// oldShell ignores the flags for the look of the prompt and for the start-up file, which is no longer read.
func oldShell(f *flag.FlagSet) func(*command.Call) error {
	f.String("prompt", "", command.Hidden)
	f.Bool("norc", false, command.Hidden)
	file := f.String("rc", "", command.Hidden)
	return func(*command.Call) error {
		if *file != "" {
			return command.Misuse("there is no start-up file; begin with the command `source %s`", *file)
		}
		return nil
	}
}

// oldRepl makes the addresses the first argument: that of -addr, or none in `kv repl -f FILE -- ARGUMENT`.
func oldRepl(f *flag.FlagSet) func(*command.Call) error {
	addr, check := f.String("addr", "", command.Hidden), oldShell(f)
	return func(c *command.Call) error {
		first, dashes := command.First(c.Args), slices.Index(c.Words, "--")
		switch {
		case !command.Given(f, "f") && filepath.Ext(first) == ".kv":
			_, instead := insteadOfHosts(command.SplitFlags(f, c.Words))
			return command.Misuse("%q is not an address; %s", first, instead)
		case !command.Given(f, "f") && *addr != "":
			c.Args = append(c.Args, *addr)
		case !command.Given(f, "f"):
		case dashes >= 0 && len(c.Words)-dashes-1 < len(c.Args): // an address stands before the dashes
			c.Args[0] = strings.Trim(first+","+*addr, ",")
		case *addr != "" || dashes >= 0 && !strings.Contains(first, ":"):
			c.Args = slices.Insert(c.Args, 0, *addr)
		}
		return check(c)
	}
}

func oldBench(f *flag.FlagSet) func(*command.Call) error {
	var distribution string
	command.OneOf(f, &distribution, "dist", "uniform|zipf", command.Hidden)
	addr := f.String("addr", "", command.Hidden)
	command.Reword(f, "o", func(format string) (string, error) { return strings.Replace(format, "text", "table", 1), nil })
	return func(c *command.Call) error {
		if *addr != "" {
			c.Args = append(c.Args, *addr)
		}
		switch {
		case distribution == "uniform":
			return f.Set("skew", "0")
		case distribution == "zipf" && !command.Given(f, "skew"):
			return f.Set("skew", "1.1")
		}
		return nil
	}
}
