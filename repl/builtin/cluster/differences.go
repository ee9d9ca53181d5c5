package cluster

import (
	"context"
	"iter"
	"reflect"

	"kv/client"
	"kv/repl/command"
	"kv/repl/print"
)

// difference is what members have for a key of which others have something else.
type difference struct {
	Key      print.Bytes  `json:"key"`
	Members  []string     `json:"members"`
	Revision uint64       `json:"revision"` // 0 if the key does not exist
	Version  uint64       `json:"version" spare:"1"`
	Value    *print.Bytes `json:"value"`
}

// mostDifferences is how many keys that differ are listed.
const mostDifferences = 20

// differences lists the first keys with a prefix that differ between groups of members.
func differences(ctx context.Context, env *command.Env, groups []same, prefix string) []difference {
	revision := groups[0].Revision
	for _, g := range groups {
		revision = min(revision, g.Revision)
	}
	sources := make([]iter.Seq2[client.KeyValue, error], len(groups))
	for i, g := range groups {
		sources[i] = func(yield func(client.KeyValue, error) bool) {
			l, err := env.Client.List(ctx, prefix, client.Stale(), client.At(g.Members[0]), client.AtRevision(revision))
			if err != nil {
				yield(client.KeyValue{}, err)
				return
			}
			l.All()(yield)
		}
	}
	found, keys := []difference{}, 0
	err := compare(sources, func(key string, has []*client.KeyValue) bool {
		for i, kv := range has {
			d := difference{Key: print.Bytes(key), Members: groups[i].Members}
			if kv != nil {
				d.Revision, d.Version, d.Value = kv.ModRevision, kv.Version, new(print.Bytes(kv.Value))
			}
			found = append(found, d)
		}
		keys++
		return keys < mostDifferences
	})
	switch {
	case err != nil:
		env.Note("Not all keys could be compared: %s", print.Describe(err).Error)
	case keys == 0:
		env.Note("No key differs at revision %d. The difference is in other keys, leases or client sessions.", revision)
	}
	return found
}

// compare reads sorted sequences side by side and calls differ for each key that is not the same
// in all, with what each has; nil for nothing. It ends when differ returns false.
func compare(sources []iter.Seq2[client.KeyValue, error], differ func(key string, has []*client.KeyValue) bool) error {
	next := make([]func() (client.KeyValue, error, bool), len(sources))
	heads := make([]*client.KeyValue, len(sources)) // nil at the end of a sequence
	advance := func(i int) error {
		kv, err, ok := next[i]()
		if heads[i] = nil; ok {
			heads[i] = &kv
		}
		return err
	}
	for i, s := range sources {
		var stop func()
		next[i], stop = iter.Pull2(s)
		defer stop()
		if err := advance(i); err != nil {
			return err
		}
	}
	for {
		var least *client.KeyValue
		for _, kv := range heads {
			if kv != nil && (least == nil || kv.Key < least.Key) {
				least = kv
			}
		}
		if least == nil {
			return nil
		}
		has, equal := make([]*client.KeyValue, len(heads)), true
		for i, kv := range heads {
			if kv != nil && kv.Key == least.Key {
				has[i] = kv
				if err := advance(i); err != nil {
					return err
				}
			}
			equal = equal && reflect.DeepEqual(has[0], has[i])
		}
		if !equal && !differ(least.Key, has) {
			return nil
		}
	}
}
