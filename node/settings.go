package node

import (
	"context"
	"fmt"
	"runtime"
	"time"

	"kv/node/compactor"
	"kv/node/consensus"
	"kv/node/internal/pace"
	kvv1 "kv/proto/kv/v1"
)

// Settings implements kvv1.ClusterServer. It never fails.
func (s *clusterService) Settings(context.Context, *kvv1.SettingsRequest) (*kvv1.SettingsResponse, error) {
	resp := &kvv1.SettingsResponse{Header: s.header(), Self: s.node.self}
	add := func(name, value, note string) {
		resp.Settings = append(resp.Settings, &kvv1.Setting{Name: name, Value: value, Note: note})
	}
	c := s.node.cfg
	add("version", Version+" ("+runtime.Version()+")", "versions of kv and Go")
	electionSettings(c, add)
	storageSettings(c, s.node.member.Load(), add)
	add("max-key", size(int64(c.Limits.MaxKeyBytes)), "maximum size of a key")
	add("max-value", size(int64(c.Limits.MaxValueBytes)), "maximum size of a value")
	add("in-flight", fmt.Sprintf("%d requests, %s", c.Bounds.Requests, size(int64(c.Bounds.Bytes))), "maximum per member; more requests are rejected")
	add("in-flight-connection", fmt.Sprintf("%d requests, %s", c.Bounds.ConnRequests, size(int64(c.Bounds.ConnBytes))), "maximum per connection")
	add("batch", fmt.Sprintf("%d commands, %s, %d entries in flight", consensus.MaxEntryCommands, size(consensus.MaxEntryBytes), consensus.MaxInFlight), "maximum per log entry, and of entries that wait for a commit")
	return resp, nil
}

func electionSettings(c Config, add func(name, value, note string)) {
	add("heartbeat-timeout", c.HeartbeatTimeout.String(), "followers start an election after this long without a leader; 1 to 3 times as long unless a majority has lost it")
	add("election-timeout", c.ElectionTimeout.String(), "a candidate starts another election after 1 to 2 times this long")
	add("leader-lease", c.HeartbeatTimeout.String(), "a leader steps down after this long without a majority")
	add("pre-vote", "on", "a member starts an election only if it could win, or a majority has lost the leader")
	add("pipelining", "from "+pace.Far.String(), fmt.Sprintf("at this round trip, appends and read rounds overlap, and %d entries may be in flight", consensus.MaxInFlightFar))
	add("suspicion", min(c.HeartbeatTimeout/4, consensus.MaxSilence).String(), "a follower checks whether the leader is still running after this long without a message")
	add("promote-within", fmt.Sprintf("%d entries", consensus.PromoteWithin), "a learner becomes a voter when it lacks at most this, and no more bytes than it receives in a heartbeat timeout")
	add("stall-timeout", c.StallTimeout.String(), "an fsync longer than this stops the heartbeats; one four times as long stops the member")
}

func storageSettings(c Config, m *member, add func(name, value, note string)) {
	due, quota := c.SnapshotBytes, c.QuotaBytes
	history := compactor.Limits{Changes: c.HistoryRevisions, Bytes: min(c.HistoryBytes, quota), Age: c.HistoryAge}
	if m != nil {
		due, quota, history = m.consensus.SnapshotDueBytes(), m.quota(), m.historyLimits()
	}
	add("snapshot", "after "+size(due)+" of log", "the size of the last snapshot, but at least "+size(c.SnapshotBytes))
	add("trailing", fmt.Sprintf("%d entries, %s", c.TrailingEntries, size(due/2)), "log kept after a snapshot, for members that were briefly unavailable")
	add("history", fmt.Sprintf("%d changes, %s, %s", history.Changes, size(int64(history.Bytes)), history.Age.Round(time.Millisecond)), "older changes are compacted; the setting of the leader applies")
	add("quota", size(int64(quota)), "maximum size of all keys, values and leases; the setting of the leader applies")
}

// size formats a number of bytes with a unit.
func size(n int64) string {
	switch {
	case n >= 1<<30 && n%(1<<27) == 0:
		return fmt.Sprintf("%g GiB", float64(n)/(1<<30))
	case n >= 1<<20:
		return fmt.Sprintf("%.4g MiB", float64(n)/(1<<20))
	case n >= 1<<10:
		return fmt.Sprintf("%.4g KiB", float64(n)/(1<<10))
	default:
		return fmt.Sprintf("%d B", n)
	}
}
