package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"

	"kv/repl"
	"kv/repl/command"
)

// This file finds the arguments of `kv repl` that would be taken for hosts, but are a command or a script. A member may
// have any name, and the name may not resolve while the member is down. So kv asks no DNS, and runs no guess. A host
// that has the name of a command is written with its port.

// typedWords returns the words after the name of the running program, whose flags are f.
func typedWords(ctx context.Context, f *flag.FlagSet) []string {
	args, _ := ctx.Value(argumentsKey{}).([]string)
	if command.First(args) != f.Name() { // the program is a line of a script
		return nil
	}
	return args[1:]
}

// typedFlags is command.SplitFlags for typedWords.
func typedFlags(ctx context.Context, f *flag.FlagSet) (flags, others []string) {
	return command.SplitFlags(f, typedWords(ctx, f))
}

// shellTable returns the commands of the shell.
func shellTable() command.Table {
	session := repl.New(repl.Config{Out: io.Discard, Err: io.Discard})
	defer session.Close()
	return session.Table()
}

// insteadOfAddress says what to write for words that begin with an address or a script in place of a subcommand.
func (s streams) insteadOfAddress(words []string) string {
	var f *flag.FlagSet
	_, _, err := s.repl().Parse(words, func(own *flag.FlagSet) { f = own })
	flags, args := command.SplitFlags(f, words)
	word, instead := insteadOfHosts(flags, args)
	switch {
	case err == nil && (command.Given(f, "f") || (word == "" && addressLike.MatchString(args[len(args)-1]))):
		return "write\n  " + kvLine([]string{"repl"}, words)
	case word != "":
		return instead
	}
	return "to choose the cluster, use -addr HOST:PORT"
}

// insteadOfHosts returns the first argument of `kv repl` that is a script or a command, and says what to write to run
// it. word is "" if there is none.
func insteadOfHosts(flags, args []string) (word, instead string) {
	table := shellTable()
	for i, word := range args {
		start, rest := slices.Clone(flags), table.NameFirst(args[i:], args[i:], nil)
		shell := []string{"repl"}
		if hosts := strings.Trim(strings.Join(args[:i], ","), ",-"); hosts != "" { // without a -- before word
			start, shell = append(start, "-addr", hosts), append(shell, hosts)
		}
		c, n, _ := table.Find(rest) // nil after an error
		// `set` must be meant as the SET of Redis, because a single command has no use for a variable.
		isSet := c != nil && c.Name == "set"
		hint := table.FindHint(kvLine(start)+" ", rest)
		hasNoOtherMeaning := isSet || (c == nil && i > 0) // the first word may be a host, such as server
		program, _, _ := command.Table{streams{}.programs(nil)}.Find(rest)
		switch {
		case isScript(word):
			return word, "to run it as a script, write `" + kvLine(shell, flags, scriptFlag(rest)) + "`"
		case quotedCommand(table, word) != nil:
			return word, "to run it as a command, put -c before it"
		case program != nil:
			return word, "for that program, see `kv help " + program.Name + "`"
		case hint.Certain, hint.Text != "" && hasNoOtherMeaning:
			return word, hint.Text
		case c == nil:
			continue
		}
		_, _, err := c.Parse(slices.Concat(start, rest[n:]), commonFlags)
		if err != nil || slices.ContainsFunc(rest, addressLike.MatchString) { // as in `kv repl backup db2:8080`
			return word, fmt.Sprintf("to run %s, use -addr HOST:PORT; see `kv help %[1]s`", c.Name)
		}
		return word, "to run it, write\n  " + kvLine(start, rest)
	}
	return "", ""
}

// scriptFlag returns the words that run a script. args are its file and its arguments. A flag among them stays a
// flag, and an address stays an address, because either may choose the cluster.
func scriptFlag(args []string) []string {
	hasFlag := slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") })
	if len(args) > 1 && !hasFlag && !addressLike.MatchString(args[1]) {
		return slices.Concat([]string{"-f", args[0], "--"}, args[1:])
	}
	return append([]string{"-f"}, args...)
}

// quotedCommand returns the command that a word with spaces begins with, nil if there is none.
func quotedCommand(table command.Table, word string) *command.Command {
	fields := strings.Fields(strings.ToLower(word))
	if len(fields) < 2 {
		return nil
	}
	c, _, _ := table.Find(fields) // nil after an error
	return c
}

// checkHosts refuses a command or a script among the arguments of `kv repl`. hasLines means that -c gives the commands.
func checkHosts(flags, args []string, hasLines bool) error {
	word, instead := insteadOfHosts(flags, args)
	switch _, _, noCommand := shellTable().Find([]string{word}); {
	case word == "":
		return nil
	case isScript(word) || strings.Contains(word, " "):
		return command.Misuse("%q is not an address; %s", word, instead)
	case len(args) == 1 && (hasLines || noCommand != nil): // a host such as server
		return nil
	}
	return command.Misuse("%q is not an address (a host with that name needs its port); %s", word, instead)
}
