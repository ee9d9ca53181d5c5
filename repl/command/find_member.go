package command

import (
	"context"
	"flag"
	"slices"

	"kv/internal/dial"
)

// findMember lets the flag -at, and a first argument of the type MEMBER, be any word that package whois knows. Run
// then gets a name or a client address. A command that writes finds its argument itself, because it may refuse a word.
func (c *Command) findMember(f *flag.FlagSet, call *Call) {
	params, at := c.signature(), f.Lookup("at")
	switch {
	case at != nil && takesMemberValue(at) && needsFinding(at.Value.String()):
		call.Run = withMember(call.Run, at.Value.String(), func(name string, _ []string) error {
			return at.Value.Set(name)
		})
	case len(call.Args) > 0 && params[0].Name == Member && !c.Writes && needsFinding(call.Args[0]):
		call.Run = withMember(call.Run, call.Args[0], func(name string, args []string) error {
			args[0] = name
			return nil
		})
	}
}

func takesMemberValue(f *flag.Flag) bool { return f.Usage == Hidden || accepted(f) == Member }

// needsFinding reports whether the client may not know a word. It knows names, and asks whoever answers at HOST:PORT.
func needsFinding(word string) bool {
	return NodeOf(word) != word || (!IsMemberName(word) && dial.Address(word) != word)
}

// withMember returns a function that finds the member for a word, hands its name to set, and then calls run.
func withMember(run Run, word string, set func(name string, args []string) error) Run {
	return func(ctx context.Context, env *Env, args []string) (any, error) {
		cluster := Roster{Playground: env.Playground, Client: env.Client, Patient: env.Patient}
		names, err := cluster.Find(ctx, word)
		if err != nil {
			return nil, err
		}
		args = slices.Clone(args)
		err = set(names[0], args)
		if err != nil {
			return nil, err
		}
		return run(ctx, env, args)
	}
}
