package keys

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"slices"
	"time"

	"kv/client"
	"kv/repl/background"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/session"
	"kv/repl/syntax"
)

var watch = &command.Command{
	Name: "watch", Args: "[PREFIX]", Help: "Show changes as they happen.",
	More: "Shows every change once and in order, until Ctrl-C. If a member fails, the watch continues at another\n" +
		"one. In a script, each line is put REV KEY VALUE or delete REV KEY, separated by tabs.\n" +
		"Typed alone at the prompt, without a program or a count, it goes on while you type other commands.\n\n" +
		"With -run, the program runs for one change after the other. It gets the value on standard input, and\n" +
		"$KV_WATCH_TYPE (put or delete), $KV_WATCH_KEY, $KV_WATCH_VALUE and $KV_WATCH_REV; with -prev, also\n" +
		"$KV_WATCH_PREV. If it fails, the watch ends with its exit code. To run a program without sh, write\n" +
		"watch PREFIX -- PROGRAM ARGUMENT…\n\n" +
		"With -state, the program runs at the start and after each change. It gets all keys of PREFIX on standard\n" +
		"input, as list -o jsonl prints them, and their revision in $KV_WATCH_REV. Changes that come while it runs\n" +
		"lead to one more run. -count then counts the runs. Standard error tells when the keys are not current, and\n" +
		"when they are current again. -state does not work with -at, -from-rev or -prev.",
	Example: "watch user/ -count 10",
	MoreExamples: []string{
		"watch user/ -from-rev 12 -prev -at n2",
		"watch user/ -keys",
		"watch config/ -count 1 -run 'echo \"$KV_WATCH_KEY\"; cat'",
		"watch config/ -- systemctl reload app",
		"watch config/ -state -count 1 -run 'wc -l'",
	},
	Translate: programAfterDashes,
	New: func(f *flag.FlagSet) command.Run {
		var from when
		var count uint64
		command.Value(f, &from, "from-rev", "start with revision `REV`, or at a time such as 10m or 10:30", parseWhen)
		command.Value(f, &count, "count", "stop after `N` changes", command.Nonzero(command.Uint[uint64]))
		previous := f.Bool("prev", false, "also show the previous values")
		at := f.String("at", "", "watch at `MEMBER`")
		program := programFlag(f, "run `PROGRAM` with sh for each change")
		withState := f.Bool("state", false, "give the program all keys, at the start and after changes")
		chosen := filterFlags(f)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			keys, err := chosen.keys(command.First(args))
			if err != nil {
				return nil, err
			}
			if err := program.check(env); err != nil {
				return nil, err
			}
			if *withState {
				if err := checkState(f, program); err != nil {
					return nil, err
				}
				return nil, program.runForStates(ctx, env, keys, count)
			}
			// A watch waits for a leader without a limit; this call fails if there is none.
			now, err := countKeys(ctx, env, keys, read{at: *at, stale: chosen.stale})
			if err != nil {
				return nil, err
			}
			noteAge(ctx, env, now.Header, now.Freshness)
			first, err := from.readBy(read{at: *at, stale: chosen.stale}).announce(ctx, env, keys)
			if err != nil {
				return nil, err
			}
			if from.time != nil { // the changes of that revision were made before the time
				first++
				if err := checkInHistory(ctx, env, first); err != nil {
					return nil, err
				}
			} else if first > now.Revision+1 && !session.PrintsJSON(ctx) {
				env.Warn(futureRevision(first, now.Revision))
			}
			options := append(chosen.options(), client.FromRevision(cmp.Or(first, now.Revision+1)), client.WatchAt(*at))
			if *previous {
				options = append(options, client.WatchPrev())
			}
			inBackground := background.Allowed(ctx) && count == 0 && !program.given()
			w, err := openWatch(ctx, env.Client, keys, options, inBackground)
			if err != nil {
				return nil, err
			}
			if env.Audience.Interactive() && env.Screen && !inBackground {
				_ = env.Print("Watching. Press Ctrl-C to stop.") // the first change meets the same error
			}
			events := print.Live[event](func(yield func(event, error) bool) {
				shown := uint64(0)
				for changes, err := range w.All() {
					if err != nil {
						yield(event{}, err)
						return
					}
					if len(changes.Changes) == 0 && chosen.progress > 0 && !yield(progressUpTo(changes.Revision), nil) {
						return
					}
					for _, c := range changes.Changes {
						if shown++; !yield(chosen.trim(eventOf(c)), nil) || shown == count {
							return
						}
					}
				}
			})
			if program.given() {
				return nil, program.runForEach(ctx, env, events)
			}
			if inBackground {
				const greeting = "Watching. You can type commands meanwhile. Press Ctrl-C to stop."
				name := "watch"
				if len(args) > 0 {
					name += " " + syntax.Quote(args[0])
				}
				return background.Answer{Name: name, Greeting: greeting, Changes: events, Stop: w.Close}, nil
			}
			return events, nil
		}
	},
	Remark: func(env *command.Env, args []string, named *command.Command) (text, instead string) {
		if env.Screen && slices.Contains(endingWords, command.First(args)) {
			return "This watches the keys that begin with `" + args[0] + "`. To end a watch, press Ctrl-C.", ""
		}
		if named == nil || len(args) > 1 || !env.Screen {
			return "", ""
		}
		if _, _, err := named.Parse(nil, nil); err != nil { // it is no command without arguments
			return "", ""
		}
		text = "This watches the keys that begin with `" + args[0] + "`. To repeat the command, write"
		return text, "every 1s " + args[0]
	},
}

