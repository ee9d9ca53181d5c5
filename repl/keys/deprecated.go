package keys

import (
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

// This file translates the commands and flags of release e01555d.

func init() {
	put.Translate, deleteKeys.Translate = oldPutEdit, oldDelete
	history.Translate, watch.Translate = consistent, consistent
	get.Translate = func(f *flag.FlagSet) func(*command.Call) error { return inTurn(consistent(f), getPrefix(f)) }
	list.Translate = func(f *flag.FlagSet) func(*command.Call) error {
		f.Bool("prefix", false, command.Hidden)
		return inTurn(noteAddress, consistent(f))
	}
	Commands = slices.Clip(append(Commands, leaseRenew.Formerly("lease keep-alive"), leaseShow, consistencyCommand))
}

// inTurn returns the translation that applies two others.
func inTurn(first, second func(*command.Call) error) func(*command.Call) error {
	return func(c *command.Call) error {
		if err := first(c); err != nil {
			return err
		}
		return second(c)
	}
}

// rangeFlags defines -from and -to. The function returns their range or, without them, that of a prefix.
func rangeFlags(f *flag.FlagSet) func(prefix string) (client.Range, error) {
	var r client.Range
	f.StringVar(&r.From, "from", "", command.Hidden)
	f.StringVar(&r.To, "to", "", command.Hidden)
	return func(prefix string) (client.Range, error) {
		switch {
		case !command.Given(f, "from", "to"):
			return client.Prefix(prefix), nil
		case prefix != "":
			return r, command.Misuse("give a prefix, or -from and -to, not both")
		case r.To != "" && r.To <= r.From:
			return r, command.Misuse("-to %q is not after -from %q", r.To, r.From)
		}
		return r, nil
	}
}

// staleFlags defines -stale and -at for a command that does not show them.
func staleFlags(f *flag.FlagSet) *read {
	r := new(read)
	f.BoolVar(&r.stale, "stale", false, command.Hidden)
	f.StringVar(&r.at, "at", "", command.Hidden)
	return r
}

// oldDelete lets -from and -to take the place of KEY and -prefix.
func oldDelete(f *flag.FlagSet) func(*command.Call) error {
	return func(c *command.Call) error {
		if !command.Given(f, "from", "to") {
			return nil
		}
		if len(c.Args) == 0 {
			c.Args = []string{""}
		}
		return f.Set("prefix", "true")
	}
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
func noteAddress(c *command.Call) error {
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

// counted is how many keys a member has.
type counted struct {
	Member  string  `json:"member"`
	Keys    *uint64 `json:"keys"`
	Applied *uint64 `json:"applied_index"`
	Error   *string `json:"error"`
}

// countEach counts the keys of a range in each member's own state.
func countEach(ctx context.Context, env *command.Env, keys client.Range, r read) (any, error) {
	members, err := env.Client.Members(ctx)
	if err != nil {
		return nil, err
	}
	quiet := *env
	quiet.Note = func(string, ...any) {}
	var all []counted
	env.Client.Resolve(ctx)
	for _, a := range command.AskMembers(ctx, members.Names(), func(ctx context.Context, member string) (*client.Listing, error) {
		return countKeys(ctx, &quiet, keys, read{revision: r.revision, stale: true, at: member})
	}) {
		if a.Err != nil {
			all = append(all, counted{Member: a.Member, Error: new(print.Describe(a.Err).Error)})
		} else if env.Client.IsEtcd(ctx) { // which does not report the index
			all = append(all, counted{Member: a.Member, Keys: &a.Value.Count})
		} else {
			all = append(all, counted{Member: a.Member, Keys: &a.Value.Count, Applied: &a.Value.AppliedIndex})
		}
	}
	return all, nil
}

// oldWatch has the flags of `watch` that help does not show.
type oldWatch struct {
	flags                                      *flag.FlagSet
	rangeOf                                    func(prefix string) (client.Range, error)
	prefix, keysOnly, noPuts, noDeletes, stale bool
	progress                                   time.Duration
}

func defineOldWatch(f *flag.FlagSet) *oldWatch {
	w := &oldWatch{flags: f, rangeOf: rangeFlags(f)}
	for name, to := range map[string]*bool{"prefix": &w.prefix, "keys": &w.keysOnly, "no-puts": &w.noPuts, "no-deletes": &w.noDeletes, "stale": &w.stale} {
		f.BoolVar(to, name, false, command.Hidden)
	}
	command.Value(f, &w.progress, "progress", command.Hidden, command.Duration)
	return w
}

// keys returns the range to watch. With one of these flags the argument is one key, as it was then, unless -prefix is
// true.
func (w *oldWatch) keys(arg string) (client.Range, error) {
	keys, err := w.rangeOf(arg)
	switch {
	case w.noPuts && w.noDeletes:
		return keys, command.Misuse("-no-puts and -no-deletes leave nothing to show")
	case arg != "" && !w.prefix && command.Given(w.flags, "prefix", "keys", "no-puts", "no-deletes", "stale", "progress"):
		return only(arg), err
	}
	return keys, err
}

func (w *oldWatch) options() []client.WatchOption {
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
func (w *oldWatch) trim(e event) event {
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
	return event{change{Type: print.State{Word: "progress"}, pair: pair{Revision: revision}, revisions: revisions{Modified: revision}}}
}

// listOp is the line `list` of a transaction.
type listOp struct {
	client.Op
	countOnly, keysOnly bool
}

// listLine defines the flags of the line `list`.
func listLine(f *flag.FlagSet) command.Run {
	var l listOp
	f.BoolVar(&l.countOnly, "count", false, command.Hidden)
	f.BoolVar(&l.keysOnly, "keys", false, command.Hidden)
	limit, reverse, rangeOf := f.Uint("limit", 0, command.Hidden), f.Bool("reverse", false, command.Hidden), rangeFlags(f)
	return func(_ context.Context, _ *command.Env, args []string) (any, error) {
		var options []client.ReadOption
		add := func(set bool, option client.ReadOption) {
			if set {
				options = append(options, option)
			}
		}
		add(l.countOnly, client.CountOnly())
		add(l.keysOnly, client.KeysOnly())
		add(*reverse, client.Reverse())
		add(*limit > 0, client.Limit(int(*limit)))
		keys, err := rangeOf(command.First(args))
		l.Op = client.OpList(keys, options...)
		return l, err
	}
}

// trim leaves in a result what the line has asked for.
func (l listOp) trim(r *result, answer client.OpResult) {
	if l.countOnly {
		r.Count = &answer.Count
	}
	for i := 0; l.keysOnly && i < len(r.Found); i++ {
		r.Found[i].Value = nil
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
