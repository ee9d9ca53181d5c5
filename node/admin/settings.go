package admin

import (
	"context"
	"fmt"
	"runtime"
	"time"

	"kv/node/compactor"
	"kv/node/consensus"
	"kv/node/server"
	"kv/node/speed"
	kvv1 "kv/proto/kv/v1"
)

// Settings are the values of a node's configuration that operators see, with their defaults.
type Settings struct {
	HeartbeatTimeout, ElectionTimeout, StallTimeout time.Duration
	// DefaultTimeout says that HeartbeatTimeout was not given.
	DefaultTimeout bool

	SnapshotBytes   int64
	TrailingEntries uint64
	// QuotaBytes and History apply until the node has a member.
	QuotaBytes uint64
	History    compactor.Limits

	Limits server.Limits
	Bounds server.Bounds
}

// Settings implements kvv1.ClusterServer. It never fails.
func (s *Service) Settings(context.Context, *kvv1.SettingsRequest) (*kvv1.SettingsResponse, error) {
	resp := &kvv1.SettingsResponse{Header: s.header(), Self: s.cfg.Self}
	add := func(name, value, note string) {
		resp.Settings = append(resp.Settings, &kvv1.Setting{Name: name, Value: value, Note: note})
	}
	c := s.cfg.Settings
	add("version", s.cfg.Self.GetVersion()+" ("+runtime.Version()+")", "versions of kv and Go")
	electionSettings(c, add)
	storageSettings(c, s.cfg.Member(), add)
	add("max-key", Size(int64(c.Limits.MaxKeyBytes)), "maximum size of a key")
	add("max-value", Size(int64(c.Limits.MaxValueBytes)), "maximum size of a value")
	add("in-flight", fmt.Sprintf("%d requests, %s", c.Bounds.Requests, Size(int64(c.Bounds.Bytes))),
		"maximum per member; more requests are rejected")
	add("in-flight-connection", fmt.Sprintf("%d requests, %s", c.Bounds.ConnRequests, Size(int64(c.Bounds.ConnBytes))), "maximum per connection")
	add("batch", fmt.Sprintf("%d commands, %s, %d entries in flight", consensus.MaxEntryCommands, Size(consensus.MaxEntryBytes), consensus.MaxInFlight),
		"maximum per log entry, and of entries that wait for a commit")
	return resp, nil
}

func electionSettings(c Settings, add func(name, value, note string)) {
	after := "this long without a leader"
	if c.DefaultTimeout {
		after += ", or half as long on a calm network"
	}
	add("heartbeat-timeout", c.HeartbeatTimeout.String(),
		"followers start an election after "+after+"; 1 to 3 times as long unless a majority has lost it")
	add("election-timeout", c.ElectionTimeout.String(), "a candidate starts another election after 1 to 2 times this long")
	add("leader-lease", c.HeartbeatTimeout.String(), "a leader steps down after this long without a majority")
	add("pre-vote", "on", "a member starts an election only if it could win, or a majority has lost the leader")
	add("pipelining", "from "+speed.Far.String(),
		fmt.Sprintf("at this round trip, appends and read rounds overlap, and %d entries may be in flight", consensus.MaxInFlightFar))
	add("suspicion", min(c.HeartbeatTimeout/4, consensus.MaxSilence).String(),
		"a follower checks whether the leader is still running after this long without a message")
	add("promote-within", fmt.Sprintf("%d entries", consensus.PromoteWithin),
		"a learner becomes a voter when it lacks at most this, and no more bytes than it receives in a heartbeat timeout")
	add("stall-timeout", c.StallTimeout.String(), "an fsync longer than this stops the heartbeats; one four times as long stops the member")
}

func storageSettings(c Settings, m *Member, add func(name, value, note string)) {
	due, quota, history := c.SnapshotBytes, c.QuotaBytes, c.History
	history.Bytes = min(history.Bytes, quota)
	if m != nil {
		due = m.Consensus.SnapshotDueBytes()
		quota, history = m.Limits()
	}
	add("snapshot", "after "+Size(due)+" of log", "the size of the last snapshot, but at least "+Size(c.SnapshotBytes))
	add("trailing", fmt.Sprintf("%d entries, %s", c.TrailingEntries, Size(due/2)),
		"log kept after a snapshot, for members that were briefly unavailable")
	add("history", fmt.Sprintf("%d changes, %s, %s", history.Changes, Size(int64(history.Bytes)), history.Age.Round(time.Millisecond)),
		"older changes are compacted; the setting of the leader applies")
	add("quota", Size(int64(quota)), "maximum size of all keys, values and leases; the setting of the leader applies")
}

// Size formats a number of bytes with a unit.
func Size(n int64) string {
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
