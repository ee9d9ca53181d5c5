package repl

import (
	"cmp"
	"context"

	"kv/client"
	"kv/repl/command"
)

const (
	noRaftLog = "etcd does not show its Raft log or its elections; `every 1s members` shows the leader and the indexes"
	noUsers   = "use `etcdctl user` and `etcdctl role`"
	noHash    = "use `etcdctl endpoint hashkv --cluster`"
)

// notOnEtcd has the commands without a counterpart on etcd, with what to use instead. Command.NotOnEtcd
// overrides it, and is where new entries go.
var notOnEtcd = map[string]string{
	"events": noRaftLog, "log": noRaftLog, "timeline": noRaftLog, "why": noRaftLog, "explain": noRaftLog, "web": noRaftLog,
	"user add": noUsers, "user set": noUsers, "user remove": noUsers, "user list": noUsers, "token": noUsers, "whoami": noUsers,
	"diff": noHash, "hash": noHash,
	"join":     "use `etcdctl member add`",
	"remove":   "use `etcdctl member remove`",
	"snapshot": "`backup` saves the keys, and `etcdctl snapshot save` the database",
	"settings": "see the flags of the etcd process",
	"raft":     "see the flags of the etcd process",
	"lag":      "use `members`",
	"stat":     "see etcd's /metrics",
}

// checkOnEtcd refuses a command that has no counterpart, before it has done a part of its work.
func checkOnEtcd(ctx context.Context, env *command.Env, c *command.Command) error {
	if instead := cmp.Or(c.NotOnEtcd, notOnEtcd[c.Name]); instead != "" && env.Client != nil && env.Client.IsEtcd(ctx) {
		return client.ErrUnsupported.Withf("`%s` has no counterpart on etcd: %s", c.Name, instead)
	}
	return nil
}
