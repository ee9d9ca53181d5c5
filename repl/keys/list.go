package keys

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"iter"
	"math"

	"kv/client"
	"kv/repl/command"
)

const (
	// screenful is how many elements of a list a person sees without -limit.
	screenful = 100
	// A page ends with whichever comes first, so that it fits into memory.
	pageKeys, pageBytes = 1000, 4 << 20
)

var list = &command.Command{
	Name: "list", Aliases: []string{"ls"}, Args: "[PREFIX]", Help: "List keys and their values.",
	More: "All keys are read at one revision. In a script, each line is a key and its value, separated by a\n" +
		"tab and quoted where the shell needs it.",
	Example:      "list user/ -limit 10",
	MoreExamples: []string{"list user/ -count -rev 12", "list -sort mod -reverse", "list -stale -at n2"},
	Translate:    ignorePrefix,
	New: func(f *flag.FlagSet) command.Run {
		var r read
		r.define(f)
		limit := limitFlag(f)
		var order client.SortBy
		command.Value(f, &order, "sort", "sort by `FIELD`: key, value, create, mod or version", parseOrder)
		reverse := f.Bool("reverse", false, "start with the last key")
		onlyCount := f.Bool("count", false, "only count the keys")
		keysOnly, rangeOf := f.Bool("keys", false, command.Hidden), rangeFlags(f)
		all := f.Bool("all", false, command.Hidden)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			keys, err := rangeOf(command.First(args))
			switch {
			case err != nil:
				return nil, err
			case *all && *onlyCount:
				return countEach(ctx, env, keys, r)
			case *all:
				return nil, command.Misuse("@all works only with -count; `diff` compares the keys of all members")
			case *onlyCount:
				found, err := countKeys(ctx, env, keys, r)
				if err != nil {
					return nil, err
				}
				return keyCount{found.Count, found.Revision}, nil
			}
			l := &listing{read: r, rest: keys, reverse: *reverse, order: order, keysOnly: *keysOnly}
			return l.all(ctx, env, limit(env)), nil
		}
	},
}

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
	rest     client.Range // the keys that have not been read yet
	reverse  bool
	order    client.SortBy
	keysOnly bool
}

// all yields the keys, at most limit unless that is 0. No call is open while a key is printed: a
// member ends an answer that is not read for 30 s, and a person with `less` takes longer.
func (l *listing) all(ctx context.Context, env *command.Env, limit int) iter.Seq2[pair, error] {
	return func(yield func(pair, error) bool) {
		left, more := cmp.Or(limit, math.MaxInt), true
		for more && left > 0 {
			var page []client.KeyValue
			var err error
			if page, more, err = l.page(ctx, env, left); err != nil {
				yield(pair{}, err)
				return
			}
			left -= len(page)
			for i := range page {
				p := *pairOf(&page[i])
				if l.keysOnly {
					p.Value = nil
				}
				if !yield(p, nil) {
					return
				}
			}
		}
		if more {
			noteMore(env, "keys")
		}
	}
}

// noteMore remarks that a limit cut a list short.
func noteMore(env *command.Env, elements string) {
	if env.Screen {
		env.Note("There are more %s. `-limit 0` shows all.", elements)
	}
}

// page reads the next keys, at most limit, and reports whether there are more.
func (l *listing) page(ctx context.Context, env *command.Env, limit int) (page []client.KeyValue, more bool, err error) {
	// In another order, the rest is not a range. On etcd, each page of a reverse list would read all of the rest.
	paged := l.order == client.SortByKey && !(l.reverse && env.Client.IsEtcd(ctx))
	if paged {
		limit = min(limit, pageKeys)
	}
	options := l.options(client.Sorted(l.order), client.Within(l.rest), client.Limit(limit))
	if l.reverse {
		options = append(options, client.Reverse())
	}
	if l.keysOnly {
		options = append(options, client.KeysOnly())
	}
	answer, err := env.Client.List(ctx, "", options...)
	if err != nil {
		return nil, false, err
	}
	if l.revision == 0 {
		noteAge(ctx, env, answer.Header, answer.Freshness)
		l.revision = answer.Revision
	}
	if l.stale {
		l.at = answer.Member // another member may not have reached this revision
	}
	size := 0
	for kv, err := range answer.All() {
		if err != nil {
			return nil, false, err
		}
		if paged && size >= pageBytes {
			return page, true, nil
		}
		size += len(kv.Key) + len(kv.Value)
		page = append(page, kv)
		if l.reverse {
			l.rest.To = kv.Key
		} else {
			l.rest.From = kv.Key + "\x00"
		}
	}
	return page, answer.More(), nil
}
