package repl

import (
	"maps"
	"slices"

	"kv/repl/command"
)

// The hints of the command table answer what users of redis-cli, etcdctl and consul type, and commands that kv no
// longer has. command.Group explains their form.

var keyHints = map[string]string{
	"set":                        "to store a key, write `put KEY VALUE`", // SET, which does not set a variable
	"set KEY VALUE":              "to store a key, write `put KEY VALUE`",
	"set KEY VALUE ex TIME":      "write `put KEY VALUE -ttl TIME`",
	"set KEY VALUE ex TIME nx":   "write `put KEY VALUE -ttl TIME -if-absent`",
	"set KEY VALUE nx ex TIME":   "write `put KEY VALUE -ttl TIME -if-absent`",
	"set KEY VALUE nx":           "write `put KEY VALUE -if-absent`",
	"setex KEY TIME VALUE":       "write `put KEY VALUE -ttl TIME`",
	"setnx KEY VALUE":            "write `put KEY VALUE -if-absent`",
	"getset KEY VALUE":           "write `put KEY VALUE -prev`",
	"getdel KEY":                 "write `delete KEY -prev`",
	"mset KEY VALUE KEYB VALUEB": "write `txn \"put KEY VALUE; put KEYB VALUEB\"`",
	"mget KEY OTHER":             "write `txn \"get KEY; get OTHER\"`",
	"get KEY OTHER":              "for several keys, write `txn \"get KEY; get OTHER\"`, or `list PREFIX`",
	"delete KEY OTHER":           "for several keys, write `txn \"delete KEY; delete OTHER\"`, or `delete PREFIX -prefix`",
	"rm KEY":                     "write `delete KEY`",
	"unlink KEY":                 "write `delete KEY`",
	"cat KEY":                    "write `get KEY`",
	"show KEY":                   "to read a key, write `get KEY`; `help` lists the commands",
	"read KEY":                   "write `get KEY`",
	"write KEY VALUE":            "write `put KEY VALUE`",
	"create KEY VALUE":           "write `put KEY VALUE -if-absent`",
	"update KEY VALUE":           "write `put KEY VALUE`",
	"unwatch":                    "Ctrl-C ends a watch",
	"unlock":                     "a lock ends with its program, or with Ctrl-C; see `help lock`",
	"exists KEY":                 "write `get KEY`, whose exit code is 3 if the key does not exist",
	"type KEY":                   "all values are bytes; `get KEY` shows one",
	"scan CURSOR":                "write `list`",
	"dbsize":                     "write `list -count`",
	"count":                      "write `list -count`",
	"flushall":                   "to delete all keys, write `delete '' -prefix -y`",
	"flushdb":                    "to delete all keys, write `delete '' -prefix -y`",
	"ttl KEY":                    "`get KEY -o table` shows the lease of the key, and `lease list` the time that is left",
	"pttl KEY":                   "`get KEY -o table` shows the lease of the key, and `lease list` the time that is left",
	"expire KEY TIME":            "write `put KEY -keep-value -ttl TIME`",
	"persist KEY":                "write `put KEY -keep-value`",
	"incr KEY":                   "kv has no counters; read the key, then write `put KEY VALUE -if-rev REV`",
	"decr KEY":                   "kv has no counters; read the key, then write `put KEY VALUE -if-rev REV`",
	"hset KEY FIELD VALUE":       "kv has no hashes; use a key for each field: `put KEY/FIELD VALUE`",
	"hget KEY FIELD":             "kv has no hashes; use a key for each field: `get KEY/FIELD`",
	"hgetall KEY":                "kv has no hashes; use a key for each field: `list KEY/`",
	"lpush":                      "kv has no lists; use a key for each element, and `list PREFIX`",
	"rpush":                      "kv has no lists; use a key for each element, and `list PREFIX`",
	"sadd":                       "kv has no sets; use a key for each element, and `list PREFIX`",
	"multi":                      "write `txn 'put a 1; put b 2'`, or txn alone to type it line by line",
	"begin":                      "write `txn 'put a 1; put b 2'`, or txn alone to type it line by line",
	"commit":                     "no transaction is open; txn alone opens one, see `help txn`",
	"monitor":                    "write `watch`",
	"subscribe PREFIX":           "write `watch PREFIX`",
	"publish KEY VALUE":          "write `put KEY VALUE`, which `watch KEY` shows",
	"save":                       "each write is on disk already; `backup FILE` saves the keys to a file",
	"bgsave":                     "each write is on disk already; `backup FILE` saves the keys to a file",
	"snapshot save FILE":         "to save the keys to a file, write `backup FILE`",
	"snapshot restore FILE":      "for a backup of kv, write `restore FILE`; `kv migrate` copies the data of an etcd",
	"snapshot status FILE":       "to check a backup, write `restore FILE -dry-run`",
	"snapshot inspect FILE":      "to check a backup, write `restore FILE -dry-run`",
	"compaction REV":             "write `compact REV`",
	"lease timetolive ID":        "`lease list` shows the time that is left, and `lease list ID` the keys",
	"lock KEY PROGRAM…":          "write `lock KEY -run PROGRAM`",
	"diff FROM TO":               "diff compares the members; for two keys, write `compare FROM TO`",
	"cmp FROM TO":                "write `compare FROM TO`",
	"grep TEXT":                  "write `find -value TEXT` to search the values, or `find TEXT` for the keys",
	"search TEXT":                "write `find -value TEXT` to search the values, or `find TEXT` for the keys",
}