// endingWords are the prefixes with which a person may mean to end a watch, as `load stop` ends a load.
var endingWords = []string{"stop", "off", "end", "cancel", "quit", "exit"}

// openWatch begins a watch. If it is to outlive its command, ctx ends only the search for a member.
func openWatch(
	ctx context.Context, c *client.Client, keys client.Range, options []client.WatchOption, outlives bool,
) (*client.Watch, error) {
	if outlives {
		lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
		defer context.AfterFunc(ctx, cancel)()
		ctx = lasting
	}
	return c.Watch(ctx, keys, options...)
}

// event is a change that is shown when it happens.
type event struct {
	change
	Previous *pair `json:"prev" csv:"8"`
}

func eventOf(c client.Change) event {
	return event{change: changeOf(c), Previous: pairOf(c.Prev)}
}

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
	if !e.At.IsZero() {
		text += "  " + print.Dim(e.signed(e.exact()))
	}
	if e.Previous != nil {
		text += "  " + print.Dim("was "+brief(syntax.Quote(string(e.Previous.Value)), longValue))
	}
	return text
}

// Draw implements print.Drawer, so that the printer does not break the line within a value.
func (e event) Draw(int) string { return e.Text() }

// filter has the flags of `watch` that choose keys and changes. Help does not show them.
type filter struct {
	rangeOf                                    func(prefix string) (client.Range, error)
	prefix, keysOnly, noPuts, noDeletes, stale bool
	progress                                   time.Duration
}

func filterFlags(f *flag.FlagSet) *filter {
	w := &filter{rangeOf: rangeFlags(f)}
	f.BoolVar(&w.prefix, "prefix", true, command.Hidden)
	f.BoolVar(&w.keysOnly, "keys", false, aboutKeysOnly)
	f.BoolVar(&w.noPuts, "no-puts", false, command.Hidden)
	f.BoolVar(&w.noDeletes, "no-deletes", false, command.Hidden)
	f.BoolVar(&w.stale, "stale", false, command.Hidden)
	command.Value(f, &w.progress, "progress", command.Hidden, command.Duration)
	return w
}

// keys returns the range to watch. With -prefix=false, the argument is one key.
func (w *filter) keys(arg string) (client.Range, error) {
	keys, err := w.rangeOf(arg)
	switch {
	case w.noPuts && w.noDeletes:
		return keys, command.Misuse("-no-puts and -no-deletes leave nothing to show")
	case arg != "" && !w.prefix:
		return only(arg), err
	}
	return keys, err
}

func (w *filter) options() []client.WatchOption {
	var options []client.WatchOption
	add := func(set bool, option client.WatchOption) {
		if set {
			options = append(options, option)
		}
	}
	add(w.keysOnly, client.WatchKeysOnly())
	add(w.noPuts, client.WithoutPuts())
	add(w.noDeletes, client.WithoutDeletes())
	add(w.progress > 0, client.Progress(w.progress))
	return options
}

// trim removes the values for -keys.
func (w *filter) trim(e event) event {
	if w.keysOnly {
		e.Value = nil
		if e.Previous != nil {
			e.Previous.Value = nil
		}
	}
	return e
}

// progressUpTo is the event which says that all changes up to a revision have been shown.
func progressUpTo(revision uint64) event {
	return event{change: change{Type: print.State{Word: "progress"}, pair: pair{Revision: revision}, revisions: revisions{Modified: revision}}}
}
