package cluster

import (
	"time"

	"kv/client"
	"kv/repl/print"
)

// result is a row of `health`: a finding, with the numbers that it is about.
type result struct {
	finding
	Facts any `json:"facts" csv:"4" head:"-"` // one of the types below, or nil
}

// The facts of a check.
type (
	writeFacts struct {
		Took print.Duration `json:"took_ms"`
	}
	leaderFacts struct {
		Leader string `json:"leader"`
		Term   uint64 `json:"term"`
	}
	majorityFacts struct {
		Reachable int `json:"answer"`
		Needed    int `json:"needed"`
		Voters    int `json:"voters"`
	}
	memberFacts struct {
		Behind  uint64         `json:"behind"`
		Stalled print.Duration `json:"stalled_ms"`
		// These are left out unless the disk or the link to the leader is slow.
		Sync      print.Duration `json:"sync_ms,omitzero"`
		RoundTrip print.Duration `json:"round_trip_ms,omitzero"`
	}
	quotaFacts struct {
		Live  uint64 `json:"live_bytes"`
		Quota uint64 `json:"quota_bytes"`
	}
)

// resultsOf adds to each finding the facts of its check.
func resultsOf(findings []finding, facts map[string]any) []result {
	all := make([]result, len(findings))
	for i, f := range findings {
		all[i] = result{f, facts[f.Check]}
	}
	return all
}

// facts returns, by check, the facts about a cluster in which a commit took some time, or failed.
func (v view) facts(took time.Duration, failed error) map[string]any {
	q := v.quorum()
	facts := map[string]any{"majority": majorityFacts{q.Reachable, q.Needed(), q.Voters}}
	if failed == nil {
		facts["writes"] = writeFacts{print.Duration(took)}
	}
	var term uint64
	for i, own := range v.Own {
		s := own.Value
		if own.Err != nil {
			continue
		}
		facts[own.Member] = memberFacts{
			v.behind(s.AppliedIndex), print.Duration(s.Stalled),
			print.Duration(s.SlowSync), print.Duration(v.Members[i].SlowRoundTrip),
		}
		if s.Role == client.RoleLeader && s.Term > term {
			term, facts["leader"] = s.Term, leaderFacts{own.Member, s.Term}
		}
	}
	newest := v.newest()
	facts["quota"] = quotaFacts{newest.LiveBytes, newest.QuotaBytes}
	return facts
}
