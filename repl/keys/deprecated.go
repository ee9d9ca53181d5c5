package keys

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"kv/client"
	"kv/repl/command"
	"kv/repl/print"
)

// This file translates the commands and flags of the release with protocol 1.

// withOldForms returns the commands, with copies of those that have old forms, and the old commands.
func withOldForms(current ...*command.Command) []*command.Command {
	oldList := translated(list, list.Translate, noteAddress, consistent)
	old := map[*command.Command]*command.Command{
		put:     translated(put, oldPutEdit),
		get:     translated(get, consistent, getPrefix(oldList)),
		list:    oldList,
		history: translated(history, consistent),
		watch:   translated(watch, watch.Translate, consistent),
	}
	var all []*command.Command
	for _, c := range current {
		all = append(all, cmp.Or(old[c], c))
	}
	return slices.Clip(append(all, leaseRenew.Formerly("lease keep-alive"), leaseShow, consistencyCommand))
}

// translated returns a copy of a command that applies these translations in turn, in place of its own.
func translated(c *command.Command, translations ...command.Translation) *command.Command {
	old := *c
	old.Translate = func(f *flag.FlagSet) func(*command.Call) error {
		var steps []func(*command.Call) error
		for _, translation := range translations {
			if step := translation(f); step != nil {
				steps = append(steps, step)
			}
		}
		return func(call *command.Call) error {
			for _, step := range steps {
				if err := step(call); err != nil {
					return err
				}
			}
			return nil
		}
	}
	return &old
}

// oldPutEdit translates `put KEY -e` to `edit KEY`.
func oldPutEdit(f *flag.FlagSet) func(*command.Call) error {
	edits := f.Bool("e", false, command.Hidden)
	return func(c *command.Call) error {
		if !*edits {
			return nil
		}
		if len(c.Args) > 1 || command.Given(f, "ttl", "lease", "if-rev", "if-absent", "prev", "at", "file", "", "keep-value") {
			return command.Misuse("-e takes neither a value nor other flags; write `edit KEY`")
		}
		c.Run = edit.Run
		return nil
	}
}

// noteAddress warns that `list @all` and `list @n2` are about a prefix.
func noteAddress(*flag.FlagSet) func(*command.Call) error {
	return func(c *command.Call) error {
		run := c.Run
		c.Run = func(ctx context.Context, env *command.Env, args []string) (any, error) {
			if prefix := command.First(args); len(prefix) > 1 && prefix[0] == '@' {
				if m, _ := env.Client.Members(ctx); prefix == "@all" || slices.Contains(m.Names(), prefix[1:]) {
					env.Note("%s is taken as the prefix. To ask members, put an empty prefix before it: list '' %[1]s", prefix)
				}
			}
			return run(ctx, env, args)
		}
		return nil
	}
}

var leaseShow = &command.Command{
	Name: "lease show", Args: "ID", Hidden: true, Help: "Show a lease and its keys.",
	Run: withID(func(ctx context.Context, env *command.Env, id client.LeaseID) (any, error) {
		l, err := env.Client.LeaseInfo(ctx, id)
		if err != nil {
			return nil, err
		}
		shown := shownLease{id, print.Duration(l.TTL), print.Duration(l.Remaining), l.KeyCount, []leaseKey{}}
		for _, key := range l.Keys {
			shown.Keys = append(shown.Keys, leaseKey{print.Bytes(key)})
		}
		return shown, nil
	}),
}

// shownLease is the answer to `lease show`.
type shownLease struct {
	ID        client.LeaseID `json:"lease"`
	TTL       print.Duration `json:"ttl_ms"`
	Remaining print.Duration `json:"remaining_ms"`
	Count     uint64         `json:"key_count"`
	Keys      []leaseKey     `json:"keys"`
}

// Draw implements print.Drawer.
func (l shownLease) Draw(int) string {
	keys, _ := print.Render(l.Keys, print.Plain) // a slice has no error
	return fmt.Sprintf("%d\t%s\t%s\t%d\n%s", l.ID, time.Duration(l.TTL), time.Duration(l.Remaining).Round(100*time.Millisecond), l.Count, keys)
}

// consistency says whether all reads of a session are stale.
type consistency struct{ stale atomic.Bool }

var _ command.Statuser = (*consistency)(nil)

// Status shows stale reads in the prompt.
func (c *consistency) Status() string {
	if c.stale.Load() {
		return "stale"
	}
	return ""
}

// level is the answer to `consistency`.
type level struct {
	Consistency string `json:"consistency"`
}

var consistencyCommand = &command.Command{
	Name: "consistency", Args: "[linearizable|stale]", Hidden: true, Help: "Set how get, list, history and watch read from now on.",
	Run: func(_ context.Context, env *command.Env, args []string) (any, error) {
		stale := &command.Of[consistency](env.State).stale
		switch word := command.First(args); {
		case word == "linearizable" || word == "stale":
			stale.Store(word == "stale")
			return nil, nil
		case word != "":
			return nil, command.Misuse("%q is neither linearizable nor stale", word)
		case stale.Load():
			return level{"stale"}, nil
		}
		return level{"linearizable"}, nil
	},
}

// consistent sets -stale after `consistency stale`.
func consistent(f *flag.FlagSet) func(*command.Call) error {
	return func(c *command.Call) error {
		run := c.Run
		c.Run = func(ctx context.Context, env *command.Env, args []string) (any, error) {
			if env.State != nil && command.Of[consistency](env.State).stale.Load() {
				_ = f.Set("stale", "true") // the command has this switch
			}
			return run(ctx, env, args)
		}
		return nil
	}
}
