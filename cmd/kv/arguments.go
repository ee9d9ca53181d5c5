package main

import (
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"kv/internal/words"
	"kv/repl/command"
)

// programHints answer what users of other tools type after kv; see command.Group.
var programHints = map[string]string{
	"server":            "to run a node, write `kv node -bootstrap`",
	"serve":             "to run a node, write `kv node -bootstrap`",
	"agent":             "to run a node, write `kv node -bootstrap`; to try kv, `kv playground`",
	"demo":              "write `kv playground`",
	"shell":             "write `repl`",
	"cli":               "write `repl`",
	"node bootstrap":    "write `node -bootstrap`",
	"node join ADDRESS": "write `node -join ADDRESS`",
}

// commandLine returns the arguments of kv with the name of the subcommand first. Flags may stand anywhere. The error
// says that they are the arguments of a subcommand without its name.
func (s streams) commandLine(args []string) ([]string, error) {
	ordered, named := s.nameFirst(args)
	if ordered[0] == "playground" {
		ordered = withScriptFlags(ordered)
	}
	if named || len(args) == 0 {
		return ordered, nil
	}
	_, _, notForPlayground := s.playground().Parse(args, nil)
	if addressLike.MatchString(args[0]) || (isScript(args[0]) && notForPlayground != nil) {
		return ordered, command.Misuse("the name of a command is missing; %s", s.insteadOfAddress(args))
	}
	var lines []string
	for _, start := range s.startsFor(args) {
		lines = append(lines, "\n  "+kvLine(strings.Fields(start), args))
	}
	if len(lines) == 0 {
		return ordered, nil
	}
	return ordered, command.Misuse("the name of a command is missing; write%s", strings.Join(lines, "\nor"))
}

// kvLine returns the line for sh that runs kv with some lists of arguments.
func kvLine(args ...[]string) string { return command.KVLine(slices.Concat(args...)...) }

// nameFirst moves the name of the subcommand before the flags, and reports whether there is one. The result is never
// empty.
func (s streams) nameFirst(args []string) (ordered []string, named bool) {
	plain := flagsLast(args)
	if len(args) == 0 || plain[0] == "version" {
		return plain, false
	}
	session, _ := s.newSession("help")
	defer session.Close()
	ordered = session.Table().NameFirst(args, args, commonFlags)
	name := strings.ToLower(ordered[0])
	if slices.ContainsFunc(s.programs(nil).Commands, func(c *command.Command) bool { return c.Name == name }) {
		ordered[0] = name
	}
	if _, _, err := session.Table().Find(ordered); err != nil {
		return plain, false
	}
	return ordered, true
}

// commonFlags defines the flags that all single commands take, only to tell them from other words.
func commonFlags(f *flag.FlagSet) {
	f.String("o", "", command.Hidden)
	new(connection).flags(f)
}

var addressLike = words.Regexp(`^([^-]\S*)?:\d+/?$`)

func isScript(word string) bool { return !strings.HasPrefix(word, "-") && filepath.Ext(word) == ".kv" }

// startsFor returns what may be missing before args, as in `kv -bootstrap` and `kv demo.kv`.
func (s streams) startsFor(args []string) (starts []string) {
	takes := func(c *command.Command, common func(*flag.FlagSet)) bool {
		_, parsed, err := c.Parse(args, common)
		return err == nil && len(parsed.Args) == 0
	}
	_, forRepl, notForRepl := s.repl().Parse(args[1:], nil)
	switch first := args[0]; {
	case isScript(first) && addressLike.MatchString(command.First(forRepl.Args)):
		return []string{"repl -f"}
	case isScript(first) && len(forRepl.Args) == 0 && notForRepl == nil:
		return []string{"playground -f", "repl -f"}
	case isScript(first): // `kv repl` would take a further argument for a host
		return []string{"playground -f"}
	case takes(new(command.Command), commonFlags): // as in an alias of kv, which prints the help
		return nil
	}
	for _, c := range []*command.Command{s.node(), s.playground(), s.repl()} {
		if takes(c, nil) {
			starts = append(starts, c.Name)
		}
	}
	return starts
}

// piped reports whether standard input is a pipe or a file.
func (s streams) piped() bool {
	file, ok := s.in.(*os.File)
	if !ok {
		return s.in != nil
	}
	info, err := file.Stat()
	return err == nil && (info.Mode().IsRegular() || info.Mode()&fs.ModeNamedPipe != 0)
}
