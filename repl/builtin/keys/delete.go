package keys

import (
	"context"
	"flag"

	"kv/client"
	"kv/repl/command"
)

var deleteKeys = &command.Command{
	Name: "delete", Aliases: []string{"del"}, Args: "KEY", Help: "Delete a key, or all keys with a prefix.", Writes: true,
	More: "With -prefix, all keys are deleted at one revision. Deleting a key that does not exist is not an\n" +
		"error. `undo` and `revert` bring deleted keys back, until the history is compacted. A script gets the\n" +
		"number of deleted keys, which is not a revision. For `undo`, JSON and CSV have the field undo_revision.",
	Example:      "delete user/ -prefix",
	MoreExamples: []string{"delete stock -if-rev 12 -prev -at n2", "delete user/ -prefix -y"},
	Translate:    rangeForKey(1),
	New: func(f *flag.FlagSet) command.Run {
		var w write
		w.define(f)
		prefix := f.Bool("prefix", false, "delete all keys that begin with KEY")
		yes := f.Bool("y", false, "do not ask before deleting several keys; allow an empty prefix")
		rangeOf := rangeFlags(f)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			if *prefix {
				if w.revision != nil {
					return nil, command.Misuse("-if-rev does not work with -prefix")
				}
				keys, err := rangeOf(args[0])
				if err != nil {
					return nil, err
				}
				return w.deleteRange(ctx, env, keys, *yes)
			}
			r, err := w.delete(ctx, env, args[0])
			answer := deleted{Deleted: r.Deleted, written: writtenOf(r.Header)}
			answer.Previous = pairOf(r.Prev)
			if w.prev {
				answer.replaced = &replaced{answer.Previous}
			}
			return answer.byClient(), err
		}
	},
	InTransaction: command.JoinsTransaction,
}

// deleteRange deletes the keys of a range. If there are several, it asks first.
func (w write) deleteRange(ctx context.Context, env *command.Env, keys client.Range, yes bool) (any, error) {
	if !yes {
		if err := checkAsked(env, keys, "delete"); err != nil {
			return nil, err
		}
		found, err := countKeys(ctx, env, keys, read{})
		if err != nil {
			return nil, err
		}
		if !confirmDelete(env, keys, found.Count) {
			return command.Unchanged, nil
		}
	}
	r, err := unrecorded(env, keys).DeleteRange(ctx, keys, w.options()...)
	noteDeleted(ctx, env, r.Deleted, r.Revision, keys)
	answer := deleted{Deleted: r.Deleted, written: writtenOf(r.Header)}
	for _, kv := range r.Prevs {
		answer.Keys = append(answer.Keys, pairOf(&kv))
	}
	return answer.byClient(), err
}
