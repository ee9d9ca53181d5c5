package lessonfile

import (
	"maps"
	"slices"
	"strings"

	"kv/client"
	"kv/repl/command"
	"kv/repl/session"
	"kv/repl/syntax"
)

// Action is a command in the form in which lessons compare it. Its Name is "" if the command is not valid.
type Action struct {
	command.Parsed
	// variable is the NAME of `set NAME = COMMAND`. The other fields describe that COMMAND.
	variable string
	// keys are those that the arguments name.
	keys []client.Range
}

// Parser is the parser of a session, which knows its commands and its variables.
type Parser func(text string) (*command.Parsed, error)

// ParseAction reads a command.
func ParseAction(parser Parser, text string) (Action, error) {
	parsed, err := parser(text)
	if err != nil {
		return Action{}, err
	}
	return ActionOf(parser, parsed)
}

// ActionOf returns the action of a command that was parsed.
func ActionOf(parser Parser, parsed *command.Parsed) (Action, error) {
	if parsed.Name == "set" && len(parsed.Args) == 2 && strings.HasPrefix(parsed.Args[1], "=") {
		a, err := ParseAction(parser, parsed.Args[1][1:])
		a.variable = parsed.Args[0]
		return a, err
	}
	a := Action{Parsed: *parsed}
	params := command.ParseSignature(parsed.Command.Args).Counted()
	if len(params) > 0 && (strings.Contains(params[0].Name, command.Node) || params[0].Name == command.Member) {
		a.Args = slices.Clone(a.Args)
		for i, arg := range a.Args {
			a.Args[i] = command.NodeOf(arg)
		}
	}
	for i, arg := range parsed.Args[:min(len(params), len(parsed.Args))] {
		switch kind := params[i].Name; {
		case kind == "BLOCK":
			lines, _ := syntax.Parse(arg) // the command reports an error when it runs
			for _, line := range lines {
				inner, _ := ParseAction(parser, line.Text) // a condition is no command
				a.keys = append(a.keys, inner.keys...)
			}
		case !slices.Contains([]string{command.Key, command.Prefix, command.From, command.To}, kind):
		case kind == command.Prefix || parsed.Flags["prefix"] != "":
			a.keys = append(a.keys, client.Prefix(arg))
		default:
			a.keys = append(a.keys, Only(arg))
		}
	}
	return a, nil
}

// Writes reports whether the command writes keys or changes the members.
func (a Action) Writes() bool { return a.Command != nil && a.Command.Writes }

// Changes reports whether the command may change the cluster.
func (a Action) Changes() bool { return a.Command != nil && session.MayChange(a.Command, a.Args) }

// onlyLooks reports whether kv may repeat the command unseen. A command that runs others might do anything.
func (a Action) onlyLooks() bool {
	return a.Command == nil || (!a.Changes() && !a.Command.RunsScript && !a.Command.Wraps())
}

// Uses reports whether the command names one of some keys.
func (a Action) Uses(keys client.Range) bool {
	overlaps := func(r client.Range) bool { return r.Contains(keys.From) || keys.Contains(r.From) }
	return slices.ContainsFunc(a.keys, overlaps)
}

// Fulfils reports whether a command does what another one does. A command that only looks may be more specific, as
// `log n1` is for `log`.
func (a Action) Fulfils(wanted Action) bool {
	if a.Name == "" || a.Name != wanted.Name || (wanted.variable != "" && a.variable != wanted.variable) {
		return false
	}
	flags, wantedFlags := a.meaningfulFlags(), wanted.meaningfulFlags()
	if wanted.Changes() {
		return slices.Equal(a.Args, wanted.Args) && maps.Equal(flags, wantedFlags)
	}
	if flags["all"] != "" && wantedFlags["stale"] != "" { // a stale read at each node
		flags["stale"], flags["at"] = wantedFlags["stale"], wantedFlags["at"]
	}
	for name, value := range wantedFlags {
		if flags[name] != value {
			return false
		}
	}
	return len(a.Args) >= len(wanted.Args) && slices.Equal(a.Args[:len(wanted.Args)], wanted.Args)
}

// HasFlagsOf reports whether a command has all flags of another one that matter, with any values.
func (a Action) HasFlagsOf(wanted Action) bool {
	for name := range wanted.meaningfulFlags() {
		if _, has := a.Flags[name]; !has {
			return false
		}
	}
	return true
}

// meaningfulFlags returns the flags except those that only choose a format, or answer a question.
func (a Action) meaningfulFlags() map[string]string {
	flags := maps.Clone(a.Flags)
	maps.DeleteFunc(flags, func(name, _ string) bool { return name == "o" || name == "y" })
	return flags
}

// Only is the range of one key.
func Only(key string) client.Range { return client.Range{From: key, To: key + "\x00"} }
