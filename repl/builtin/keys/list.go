package keys

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"math"

	"kv/client"
	"kv/repl/command"
	"kv/repl/keyspace"
	"kv/repl/print"
)

// screenful is how many elements of a list a person sees without -limit.
const screenful = 100

const aboutKeysOnly = "leave out the values; also -keys-only"

var list = &command.Command{
	Name: "list", Aliases: []string{"ls"}, Args: "[PREFIX]", Help: "List keys and their values.", Paged: true,
	More: "All keys are read at one revision. In a script, each line is a key and its value, separated by a\n" +
		"tab and quoted where the shell needs it.",
	Example:      "list user/ -limit 10",
	MoreExamples: []string{"list user/ -count -rev 12", "list -sort mod -reverse -keys", "list -stale -at n2"},
	Translate:    ignorePrefix,
	New: func(f *flag.FlagSet) command.Run {
		var r read
		r.define(f)
		limit := limitFlag(f)
		var order client.SortBy
		command.Value(f, &order, "sort", "sort by `FIELD`: key, value, create, mod or version", parseOrder)
		reverse := f.Bool("reverse", false, "start with the last key")
		onlyCount := f.Bool("count", false, "only count the keys")
		keysOnly, rangeOf := f.Bool("keys", false, aboutKeysOnly), rangeFlags(f)
		all := f.Bool("all", false, command.Hidden)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			keys, err := rangeOf(command.First(args))
			if err == nil {
				err = r.resolve(ctx, env, keys)
			}
			switch {
			case err != nil:
				return nil, err
			case *onlyCount && command.Given(f, "limit", "sort", "reverse"):
				return nil, command.Misuse(countsAll)
			case *all && r.at != "":
				return nil, command.Misuse("give -at or @all, not both")
			case *all && *onlyCount:
				return countEach(ctx, env, keys, r)
			case *all:
				return nil, command.Misuse("@all works only with -count; `diff` compares the keys of all members")
			case *onlyCount:
				found, err := countKeys(ctx, env, keys, r)
				if err != nil {
					return nil, explainDenied(ctx, env, err)
				}
				noteAge(ctx, env, found.Header, found.Freshness)
				return keyCount{found.Count, found.Revision}, nil
			}
			l := &listing{read: r, rest: keys, reverse: *reverse, order: order, keysOnly: *keysOnly}
			return l.all(ctx, env, limit(env)), nil
		}
	},
	InTransaction: command.JoinsTransaction,
}

const countsAll = "-count counts all keys, so it does not work with -limit, -sort or -reverse"

var orders = map[string]client.SortBy{
	"key": client.SortByKey, "value": client.SortByValue, "version": client.SortByVersion,
	"create": client.SortByCreateRevision, "mod": client.SortByModRevision,
}

func parseOrder(text string) (client.SortBy, error) {
	if order, ok := orders[text]; ok {
		return order, nil
	}
	return 0, errors.New("not one of key, value, create, mod, version")
}

// limitFlag defines the flag -limit. The function returns its value; 0 means no limit.
func limitFlag(f *flag.FlagSet) func(env *command.Env) int {
	const unset = math.MaxUint64
	limit := uint64(unset)
	command.Value(f, &limit, "limit", "show at most `N`, or all if 0 (default 100 on a screen, otherwise 0)", command.Uint)
	return func(env *command.Env) int {
		switch {
		case limit != unset:
			return int(min(limit, math.MaxInt32))
		case env.Screen:
			return screenful
		}
		return 0
	}
}

// listing reads the keys of a range as they are at one revision.
type listing struct {
	read
	rest     client.Range
	reverse  bool
	order    client.SortBy
	keysOnly bool
}

// all yields the keys, at most limit unless that is 0.
func (l *listing) all(ctx context.Context, env *command.Env, limit int) print.List[pair] {
	return func(yield func(pair, error) bool) {
		c := l.cursor(ctx, env, l.rest)
		c.Order, c.Reverse, c.KeysOnly = l.order, l.reverse, l.keysOnly
		most, shown := cmp.Or(limit, math.MaxInt), 0
		for !c.Done() && shown < most {
			keys := most - shown
			if c.Paged(ctx) {
				keys = min(keys, keyspace.PageKeys)
			}
			page, err := c.Next(ctx, keys)
			if err != nil {
				yield(pair{}, explainDenied(ctx, env, err))
				return
			}
			shown += len(page)
			leaseUnknown := l.keysOnly && hidesLeases(ctx, env)
			for i := range page {
				p := existingPair(&page[i])
				if l.keysOnly {
					p.Value, p.leaseUnknown = nil, leaseUnknown
				}
				if !yield(p, nil) {
					return
				}
			}
		}
		switch shown {
		case 0:
			noteSearch(env, l.rest.From)
		case most:
			noteRest(ctx, env, c, l.rest, uint64(shown))
		}
	}
}

// cursor returns a cursor over a range.
func (r read) cursor(ctx context.Context, env *command.Env, keys client.Range) *keyspace.Cursor {
	return &keyspace.Cursor{
		Client: env.Client, Rest: keys, Revision: r.revision, Stale: r.stale, At: r.at,
		Began: func(l *client.Listing) { noteAge(ctx, env, l.Header, l.Freshness) },
	}
}
