package keys

import (
	"context"
	"fmt"

	"kv/client"
	"kv/repl/command"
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
	noteAge(ctx, env, l.Header, l.Freshness)
	return l, nil
}

// counted is how many keys a member has.
type counted struct {
	Member  string  `json:"member"`
	Keys    *uint64 `json:"keys"`
	Applied *uint64 `json:"applied_index"`
	Error   *string `json:"error"`
}

// withoutNotes drops the notes of a command.
type withoutNotes struct{ command.Output }

func (withoutNotes) Note(string, ...any) {}

// countEach counts the keys of a range in each member's own state.
func countEach(ctx context.Context, env *command.Env, keys client.Range, r read) (any, error) {
	members, err := env.Client.Members(ctx)
	if err != nil {
		return nil, err
	}
	quiet := *env
	quiet.Output = withoutNotes{env.Output}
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
