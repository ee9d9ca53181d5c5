package main

// row is a job of the group width. Its lines are for sh, and may use what prelude defines.
type row struct {
	// kv does the job, and is also the name of the row. etcd does the same on etcd, unless it is "".
	kv, etcd string
	// size is the usual value of $N; 0 is usualSize. The row also runs at growth times that size; 0 is usualGrowth.
	size, growth int
	// given prepares each run on an empty store, and is not measured. Without it, the store has the $N keys of
	// keys.csv, which the row must leave as they are.
	given   string
	secured bool
}

const usualSize, usualGrowth = 10_000, 10

// prelude begins each line. kv and etcdctl talk to the leader. $KEY is the first key in keys.csv,
// $VALUE is a value, and $REV is the revision of the empty store.
const prelude = `
alias kv='"$KV"' etcdctl='"$ETCDCTL"'
# call NAME makes the call of that name in calls.go with kv's client, and etcd_call NAME with etcd's.
alias call='"$VERSUS" call kv' etcd_call='"$VERSUS" call etcd'
# each TEXT prints a line for each key, with the key in place of &.
each() { sed "1d; s|,.*||; s|.*|$1|" keys.csv; }
# first N PROGRAM… ends a program when it has printed N lines.
first() { n=$1; shift; rm -f pipe; mkfifo pipe; "$@" >pipe & head -n $n pipe; kill $!; wait; }
`

// These lines are given to rows.
const (
	nothing    = ":"
	keys       = "kv import keys.csv"
	versions   = "call Put, one key"
	leases     = "call GrantID"
	leasedKeys = "kv lease grant 1h -id 1; call Put, one lease"
	largeValue = "yes | head -c $N >value"
	// oneChange leaves the revision of the change in the file changed, and a time shortly before it in the file time.
	oneChange = keys + `; sleep 1; date +@%s >time; kv put "$KEY" changed >changed`
	// oldAccident deletes the keys at the revision in the file deleted, and then pushes that revision into the archive.
	oldAccident = keys + `; kv delete k/ -prefix -y; kv put busy/0 v >next; read r <next; echo $((r-1)) >deleted
		{ echo key,value; seq -f busy/%g,v 130000; } >busy.csv; kv import busy.csv`
)

// The goals compare these rows.
const (
	getRow, listRow, jsonRow, csvRow = `kv get "$KEY"`, "kv list k/", "kv list k/ -o json", "kv list k/ -o csv"
	watchRunRow, scriptRow           = "kv watch k/ -from-rev $((REV+1)) -count $N -run true", "kv repl -f puts.kv"
	putRow, renewalRow               = "call Put", "call KeepAlive"
	mirrorRow, mirrorChangesRow      = "call Mirror", "call Mirror, changes"
	updateRow                        = "call Update"

	sinceRow  = "read t <time; kv compare k/ -prefix -since $t >found || test -s found"
	revertRow = "read r <changed; kv revert k/ $((r-1)) -prefix -y"
	deleteRow = "kv delete k/ -prefix -y"
)

