package lessons

import (
	"maps"
	"slices"
	"strings"

	"kv/client"
	"kv/repl/command"
	"kv/repl/internal/changes"
	"kv/repl/internal/signature"
	"kv/repl/syntax"
)

// action is a command in the form in which lessons compare it. Its Name is "" if the command is not valid.
type action struct {
	command.Parsed
	// variable is the NAME of `set NAME = COMMAND`. The other fields describe that COMMAND.
	variable string
	// keys are those that the arguments name.
	keys []client.Range
}

// parseAction reads a command with the parser and the variables of a session.
func parseAction(env *command.Env, text string) (action, error) {
	parsed, err := env.Parse(text)
	if err != nil {
		return action{}, err
	}
	return actionOf(env, parsed)
}

func actionOf(env *command.Env, parsed *command.Parsed) (action, error) {
	if parsed.Name == "set" && len(parsed.Args) == 2 && strings.HasPrefix(parsed.Args[1], "=") {
		a, err := parseAction(env, parsed.Args[1][1:])
		a.variable = parsed.Args[0]
		return a, err
	}
	a := action{Parsed: *parsed}
	params := signature.Parse(parsed.Command.Args).Counted()
	for i, arg := range parsed.Args[:min(len(params), len(parsed.Args))] {
		switch kind := params[i].Name; {
		case kind == "BLOCK":
			lines, _ := syntax.Parse(arg) // the command reports an error when it runs
			for _, line := range lines {
				inner, _ := parseAction(env, line.Text) // a condition is no command
				a.keys = append(a.keys, inner.keys...)
			}
		case !slices.Contains([]string{signature.Key, signature.Prefix, signature.From, signature.To}, kind):
		case kind == signature.Prefix || parsed.Flags["prefix"] != "":
			a.keys = append(a.keys, client.Prefix(arg))
		default:
			a.keys = append(a.keys, only(arg))
		}
	}
	return a, nil
}

// writes reports whether the command writes keys or changes the members.
func (a action) writes() bool { return a.Command != nil && a.Command.Writes }

// changes reports whether the command may change the cluster.
func (a action) changes() bool { return a.Command != nil && changes.Possible(a.Command, a.Args) }

// uses reports whether the command names one of some keys.
func (a action) uses(keys client.Range) bool {
	return slices.ContainsFunc(a.keys, func(r client.Range) bool { return overlap(r, keys) })
}

// fulfils reports whether a command does what another one does. A command that only looks may be more specific, as
// `log n1` is for `log`.
func (a action) fulfils(wanted action) bool {
	if a.Name == "" || a.Name != wanted.Name || (wanted.variable != "" && a.variable != wanted.variable) {
		return false
	}
	flags, wantedFlags := a.meaningfulFlags(), wanted.meaningfulFlags()
	if wanted.changes() {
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

// meaningfulFlags returns the flags except those that only choose a format, or answer a question.
func (a action) meaningfulFlags() map[string]string {
	flags := maps.Clone(a.Flags)
	maps.DeleteFunc(flags, func(name, _ string) bool { return name == "o" || name == "hex" || name == "y" })
	return flags
}

// holds is the `hold` commands of a lesson that are in effect, by their arguments.
type holds map[string]bool

// note applies a command of the lesson.
func (h holds) note(a action) {
	links := strings.Join(slices.Sorted(slices.Values(a.Args)), " ")
	switch {
	case a.Name == "hold":
		h[links] = true
	case a.Name != "release" && a.Name != "heal":
	case links == "":
		clear(h)
	default:
		delete(h, links)
	}
}
