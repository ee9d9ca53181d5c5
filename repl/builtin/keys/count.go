package keys

import (
	"context"
	"fmt"

	"kv/client"
	"kv/repl/command"
	"kv/repl/keyspace"
	"kv/repl/print"
)

// keyCount is the answer to `list -count`.
type keyCount struct {
	Keys     uint64 `json:"count" csv:"1"`
	Revision uint64 `json:"revision" csv:"2"`
}

// Plain implements print.Plainer.
func (c keyCount) Plain() string { return fmt.Sprint(c.Keys) }

// Draw implements print.Drawer.
func (c keyCount) Draw(int) string { return c.Plain() }

// countKeys counts the keys of a range; see Count of the result.
func countKeys(ctx context.Context, env *command.Env, keys client.Range, r read) (*client.Listing, error) {
	l, err := env.Client.List(ctx, "", r.options(client.Within(keys), client.CountOnly())...)
	if err != nil {
		return nil, err
	}
	l.Close()
	return l, nil
}

// folderNamed returns the prefix of the folder with a name, if that folder has keys and no key has that name. Both
// counts cover the present and an earlier revision.
func folderNamed(ctx context.Context, env *command.Env, name string, revision uint64) (prefix string, ok bool) {
	count := func(keys client.Range) (sum uint64) {
		for _, at := range []uint64{0, revision} {
			if found, err := countKeys(ctx, env, keys, read{revision: at}); err == nil { // the caller meets it again
				sum += found.Count
			}
		}
		return sum
	}
	prefix = name
	if endsInName(name) {
		prefix += keyspace.Separator
	}
	return prefix, name != "" && count(only(name)) == 0 && count(client.Prefix(prefix)) > 0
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
	var all []counted
	env.Client.Resolve(ctx)
	for _, a := range command.AskMembers(ctx, members.Names(), func(ctx context.Context, member string) (*client.Listing, error) {
		return countKeys(ctx, env, keys, read{revision: r.revision, stale: true, at: member})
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
