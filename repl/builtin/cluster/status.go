package cluster

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"time"

	"kv/client"
	"kv/internal/moment"
	"kv/repl/command"

	"kv/repl/print"
)

var status = &command.Command{
	Name: "status", Args: "[MEMBER]", Help: "Show the state of a member.",
	More: "MEMBER is " + command.MemberHelp + "; without it any member answers.\n" +
		"All keys can be read and reverted back to \"history since\", and quiet folders often further.\n" +
		"Names such as currentTerm and nextIndex are those of figure 2 in the Raft paper.",
	Example:      "status n2",
	MoreExamples: []string{"status -all"},
	New: func(f *flag.FlagSet) command.Run {
		all := f.Bool("all", false, "show all members side by side")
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

// position is how far a member is. It begins both answers of `status`.
type position struct {
	Member   string      `json:"member" csv:"1"`
	Role     print.State `json:"role" csv:"2"`
	Leader   string      `json:"leader" csv:"5"` // as far as the member knows
	Term     uint64      `json:"term" csv:"6"`
	Last     uint64      `json:"last_index" csv:"7"`
	Commit   uint64      `json:"commit_index" csv:"8"`
	Applied  uint64      `json:"applied_index" csv:"9"`
	Snapshot uint64      `json:"snapshot_index" csv:"10"`
	Revision uint64      `json:"revision" csv:"11"`
	Keys     uint64      `json:"keys" csv:"12"`
	Size     print.Size  `json:"live_bytes" csv:"13"`
}

func positionOf(s client.Status) position {
	return position{
		Member: s.Self.Name, Role: roleState(s.Role), Leader: s.Leader.Name, Term: s.Term,
		Last: s.LastLogIndex, Commit: s.CommitIndex, Applied: s.AppliedIndex, Snapshot: s.LastSnapshotIndex,
		Revision: s.Revision, Keys: s.Keys, Size: print.Size(s.LiveBytes),
	}
}

// requests are those that a member has served. They end both answers of `status`.
type requests struct {
	Gets    uint64 `json:"gets" csv:"27"`
	Lists   uint64 `json:"lists" csv:"28"`
	Puts    uint64 `json:"puts" csv:"29"`
	Deletes uint64 `json:"deletes" csv:"30"`
	Txns    uint64 `json:"txns" csv:"31"`
}

func requestsOf(r client.Requests) requests {
	return requests{Gets: r.Gets, Lists: r.Lists, Puts: r.Puts, Deletes: r.Deletes, Txns: r.Txns}
}

// contactOf returns the time since a member heard from a leader; nil if it never did, or leads itself.
func contactOf(s client.Status) *print.Duration {
	if s.Role == client.RoleLeader || s.Freshness.NeverContacted {
		return nil
	}
	return new(print.Duration(s.Freshness.LastContact))
}

// summary is a row of `status -all`. Plain output has the position only.
type summary struct {
	position
	Cluster     string          `json:"cluster" csv:"3" head:"-"`
	ClusterID   string          `json:"cluster_id" csv:"4" head:"-"`
	Address     string          `json:"address" csv:"14" head:"-"`
	RaftAddress string          `json:"raft_address" csv:"15" head:"-"`
	Version     string          `json:"version" csv:"16" head:"-"`
	Uptime      print.Duration  `json:"uptime_ms" csv:"17" head:"-"`
	LastContact *print.Duration `json:"last_contact_ms" csv:"18" head:"-"`
	Stalled     print.Duration  `json:"disk_stalled_ms" csv:"19" head:"-" print:"null"`
	Oldest      uint64          `json:"oldest_revision" csv:"20" head:"-"`
	Changes     uint64          `json:"history_changes" csv:"21" head:"-"`
	History     print.Size      `json:"history_bytes" csv:"22" head:"-"`
	Quota       print.Size      `json:"quota_bytes" csv:"23" head:"-"`
	Leases      uint64          `json:"leases" csv:"24" head:"-"`
	Sessions    uint64          `json:"sessions" csv:"25" head:"-"`
	Watches     uint64          `json:"watches" csv:"26" head:"-"`
	requests    `head:"-"`
	Since       time.Time `json:"history_since" csv:"last" head:"-" print:"null"`
	quietPart   `head:"-"`
	*raftState  `head:"-" csv:"-"`
}

func summaryOf(s client.Status) summary {
	d := detailsOf(s)
	return summary{
		position: d.position, requests: d.requests, quietPart: d.quietPart, raftState: d.raftState,
		Cluster: d.Cluster, ClusterID: d.ClusterID, Address: d.Address, RaftAddress: d.RaftAddress, Version: d.Version,
		Uptime: d.Uptime, LastContact: contactOf(s), Stalled: d.Stalled,
		Oldest: d.Oldest, Changes: d.Changes, History: d.History, Since: d.Since, Quota: d.Quota,
		Leases: d.Leases, Sessions: d.Sessions, Watches: d.Watches,
	}
}

// details are all that a member says about itself.
type details struct {
	position
	particulars
	*raftState `head:"-" csv:"-"`
}

// particulars are the details that are not about Raft.
type particulars struct {
	Quota          print.Size `json:"quota_bytes" csv:"23"`
	Oldest         uint64     `json:"oldest_revision" csv:"20" head:"oldest revision"`
	Changes        uint64     `json:"history_changes" csv:"21" head:"history changes"`
	History        print.Size `json:"history_bytes" csv:"22" head:"history size"`
	Since          time.Time  `json:"history_since" csv:"last" head:"-" print:"null"`
	SinceText      string     `json:"-" head:"history since"` // as -rev reads it
	quietPart      `head:"-"`
	QuietText      string          `json:"-" head:"quiet folders"`
	Leases         uint64          `json:"leases" csv:"24"`
	Sessions       uint64          `json:"sessions" csv:"25" head:"client sessions"`
	Watches        uint64          `json:"watches" csv:"26"`
	Reads          uint64          `json:"reads"`
	Writes         uint64          `json:"writes"`
	Stalled        print.Duration  `json:"disk_stalled_ms" csv:"19" head:"disk stalled" print:"null"`
	Contact        print.Duration  `json:"-" head:"leader contact"` // plain output has 0s for none
	LastContact    *print.Duration `json:"last_contact_ms" csv:"18" head:"-"`
	Address        string          `json:"address" csv:"14"`
	RaftAddress    string          `json:"raft_address" csv:"15" head:"raft address"`
	Cluster        string          `json:"cluster" csv:"3"`
	ClusterID      string          `json:"cluster_id" csv:"4" head:"cluster id"`
	Version        string          `json:"version" csv:"16"`
	Protocol       uint32          `json:"protocol_version" head:"-"`
	ClusterVersion uint32          `json:"cluster_version" head:"-"`
	Uptime         print.Duration  `json:"uptime_ms" csv:"17"`
	requests       `head:"-"`
}

// quietPart is the room that quiet folders take in the archive, and the room up to which they lose no change.
type quietPart struct {
	Quiet    print.Size `json:"quiet_bytes" csv:"last"`
	MaxQuiet print.Size `json:"max_quiet_bytes" csv:"last"`
}

// text returns "" if the cluster promises no room.
func (q quietPart) text() string {
	if q.MaxQuiet == 0 {
		return ""
	}
	return fmt.Sprintf("%s of %s (%.0f%%)", q.Quiet, q.MaxQuiet, 100*float64(q.Quiet)/float64(q.MaxQuiet))
}

func detailsOf(s client.Status) details {
	contact := print.Duration(s.Freshness.LastContact)
	quiet := quietPart{print.Size(s.QuietBytes), print.Size(s.MaxQuietBytes)}
	var since string
	if !s.HistorySince.IsZero() {
		since = moment.Format(s.HistorySince)
	}
	return details{position: positionOf(s), raftState: raftStateOf(s.Raft), particulars: particulars{
		requests: requestsOf(s.Requests),
		Quota:    print.Size(s.QuotaBytes), Oldest: s.OldestRevision, Changes: s.HistoryChanges, History: print.Size(s.HistoryBytes),
		Since: s.HistorySince, SinceText: since, quietPart: quiet, QuietText: quiet.text(),
		Leases: s.Leases, Sessions: s.Sessions, Watches: s.Watches, Reads: s.Requests.Reads(), Writes: s.Requests.Writes(),
		Stalled: print.Duration(s.Stalled), Contact: contact, LastContact: cmp.Or(contactOf(s), known(contact)),
		Address: s.Self.KVAddress, RaftAddress: s.Self.RaftAddress, Cluster: s.ClusterName, ClusterID: s.ClusterID,
		Version: s.Self.Version, Protocol: s.ProtocolVersion, ClusterVersion: s.ClusterVersion, Uptime: print.Duration(s.Uptime),
	}}
}

// statuses returns a row for each member that answers, and says which do not.
func statuses(ctx context.Context, env *command.Env) (any, error) {
	v, err := look(ctx, env)
	if err != nil {
		return nil, err
	}
	var all []client.Status
	for i, own := range v.Own {
		if own.Err != nil {
			env.Note("%s: %s", v.Members[i].Name, print.Describe(own.Err).Error)
			err = own.Err
			continue
		}
		all = append(all, own.Value)
	}
	switch {
	case all == nil:
		return nil, err
	case v.Etcd:
		return rows(all, etcdStatusOf), nil
	default:
		return summaries(rows(all, summaryOf)), nil
	}
}

func rows[R any](all []client.Status, rowOf func(client.Status) R) []R {
	rows := make([]R, len(all))
	for i, s := range all {
		rows[i] = rowOf(s)
	}
	return rows
}

var settings = &command.Command{
	Name: "settings", Args: "[MEMBER]", Help: "Show the settings of a member.", Example: "settings n2",
	NotOnEtcd: "see the flags of the etcd process",
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		s, err := env.Client.Settings(ctx, command.First(args))
		if err != nil {
			return nil, err
		}
		all := []setting{settingOf("member", s.Self.GetName(), "")}
		for _, one := range s.Settings {
			all = append(all, settingOf(one.Name, one.Value, one.Note))
		}
		return all, nil
	},
}

// setting is a setting of a member.
type setting struct {
	Name  string `json:"setting" csv:"1" head:"setting"`
	Value string `json:"value" csv:"2"`
	Note  string `json:"note" csv:"3"`
}

func settingOf(name, value, note string) setting { return setting{name, value, note} }
