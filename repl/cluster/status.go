package cluster

import (
	"context"
	"flag"

	"kv/client"
	"kv/repl/command"
	"kv/repl/print"
)

var status = &command.Command{
	Name: "status", Args: "[MEMBER]", Help: "Show the state of a member.",
	More:    "MEMBER is a name or a client address; without it any member answers.",
	Example: "status n2",
	New: func(f *flag.FlagSet) command.Run {
		all := f.Bool("all", false, "show all members in a table")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			switch {
			case *all && len(args) > 0:
				return nil, command.Misuse("give MEMBER or -all, not both")
			case *all:
				return statuses(ctx, env)
			}
			s, err := env.Client.Status(ctx, command.First(args))
			if err != nil {
				return nil, err
			}
			if env.Client.IsEtcd(ctx) {
				return etcdStatusOf(s), nil
			}
			return detailsOf(s), nil
		}
	},
}

// summary is a row of `status -all`.
type summary struct {
	Member   string      `json:"member"`
	Role     print.State `json:"role"`
	Leader   string      `json:"leader"` // as far as the member knows
	Term     uint64      `json:"term"`
	Last     uint64      `json:"last_index"`
	Commit   uint64      `json:"commit_index"`
	Applied  uint64      `json:"applied_index"`
	Snapshot uint64      `json:"snapshot_index"`
	Revision uint64      `json:"revision"`
	Keys     uint64      `json:"keys"`
	Size     print.Size  `json:"live_bytes"`

	status client.Status
}

func summaryOf(s client.Status) summary {
	return summary{s.Self.Name, roleState(s.Role), s.Leader.Name, s.Term, s.LastLogIndex, s.CommitIndex, s.AppliedIndex, s.LastSnapshotIndex,
		s.Revision, s.Keys, print.Size(s.LiveBytes), s}
}

// details are all that a member says about itself.
type details struct {
	summary
	Quota          print.Size     `json:"quota_bytes"`
	Oldest         uint64         `json:"oldest_revision" head:"oldest revision"`
	Changes        uint64         `json:"history_changes" head:"history changes"`
	History        print.Size     `json:"history_bytes" head:"history size"`
	Leases         uint64         `json:"leases"`
	Sessions       uint64         `json:"sessions" head:"client sessions"`
	Watches        uint64         `json:"watches"`
	Reads          uint64         `json:"reads"`
	Writes         uint64         `json:"writes"`
	Stalled        print.Duration `json:"disk_stalled_ms,omitempty" head:"disk stalled"`
	Contact        print.Duration `json:"last_contact_ms,omitempty" head:"leader contact"`
	Address        string         `json:"address"`
	RaftAddress    string         `json:"raft_address" head:"raft address"`
	Cluster        string         `json:"cluster"`
	ClusterID      string         `json:"cluster_id" head:"cluster id"`
	Version        string         `json:"version"`
	Protocol       uint32         `json:"protocol_version" head:"-"`
	ClusterVersion uint32         `json:"cluster_version" head:"-"`
	Uptime         print.Duration `json:"uptime_ms"`
}

func detailsOf(s client.Status) details {
	return details{summary: summaryOf(s), Quota: print.Size(s.QuotaBytes), Oldest: s.OldestRevision, Changes: s.HistoryChanges,
		History: print.Size(s.HistoryBytes), Leases: s.Leases, Sessions: s.Sessions, Watches: s.Watches, Stalled: print.Duration(s.Stalled),
		Reads: s.Requests.Reads(), Writes: s.Requests.Writes(),
		Contact: print.Duration(s.Freshness.LastContact), Address: s.Self.KVAddress, RaftAddress: s.Self.RaftAddress,
		Cluster: s.ClusterName, ClusterID: s.ClusterID, Version: s.Self.Version, Uptime: print.Duration(s.Uptime),
		Protocol: s.ProtocolVersion, ClusterVersion: s.ClusterVersion}
}

// statuses returns a row for each member that answers, and says which do not.
func statuses(ctx context.Context, env *command.Env) (any, error) {
	v, err := look(ctx, env)
	if err != nil {
		return nil, err
	}
	var all []summary
	for i, own := range v.own {
		if own.Err != nil {
			env.Note("%s: %s", v.Members[i].Name, print.Describe(own.Err).Error)
			err = own.Err
			continue
		}
		all = append(all, summaryOf(own.Value))
	}
	if all == nil {
		return nil, err
	}
	if v.etcd {
		rows := make([]etcdStatus, len(all))
		for i, row := range all {
			rows[i] = etcdStatusOf(row.status)
		}
		return rows, nil
	}
	return all, nil
}

var settings = &command.Command{
	Name: "settings", Args: "[MEMBER]", Help: "Show the settings of a member.", Example: "settings n2",
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		s, err := env.Client.Settings(ctx, command.First(args))
		if err != nil {
			return nil, err
		}
		all := []setting{{"member", s.Self.GetName(), ""}}
		for _, one := range s.Settings {
			all = append(all, setting{one.Name, one.Value, one.Note})
		}
		return all, nil
	},
}

// setting is a setting of a member.
type setting struct {
	Name  string `json:"name" head:"setting"`
	Value string `json:"value"`
	Note  string `json:"note"`
}
