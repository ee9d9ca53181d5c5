package keys

import (
	"cmp"
	"context"
	"flag"
	"fmt"

	"kv/client"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

var watch = &command.Command{
	Name: "watch", Args: "[PREFIX]", Help: "Show changes as they happen.",
	More: "Shows every change once and in order, until Ctrl-C. If a member fails, the watch continues at another\n" +
		"one. In a script, each line is put REV KEY VALUE or delete REV KEY, separated by tabs.",
	Example: "watch user/ -from-rev 1 -count 10",
	New: func(f *flag.FlagSet) command.Run {
		var from, count uint64
		command.Value(f, &from, "from-rev", "start with the changes of revision `REV`", command.Uint)
		command.Value(f, &count, "count", "stop after `N` changes", command.Uint)
		previous := f.Bool("prev", false, "also show the previous values")
		at := f.String("at", "", "watch at `MEMBER`")
		old := defineOldWatch(f)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			keys, err := old.keys(command.First(args))
			if err != nil {
				return nil, err
			}
			// A watch waits for a leader without a limit; this call fails if there is none.
			now, err := countKeys(ctx, env, keys, read{at: *at, stale: old.stale})
			if err != nil {
				return nil, err
			}
			options := append(old.options(), client.FromRevision(cmp.Or(from, now.Revision+1)), client.WatchAt(*at))
			if *previous {
				options = append(options, client.WatchPrev())
			}
			w, err := env.Client.Watch(ctx, keys, options...)
			if err != nil {
				return nil, err
			}
			if env.Person() && env.Screen {
				_ = env.Print("Watching. Press Ctrl-C to stop.") // the first change meets the same error
			}
			return print.Live[event](func(yield func(event, error) bool) {
				shown := uint64(0)
				for changes, err := range w.All() {
					if err != nil {
						yield(event{}, err)
						return
					}
					if len(changes.Changes) == 0 && old.progress > 0 && !yield(progressUpTo(changes.Revision), nil) {
						return
					}
					for _, c := range changes.Changes {
						if shown++; !yield(old.trim(event{changeOf(c)}), nil) || shown == count {
							return
						}
					}
				}
			}), nil
		}
	},
}

// event is a change that is shown when it happens.
type event struct{ change }

// Text implements print.Texter.
func (e event) Text() string {
	text := e.Type.String()
	if e.Key != nil {
		text += "  " + syntax.Quote(string(e.Key))
	}
	if e.Value != nil {
		text += "  " + brief(syntax.Quote(string(e.Value)), longValue)
	}
	text += "  " + print.Dim(fmt.Sprintf("revision %d", e.Revision))
	if e.Previous != nil {
		text += "  " + print.Dim("was "+brief(syntax.Quote(string(e.Previous.Value)), longValue))
	}
	return text
}
