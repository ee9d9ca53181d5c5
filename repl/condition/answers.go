package condition

import (
	"errors"
	"strings"
	"syscall"

	"kv/client"
	"kv/proto/kverr"
	"kv/repl/command"
)

// This file says what the answer of a single node to a request for its status proves.

// IsStarting reports whether a node is still loading its data. Such a node has the same role as an empty one, but it
// has already read the name of its cluster from its data directory.
func IsStarting(s client.Status) bool { return s.Role == client.RoleWaiting && s.ClusterName != "" }

// IsEmpty reports whether a node belongs to no cluster. An open node says so in its status, and a secured node in its
// error, because it knows no user.
func IsEmpty(a command.Answer[client.Status]) bool {
	return (a.Value.Role == client.RoleWaiting && !IsStarting(a.Value)) || errors.Is(a.Err, client.ErrWaiting)
}

// IsUnready reports whether a request for a status has failed at a node that runs. A member of a secured cluster that
// has restarted may know its users only once it has a leader.
func IsUnready(err error) bool { return errors.Is(err, client.ErrNoLeader) }

// Unapplied returns how many entries of its log a member has not applied since it started. A member learns only from a
// leader that those entries are committed. Until then, its stale reads lack them.
func Unapplied(s client.Status) uint64 {
	knowsCommit := s.Freshness.CommitIndex > 0 && !s.Freshness.NeverContacted
	if knowsCommit || s.AppliedIndex > s.LastSnapshotIndex || s.LastLogIndex < s.AppliedIndex {
		return 0
	}
	return s.LastLogIndex - s.AppliedIndex
}

// isRefusal reports whether a member has found nothing listening at the Raft port of another one. Members send this
// reason in the same form on every system.
func isRefusal(u client.UnreachableMember) bool {
	return strings.EqualFold(u.Reason, syscall.ECONNREFUSED.Error())
}

// isOtherCluster reports whether a node of another cluster has refused a request. A node that sends advice has another
// reason: for example, `kv recover` has given it up.
func isOtherCluster(err error) bool {
	return errors.Is(err, client.ErrClusterMismatch) && kverr.From(err).Advice == ""
}
