package chaos

import (
	"encoding/json"

	"kv/node/playground"
)

// This file adds the fields of release e01555d to JSON and CSV; package print explains DeprecatedFields.

func (checked) DeprecatedFields() (string, map[string]any) {
	return "verdict operations keys unknown stale_only key before offending took_ms", map[string]any{"verdict": "linearizable", "stale_only": false}
}

func (operation) DeprecatedFields() (string, map[string]any) {
	return "client began_ms ended_ms operation=request answer member", nil
}

func (r results) DeprecatedFields() (string, map[string]any) {
	values := map[string]any{"time_ms": millis(r.Seconds * 1000), "done": r.All.OK, "rate_per_second": r.All.Throughput,
		"unknown": r.All.Unknown, "longest_outage_ms": r.LongestWriteGap}
	if l := r.All.Latency; l != nil {
		values["p50_ms"], values["p99_ms"] = l.P50, l.P99
	}
	return "time_ms done rate_per_second p50_ms p99_ms errors unknown longest_outage_ms", values
}

// oldStarted is a string in JSON, and an object in JSON Lines and CSV.
type oldStarted struct {
	text          string
	rate, clients int
	prefix        string
}

func (s oldStarted) Draw(int) string              { return s.text }
func (s oldStarted) MarshalJSON() ([]byte, error) { return json.Marshal(s.text) }

func (s oldStarted) DeprecatedFields() (string, map[string]any) {
	return "rate_per_second clients prefix took_ms", map[string]any{"rate_per_second": s.rate, "clients": s.clients, "prefix": s.prefix}
}

type oldPassed struct {
	passed
	members int
	hash    string // of the data, on which the members agree
	applied uint64
}

func oldPassedOf(p passed, cluster *playground.Cluster) oldPassed {
	names := cluster.Names()
	hash, applied := cluster.Hash(names[0])
	return oldPassed{p, len(names), hash, applied}
}

func (p oldPassed) DeprecatedFields() (string, map[string]any) {
	return "verdict again=command faults load history=check agreed diverged members hash applied_index",
		map[string]any{"verdict": "pass", "agreed": true, "diverged": false, "members": p.members, "hash": p.hash, "applied_index": p.applied}
}