var clusterHints = map[string]string{
	"info":                     "write `status`",
	"role":                     "write `leader` or `members`; for the grants of users, `user list`",
	"config get NAME":          "write `settings`",
	"cluster nodes":            "write `members`",
	"cluster info":             "write `health`",
	"member list":              "write `members`",
	"member add":               "start the node with `kv node -join HOST:PORT`, or write `join ADDRESS`",
	"member remove NAME":       "write `remove NAME`",
	"member promote":           "a learner gets its vote by itself once it has caught up; see `members`",
	"endpoint health":          "write `health`",
	"endpoint status":          "write `status -all`",
	"endpoint hashkv":          "write `diff`",
	"move-leader NAME":         "write `transfer NAME`",
	"alarm list":               "write `health`",
	"alarm":                    "write `health`",
	"defrag":                   "there is nothing to defragment; `compact REV` discards history, and `snapshot` shortens the log",
	"operator raft list-peers": "write `members`",
	"leave NAME":               "to take a member out of the cluster, write `remove NAME`",
	"remove node NAME":         "write `remove NAME`",
	"remove member NAME":       "write `remove NAME`",
	"add node NAME":            "in a playground, write `add NAME`",
	"unpause NAME":             "in a playground, write `resume NAME`",
	"force-leave NAME":         "write `remove NAME`",
}

var userHints = map[string]string{
	"user delete NAME": "write `user remove NAME`",
	"user get NAME":    "write `user list`",
	"user grant-role":  "kv has no roles; write `user set USER -read PREFIX -write PREFIX`",
	"user passwd NAME": "kv has no passwords; `token NAME` gives the user a new login",
	"auth":             "kv has no passwords; get a token from an admin and run `kv login HOST:PORT -token TOKEN`",
}

var shellHints = map[string]string{
	"node":        ownProgram("node"),
	"init":        ownProgram("init"),
	"recover":     ownProgram("recover"),
	"secret":      ownProgram("secret"),
	"login":       ownProgram("login"),
	"logout":      ownProgram("logout"),
	"migrate":     ownProgram("migrate"),
	"completion":  ownProgram("completion"),
	"version":     "`kv version` is a program of its own; `members` shows the version of each member",
	"repl":        "`kv repl` is a program of its own, and you are in its shell",
	"playground":  ownProgram("playground"),
	"bench":       "`kv bench` is a program of its own; in the shell, `load 500` runs a load",
	"context":     "a playground has only its own cluster; `kv repl` and `kv context` have contexts",
	"q":           "write `exit`",
	"next":        "in a lesson, write `learn next`",
	"back":        "in a lesson, write `learn back`",
	"again":       "in a lesson, write `learn again`",
	"hint":        "in a lesson, write `learn hint`",
	"skip":        "in a lesson, write `learn skip`",
	":q":          "write `exit`",
	"chaos stop":  "Ctrl-C ends a run of `chaos`",
	"cls":         "write `clear`",
	"man COMMAND": "write `help COMMAND`",
	"sleep TIME":  "to wait for something, write `expect COMMAND within TIME`",
	"record":      "kv does not record scripts; the lines that you typed are in ~/.local/state/kv/history",
	"undo": "only the playground in a browser tab has it. Here, `learn back` returns to the previous step of a " +
		"lesson, `revert KEY REV` restores an old value, and `heal` ends the faults",
	"tutorial": "write `learn`",
}

func ownProgram(name string) string {
	return "`kv " + name + "` is a program of its own; run it in another terminal"
}

// withoutPlayground returns the commands with the hints for a cluster that is no playground.
func withoutPlayground(table command.Table) command.Table {
	table = slices.Clone(table)
	for i, g := range table {
		if g.Hints["undo"] != "" {
			table[i].Hints = maps.Clone(g.Hints)
			table[i].Hints["undo"] = "a cluster has no undo, but it keeps old values: `history KEY` lists them, " +
				"and `revert KEY REV` restores one"
		}
	}
	return table
}