// commandRows has the commands of kv. TestEachCommandHasARow names those that are missing, and says why.
var commandRows = []row{
	{kv: getRow, etcd: `etcdctl get "$KEY"`},
	{kv: `kv put other "$VALUE"`, etcd: `etcdctl put other "$VALUE"`},
	{kv: "kv delete other", etcd: "etcdctl del other"},
	{kv: `kv revert "$KEY" $((REV+1))`},
	{kv: "kv txn 'if absent a; put a 1; else; get a'",
		etcd: `printf 'create("a") = "0"\n\nput a 1\n\nget a\n\n' | etcdctl txn`},
	{kv: listRow, etcd: "etcdctl get k/ --prefix"},
	{kv: jsonRow, etcd: "etcdctl get k/ --prefix -w json"},
	{kv: csvRow, etcd: "etcdctl get k/ --prefix"},
	{kv: "kv list k/ -o table -limit 0"},
	{kv: "kv list k/ -count", etcd: "etcdctl get k/ --prefix --count-only -w fields"},
	{kv: "kv list k/ -limit 10", etcd: "etcdctl get k/ --prefix --limit 10"},
	{kv: "kv list k/ -sort mod -limit 10", etcd: "etcdctl get k/ --prefix --sort-by MODIFY --limit 10"},
	{kv: "kv tree k/", etcd: "etcdctl get k/ --prefix --keys-only"},
	{kv: "kv find 'k/*' -value absent"},
	{kv: "kv export - k/", etcd: "etcdctl get k/ --prefix -w json"},
	{kv: "kv backup -", etcd: "etcdctl get k/ --prefix -w json"},
	{kv: "kv backup all.kv -full -force", etcd: "etcdctl snapshot save all.db"},
	{kv: "kv compare k/ -prefix -rev $REV || test $? = 1"},
	{kv: "kv watch k/ -from-rev $((REV+1)) -count $N",
		etcd: `first $((3*N)) "$ETCDCTL" watch k/ --prefix --rev $((REV+1))`},
	{kv: "kv watch k/ -state -count 1 -run 'wc -l'"},
	{kv: "kv lease grant 1h", etcd: "etcdctl lease grant 3600"},
	{kv: "kv lock job -- true", etcd: "etcdctl lock job true"},
	{kv: "kv leader", etcd: "etcdctl endpoint status"},
	{kv: "kv members", etcd: "etcdctl member list"},
	{kv: "kv status -all", etcd: "etcdctl endpoint status --cluster"},
	{kv: "kv health", etcd: "etcdctl endpoint health --cluster"},
	{kv: "kv diff", etcd: "etcdctl endpoint hashkv --cluster"},
	{kv: "kv ping"}, {kv: "kv put other 1; kv snapshot"}, {kv: "kv settings"}, {kv: "kv explain other 1"},
	{kv: "kv transfer"}, {kv: "kv events"}, {kv: "kv log"}, {kv: "kv timeline"}, {kv: "kv why election"},
	{kv: "m=$(kv leader); kv demote $m -y; kv promote $m"},

	{kv: "kv put a - <value", etcd: "etcdctl put a <value", size: 100_000, given: largeValue},
	{kv: "kv get a", etcd: "etcdctl get a", size: 100_000, given: largeValue + "; kv put a - <value"},
	{kv: deleteRow, etcd: "etcdctl del k/ --prefix", given: keys},
	{kv: "kv history a", size: 5000, given: versions},
	{kv: "kv get a -rev 1ms", size: 5000, given: versions},
	{kv: "kv revert k/ $((REV+N)) -prefix -y", size: 5000, given: "call Put; kv delete k/ -prefix -y"},
	{kv: sinceRow, size: 100_000, given: oneChange},
	{kv: revertRow, size: 100_000, given: oneChange},
	{kv: "read r <changed; kv undo $r -y", given: oneChange},
	{kv: "kv undo $((REV+1)) -y", size: 1000, given: keys},
	{kv: "read r <deleted; kv list k/ -rev $((r-1))", size: 1000, given: oldAccident},
	{kv: "read r <deleted; kv revert k/ $((r-1)) -prefix -y", size: 1000, given: oldAccident},
	{kv: "kv history k/ -prefix -limit 1", given: oneChange},
	{kv: "kv history k/ -prefix -limit 0", size: 5000, given: "call Put"},
	{kv: "kv history k/ -prefix -limit 20", size: 20_000, given: "call Put"},
	{kv: "kv history k/ -prefix -limit 20 -stale -since 1ms", size: 20_000, given: "call Put"},
	{kv: "read r <changed; kv undo $r -dry-run", size: 20_000, given: `kv put a v >changed; call Put`},
	{kv: "read r <deleted; kv undo $r -y", size: 1000, given: oldAccident},
	{kv: "kv undo $((REV+1)) -partial -y", size: 1000, given: keys + `; kv put "$KEY" changed`},
	{kv: "kv erase a -y", size: 5000, given: versions},
	{kv: "kv erase k/ -prefix -y", given: keys + "; kv delete k/ -prefix -y"},
	{kv: "kv backup -dir backups -keep 1440", given: keys + "; rm -rf backups; mkdir backups"},
	{kv: "kv compact $((REV+N)) -y", etcd: "etcdctl compaction $((REV+N)) --physical", size: 5000, given: versions},
	{kv: "kv import keys.csv", given: nothing},
	{kv: "kv export - -format yaml", size: 1000, given: keys},
	{kv: "kv import keys.yaml", size: 1000, given: keys + "; kv export keys.yaml -force; kv delete k/ -prefix -y"},
	{kv: "kv restore all.kv -y", given: keys + "; kv backup all.kv -force; kv delete k/ -prefix -y"},
	{kv: "kv copy k/ to/ -prefix", given: keys},
	{kv: "kv move k/ to/ -prefix", given: keys},
	{kv: "kv lease list", etcd: "etcdctl lease list", size: 1000, given: leases},
	{kv: "kv lease renew 1", etcd: "etcdctl lease keep-alive 1 --once", size: 1000, given: leases},
	{kv: "kv lease list 1", etcd: "etcdctl lease timetolive 1 --keys", size: 1000, given: leasedKeys},
	{kv: "kv lease revoke 1 -y", etcd: "etcdctl lease revoke 1", size: 1000, given: leasedKeys},
	// etcdctl has no count of changes, but ends when its program fails.
	{kv: watchRunRow, size: 100, given: keys + "; kv put k/~ last",
		etcd: `! etcdctl watch k/ --prefix --rev $((REV+1)) -- sh -c 'test "$ETCD_WATCH_KEY" != \"k/~\"'`},
	{kv: "kv bench -rate $N -duration 1s -warmup 0s", size: 500, given: nothing},
	{kv: `kv repl -c "load $N; every -n 2 1s leader; load stop; check"`, size: 200, given: nothing},
	{kv: "kv repl -f ttl.kv", size: 1000, given: "each 'put \"&\" v -ttl 1h' >ttl.kv"},
	{kv: "kv source expect.kv", size: 1000,
		given: keys + "; each 'set v = get \"&\"; expect get \"&\" == $v' >expect.kv"},
	{kv: "! kv repl -f huge.kv", size: 2000, // kv refuses the transaction
		given: `printf 'txn\n%s\ncommit\n' "$(seq -f 'put %g v' $((N+10000)))" >huge.kv`},
	{kv: scriptRow, size: 100_000, growth: 5, given: "each 'put \"&\" v' >puts.kv"},

	{kv: `kv get "$KEY" -raw`, etcd: `etcdctl get "$KEY" --print-value-only`, secured: true},
	{kv: "kv token", secured: true},
	{kv: "kv user list", etcd: "etcdctl user list", secured: true},
	{kv: "kv user add a -read k/; kv user set a -write k/; kv user remove a -y", secured: true,
		etcd: "etcdctl user add a --no-password; etcdctl user grant-role a root; etcdctl user delete a"},
}
