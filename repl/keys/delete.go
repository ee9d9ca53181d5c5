package keys

import (
	"context"
	"flag"
	"fmt"

	"kv/client"
	"kv/repl/command"
	"kv/repl/syntax"
)

var deleteKeys = &command.Command{
	Name: "delete", Args: "KEY", Help: "Delete a key, or all keys with a prefix.", Writes: true,
	More: "With -prefix, all keys are deleted at one revision. Deleting a key that does not exist is not an\n" +
		"error. `revert` restores a deleted key until the history is compacted.",
	Example: "delete user/ -prefix",
	New: func(f *flag.FlagSet) command.Run {
		var w write
		w.define(f)
		prefix := f.Bool("prefix", false, "delete all keys that begin with KEY")
		yes := f.Bool("y", false, "do not ask before deleting several keys")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			if *prefix {
				if w.revision != nil {
					return nil, command.Misuse("-if-rev does not work with -prefix")
				}
				return w.deletePrefix(ctx, env, args[0], *yes)
			}
			r, err := w.delete(ctx, env, args[0])
			answer := deleted{Deleted: r.Deleted, written: writtenOf(r.Header), prev: w.prev}
			answer.Previous = pairOf(r.Prev)
			return answer, err
		}
	},
}

// deletePrefix deletes the keys that begin with prefix. If there are several, it asks first.
func (w write) deletePrefix(ctx context.Context, env *command.Env, prefix string, yes bool) (any, error) {
	if !yes {
		found, err := countKeys(ctx, env, prefix, read{})
		if err != nil {
			return nil, err
		}
		if found.Count > 1 && !env.Confirm(fmt.Sprintf("Delete the %d keys that begin with %s?", found.Count, syntax.Quote(prefix))) {
			return command.Unchanged, nil
		}
	}
	keys := client.Prefix(prefix)
	r, err := unrecorded(env, keys).DeleteRange(ctx, keys, w.options()...)
	answer := deleted{Deleted: r.Deleted, written: writtenOf(r.Header)}
	for _, kv := range r.Prevs {
		answer.Keys = append(answer.Keys, pairOf(&kv))
	}
	return answer, err
}
