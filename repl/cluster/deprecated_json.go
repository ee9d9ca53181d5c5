package cluster

import (
	"context"
	"encoding/json"
	"time"

	"kv/client"
	"kv/repl/command"
	"kv/repl/print"
)

// This file adds the fields of release e01555d to JSON and CSV; package print explains DeprecatedFields. The types
// whose names begin with old wrap an answer with what only those fields need.

type oldLeader struct {
	leading
	health client.Health
}

func (l oldLeader) DeprecatedFields() (string, map[string]any) {
	return "leader=name address term quorum reachable_voters voters",
		map[string]any{"quorum": l.health.Quorum, "reachable_voters": l.health.Reachable, "voters": l.health.Voters}
}

func (leading) DeprecatedFields() (string, map[string]any) { return "leader=name term took_ms", nil }

func (joined) DeprecatedFields() (string, map[string]any) {
	return "joined=name role took_ms", map[string]any{"role": client.RoleLearner}
}

// oldRemoved is a string in JSON, and an object in JSON Lines and CSV.
type oldRemoved struct{ text, name string }

func (r oldRemoved) Draw(int) string              { return r.text }
func (r oldRemoved) MarshalJSON() ([]byte, error) { return json.Marshal(r.text) }

func (r oldRemoved) DeprecatedFields() (string, map[string]any) {
	return "removed took_ms", map[string]any{"removed": r.name}
}

func (taken) DeprecatedFields() (string, map[string]any) {
	return "member index term bytes log_entries note", nil
}

func (setting) DeprecatedFields() (string, map[string]any) { return "setting=name value note", nil }

func (s summary) DeprecatedFields() (string, map[string]any) {
	d, requests := detailsOf(s.status), s.status.Requests
	values := map[string]any{
		"cluster": d.Cluster, "cluster_id": d.ClusterID, "address": d.Address, "raft_address": d.RaftAddress, "version": d.Version,
		"uptime_ms": d.Uptime, "disk_stalled_ms": d.Stalled, "oldest_revision": d.Oldest, "history_changes": d.Changes,
		"history_bytes": d.History, "quota_bytes": d.Quota, "leases": d.Leases, "sessions": d.Sessions, "watches": d.Watches,
		"gets": requests.Gets, "lists": requests.Lists, "puts": requests.Puts, "deletes": requests.Deletes, "txns": requests.Txns,
	}
	if s.status.Role != client.RoleLeader && !s.status.Freshness.NeverContacted {
		values["last_contact_ms"] = d.Contact
	}
	return "member role cluster cluster_id leader term last_index commit_index applied_index snapshot_index revision keys live_bytes " +
		"address raft_address version uptime_ms last_contact_ms disk_stalled_ms? oldest_revision history_changes history_bytes " +
		"quota_bytes leases sessions watches gets lists puts deletes txns error", values
}

type oldSame struct {
	same
	count func() any // the keys that were compared; nil if that fails
}

// oldSameOf counts the keys with a prefix only if the field is printed.
func oldSameOf(ctx context.Context, env *command.Env, s same, prefix string) oldSame {
	return oldSame{s, func() any {
		l, err := env.Client.List(ctx, prefix, client.CountOnly(), client.Stale(), client.At(s.Members[0]), client.AtRevision(s.Revision))
		if err != nil {
			return nil
		}
		l.Close()
		return l.Count
	}}
}

func (s oldSame) DeprecatedFields() (string, map[string]any) {
	return "agree revision members keys differences", map[string]any{"agree": true, "keys": s.count(), "differences": []difference{}}
}

type oldFinding struct {
	finding
	facts map[string]any
}

// oldFindings adds the numbers that the findings are about.
func oldFindings(findings []finding, v view, took time.Duration, failed error) []oldFinding {
	q := v.quorum()
	facts := map[string]map[string]any{"majority": {"voters": q.Voters, "answer": q.Reachable, "needed": q.Needed()}}
	if failed == nil {
		facts["writes"] = map[string]any{"took_ms": print.Duration(took)}
	}
	var newest, term uint64
	for _, own := range v.own {
		s := own.Value
		if own.Err != nil {
			continue
		}
		facts[own.Member] = map[string]any{"behind": v.behind(s.AppliedIndex), "stalled_ms": print.Duration(s.Stalled)}
		if s.Role == client.RoleLeader && s.Term > term {
			term, facts["leader"] = s.Term, map[string]any{"leader": own.Member, "term": s.Term}
		}
		if s.AppliedIndex >= newest {
			newest, facts["quota"] = s.AppliedIndex, map[string]any{"live_bytes": s.LiveBytes, "quota_bytes": s.QuotaBytes}
		}
	}
	all := make([]oldFinding, len(findings))
	for i, f := range findings {
		all[i] = oldFinding{f, facts[f.Check]}
	}
	return all
}

func (f oldFinding) DeprecatedFields() (string, map[string]any) {
	return "check state=severity detail facts? advice", map[string]any{"facts": f.facts}
}
