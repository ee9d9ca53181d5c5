package keys

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"time"

	"kv/client"
	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/print"
)

// lease is an element of the list of leases.
type lease struct {
	ID        client.LeaseID `json:"lease" csv:"1"`
	TTL       print.Duration `json:"ttl_ms" csv:"2"`
	Remaining print.Duration `json:"remaining_ms" csv:"3"`
	Keys      uint64         `json:"key_count" csv:"4"`
}

// renewed is the answer to a grant or a renewal.
type renewed struct {
	Lease  client.LeaseID `json:"lease" csv:"1"`
	TTL    print.Duration `json:"ttl_ms" csv:"2"`
	Leader string         `json:"leader" csv:"3" print:"null"`
	timed
}

// Text implements print.Texter.
func (r renewed) Text() string { return fmt.Sprintf("OK  lease %d  ends in %s", r.Lease, r.TTL) }

// Plain implements print.Plainer.
func (r renewed) Plain() string { return fmt.Sprint(r.Lease) }

var leaseGrant = &command.Command{
	Name: "lease grant", Args: "TTL", Help: "Create a lease.", Writes: true,
	More: "A lease ends after TTL unless it is renewed. Keys that were put with -lease ID are deleted with it.\n" +
		"A TTL without a unit is in seconds. An ID is decimal, or hexadecimal after 0x.",
	Example:      "lease grant 30s",
	MoreExamples: []string{"lease grant 1m -id 42"},
	New: func(f *flag.FlagSet) command.Run {
		var id client.LeaseID
		command.Value(f, &id, "id", "give the lease the ID `N`", command.Nonzero(parseLease))
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			ttl, err := argument("TTL", args[0], command.Seconds)
			if err != nil {
				return nil, err
			}
			r, err := env.Client.GrantID(ctx, id, ttl)
			return renewed{Lease: r.ID, TTL: print.Duration(grantedTTL(ctx, env, r.ID, ttl)), Leader: r.Leader.Name}, err
		}
	},
}

// grantedTTL returns the time to live of a new lease, which is 0 for none, and remarks if etcd has raised it.
func grantedTTL(ctx context.Context, env *command.Env, id client.LeaseID, asked time.Duration) time.Duration {
	if id == 0 || !env.Client.IsEtcd(ctx) {
		return asked
	}
	l, err := env.Client.LeaseInfo(ctx, id)
	if err != nil || l.TTL == asked {
		return asked
	}
	env.Note("The lease lasts %s: etcd counts whole seconds, and has a minimum.", print.Duration(l.TTL))
	return l.TTL
}

var leaseRenew = &command.Command{
	Name: "lease renew", Args: "ID", Help: "Renew a lease.", Writes: true, Example: "lease renew 1", Words: leaseIDs,
	Run: withID(func(ctx context.Context, env *command.Env, id client.LeaseID) (any, error) {
		r, err := env.Client.KeepAlive(ctx, id)
		return renewed{Lease: id, TTL: print.Duration(r.TTL), Leader: r.Leader.Name}, err
	}),
}

var leaseRevoke = &command.Command{
	Name: "lease revoke", Args: "ID", Help: "End a lease and delete its keys.", Writes: true,
	Example: "lease revoke 1", MoreExamples: []string{"lease revoke 42 -y"}, Words: leaseIDs,
	New: func(f *flag.FlagSet) command.Run {
		yes := f.Bool("y", false, "do not ask before deleting several keys")
		return withID(func(ctx context.Context, env *command.Env, id client.LeaseID) (any, error) {
			if !*yes {
				confirmed, err := confirmRevoke(ctx, env, id)
				if !confirmed {
					return command.Unchanged, err
				}
			}
			r, err := env.Client.Revoke(ctx, id)
			if r.Uncounted {
				return revoked{writtenOf(r.Header)}, err
			}
			if r.Deleted > 1 {
				env.Note("Deleted %s. `%slist -rev %d` shows them, until the history is compacted.",
					words.Count(r.Deleted, "key"), env.LineStart, r.Revision-1)
			}
			return deleted{Deleted: r.Deleted, written: writtenOf(r.Header)}, err
		})
	},
}

// revoked is the answer to a revocation that has deleted an unknown number of keys.
type revoked struct{ written }

// Plain implements print.Plainer. A script would take the revision for that number.
func (revoked) Plain() string { return "" }

var leaseList = &command.Command{
	Name: "lease list", Args: "[ID]", Help: "List the leases, or the keys of one.", Example: "lease list", Words: leaseIDs, Paged: true,
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		if len(args) == 1 {
			return withID(leaseKeys)(ctx, env, args)
		}
		leases, err := env.Client.Leases(ctx)
		if err != nil {
			return nil, err
		}
		all := []lease{}
		for _, l := range leases {
			all = append(all, lease{l.ID, print.Duration(l.TTL), print.Duration(l.Remaining), l.KeyCount})
		}
		return all, nil
	},
}

// leaseKey is a key with a lease.
type leaseKey struct {
	Key print.Bytes `json:"key"`
}

func leaseKeys(ctx context.Context, env *command.Env, id client.LeaseID) (any, error) {
	l, err := env.Client.LeaseInfo(ctx, id)
	if err != nil {
		return nil, err
	}
	all := []leaseKey{}
	for _, key := range l.Keys {
		all = append(all, leaseKey{print.Bytes(key)})
	}
	return all, nil
}

// parseLease parses the ID of a lease: decimal, or hexadecimal after 0x. etcdctl prints 16 hexadecimal digits without it.
func parseLease(text string) (client.LeaseID, error) {
	digits, base := text, 10
	if hex, ok := strings.CutPrefix(strings.ToLower(text), "0x"); ok {
		digits, base = hex, 16
	}
	id, err := strconv.ParseUint(digits, base, 64)
	if err == nil {
		return client.LeaseID(id), nil
	}
	if _, err := strconv.ParseUint(text, 16, 64); err == nil && len(text) == 16 {
		return 0, fmt.Errorf("not a whole number; write a hexadecimal ID of etcdctl as 0x%s", text)
	}
	return 0, errors.New("not a whole number")
}

// withID parses the first argument as the ID of a lease.
func withID(run func(ctx context.Context, env *command.Env, id client.LeaseID) (any, error)) command.Run {
	return func(ctx context.Context, env *command.Env, args []string) (any, error) {
		id, err := argument("ID", args[0], parseLease)
		if err != nil {
			return nil, err
		}
		return run(ctx, env, id)
	}
}

// leaseIDs returns the leases as Tab offers them for an ID.
func leaseIDs(ctx context.Context, env *command.Env, name string) []string {
	if name != "ID" || env.Client == nil {
		return nil
	}
	leases, _ := env.Client.LeaseIDs(ctx) // without an answer there is nothing to offer
	var ids []string
	for _, id := range leases {
		ids = append(ids, fmt.Sprint(id))
	}
	return ids
}
