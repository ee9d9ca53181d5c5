package command

import (
	"context"
	"flag"
)

// On returns the command as if @member followed its arguments, or nil if it does not take that. A command takes it if
// it has the flags -at and -stale, or if it only reads and its one argument is a MEMBER. The member then answers from
// its own state, and `check` does not count the answer.
func (c *Command) On(member string) *Command {
	if f, _ := c.flags(nil); !c.addressable(f) {
		return nil
	}
	on := *c
	on.member = member
	return &on
}

func (c *Command) addressable(f *flag.FlagSet) bool {
	return c.takesMember() || f.Lookup("at") != nil && f.Lookup("stale") != nil
}

func (c *Command) takesMember() bool {
	params := c.signature()
	return len(params) == 1 && params[0].Name == Member && params[0].Optional && !params[0].Repeated && !c.Writes
}

// address turns @MEMBER and @all after the arguments into flags and arguments. @all stands for the flag -all.
func (c *Command) address(f *flag.FlagSet, call *Call) error {
	if !c.addressable(f) {
		return nil
	}
	member := c.member
	if last := len(call.Args) - 1; member == "" && c.endsWithAddress(call.Args) {
		member, call.Args = call.Args[last][1:], call.Args[:last]
		if member == "all" && f.Set("all", "true") != nil {
			return Misuse("@all does not work here; name one member, as in @n1")
		} else if member == "all" {
			return nil
		}
	}
	switch {
	case member == "":
		return nil
	case c.takesMember():
		call.Args = append(call.Args, member)
		return nil
	case Given(f, "at"):
		return Misuse("give -at or @%s, not both", member)
	}
	run := call.Run
	call.Run = func(ctx context.Context, env *Env, args []string) (any, error) {
		unrecorded := *env
		unrecorded.History = nil
		return run(ctx, &unrecorded, args)
	}
	if err := f.Set("at", member); err != nil {
		return err
	}
	return f.Set("stale", "true")
}

// endsWithAddress reports whether the last argument is @MEMBER or @all. It is text wherever it can be: `list @all`
// lists the keys with that prefix.
func (c *Command) endsWithAddress(args []string) bool {
	last := len(args) - 1
	if last < 0 || len(args[last]) < 2 || args[last][0] != '@' {
		return false
	}
	return c.takesMember() || last >= len(c.signature().Counted())
}
