package main

import (
	"cmp"

	"kv/repl/command"
)

// examplesOf returns the example that help shows for a command, and those that the reference and the man page add.
func examplesOf(c *command.Command) []string {
	if c.MoreExamples != nil {
		return append([]string{cmp.Or(c.Example, c.Name)}, c.MoreExamples...)
	}
	return append([]string{cmp.Or(c.Example, c.Name)}, moreExamples[c.Name]...)
}

// moreExamples has, by command, an example of each flag that the command's own example lacks. Command.MoreExamples
// overrides it, and is where new entries go.
var moreExamples = map[string][]string{
	commonFlagsName: {
		"kv members -credentials admin.pem -color never -timeout 30s",
		"kv list -addr localhost:2379 -cacert ca.crt -cert app.crt -key app.key -user app",
	},

	"playground": {
		"kv playground -data ./lab -v -color never",
		"kv playground -free-ports -c 'put a 1; get a' -o json",
		"kv playground -f failover.kv -k -echo always -seed 7 -timeout 10s",
		"kv playground -heartbeat 300ms -snapshot-bytes 1MiB -trailing 100",
		"kv playground -run 'npm test' -chaos -like-etcd",
		"kv playground -serve > kv.env",
	},
	"node": {
		"kv node -bootstrap -secure -cluster shop -node-id n1 -data-dir data/n1",
		"kv node -host 10.0.0.2 -join 10.0.0.1:8080 -token kvm1.… -join-timeout 5m",
		"kv node -kv-port 8081 -raft-port 9091 -metrics-addr :8181 -pprof-addr :6060 -log-format json -log-level warn",
		"kv node -host 0.0.0.0 -advertise db1:8080 -advertise-raft db1:9090 -extra-hosts kv.example.com",
		"kv node -bootstrap -node-id x1 -tls-ca ca.crt -tls-cert x1.crt -tls-key x1.key",
		"kv node -bootstrap -host 10.0.0.1 -insecure-allow-anyone",
		"kv node -heartbeat-timeout 2s -stop-timeout 20s -max-cluster-version 2",
		"kv node -quota-bytes 8GiB -history-age 24h -history-bytes 1GiB -history-revisions 1000000",
		"kv node -max-key-bytes 1KiB -max-value-bytes 64KiB -max-txn-ops 512",
		"kv node -max-requests 4096 -max-request-bytes 64MiB -max-conn-requests 256 -max-conn-request-bytes 16MiB",
	},
	"recover": {"kv recover -dry-run", "kv recover -y"},
	"repl": {
		"kv repl -c 'list app/' -o csv -credentials app.pem",
		"kv repl -f checks.kv -k -echo always -color never -timeout 30s",
		"kv repl localhost:2379 -cacert ca.crt -cert app.crt -key app.key -user app",
	},
	"login": {"kv login db1:8080 -token kvu1.… -timeout 30s"},
	"migrate": {
		"kv migrate localhost:2379 -cacert ca.crt -cert app.crt -key app.key -user root",
		"kv migrate localhost:2379 -credentials admin.pem -timeout 1m",
	},
	"bench": {
		"kv bench localhost:8080 -rate 5000 -backlog 100 -warmup 5s -duration 1m -timeout 1s",
		"kv bench -keys 100000 -key-bytes 32 -value-bytes 1KiB -preload -skew 1.1 -seed 7",
		"kv bench -mix get -stale -connections 8 -unary -credentials admin.pem",
		"kv bench localhost:2379 -cacert ca.crt -cert app.crt -key app.key -user app",
	},

	"put": {
		"put job ada -if-absent -lease 1",
		"put stock 9 -if-rev 12 -prev -at n2",
		"put job grace -keep-lease",
		"put job -keep-value -ttl 1m",
		"put logo -file logo.png",
		"kv put logo - < logo.png",
	},
	"get":          {"get greeting -rev 12", "get greeting -stale -at n2", "get greeting -all", "get logo -raw > logo.png"},
	"delete":       {"delete stock -if-rev 12 -prev -at n2", "delete user/ -prefix -y"},
	"list":         {"list user/ -count -rev 12", "list -sort mod -reverse", "list -stale -at n2"},
	"watch":        {"watch user/ -prev -at n2"},
	"txn":          {"txn 'delete cache/ -prefix; put generation 2' -y"},
	"compact":      {"compact 1000 -y"},
	"backup":       {"backup all.kv -rev 12 -force", "backup n2.kv -stale -at n2"},
	"restore":      {"restore users.kv -y"},
	"import":       {"import prices.txt -format csv -encoding windows-1252"},
	"export":       {"export - app/ -format yaml -rev 12", "export all.json -force -stale -at n2"},
	"lease grant":  {"lease grant 1m -id 42"},
	"lease revoke": {"lease revoke 42 -y"},

	"status": {"status -all"},
	"ping":   {"ping -write"},
	"remove": {"remove n3 -y"},

	"user add":    {"user add carol -admin -ttl 24h", "user add billing -write billing/ -out billing.pem -valid 720h"},
	"user set":    {"user set alice -read '' -write app/", "user set alice -admin"},
	"user remove": {"user remove alice -y"},
	"token":       {"token billing -out billing.pem -valid 720h"},
	"whoami":      {"whoami -ca > ca.crt"},

	"events":  {"events n1 -follow"},
	"explain": {"explain color -delete"},

	"stop":      {"stop all -y"},
	"kill":      {"kill leader follower -y"},
	"pause":     {"pause n1 n2 -y"},
	"wipe":      {"kill n3; wipe n3 -y"},
	"partition": {"partition n1 | n2 -y"},
	"isolate":   {"isolate leader -y"},
	"cut":       {"cut leader follower -one-way -y"},
	"delay":     {"delay n1 n2 200ms -one-way"},
	"throttle":  {"throttle n1 n2 600KB/s -one-way"},
	"drop":      {"drop n1 n2 30 -one-way"},
	"fail-disk": {"fail-disk leader -y"},
	"faults":    {"faults -all"},
	"hold":      {"hold n1 n2 -one-way"},

	"load":  {"load 100 -keys 20 -mix put=50,get=50 -stale"},
	"check": {"check -without-stale -reset"},
	"chaos": {"chaos -clients 16 -keys 3 -rate 500 -mix put=50,cas=50 -html result.html", "chaos -delay 2ms -throttle 2Mbit/s -large-values 16KiB"},

	"every": {"every -n 3 1s leader"},
}
