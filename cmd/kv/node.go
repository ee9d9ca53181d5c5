package main

import (
	"context"
	"flag"
	"sync/atomic"
	"time"

	"kv/cmd/kv/internal/console"
	"kv/cmd/kv/internal/startadvice"

	"kv/node"
	"kv/repl/command"
)

// nodeFlags are the flags of `kv node`.
type nodeFlags struct {
	streams
	cfg                 node.Config
	join                string
	logLevel, logFormat string
	metricsAddr         string
	pprofAddr           string
	stopTimeout         time.Duration
	links               []string // variables that are ignored; see serviceLink
	overridden          []string // variables that are ignored, because the flags choose another way to start
	advisor             *startadvice.Advisor

	forPerson    bool             // see isForPerson
	console      *console.Console // nil unless the output is for a person
	waitsForJoin bool             // the person was told that the node waits for `join`
	firstToken   string           // for the second member of a secured cluster that this start has created
	login        *savedLogin      // that this start has saved for the first admin, or nil

	opened  atomic.Pointer[node.Node] // nil while the data is loaded
	removal atomic.Pointer[error]     // see waitsAfter
}

func (s streams) node() *command.Command {
	return &command.Command{
		Name: "node", Help: "Run a member of a cluster.",
		More: "Start the first node with -bootstrap, and each further one with -join and the client address of\n" +
			"any member. A node that is started again needs neither: its data directory remembers. Without\n" +
			"either, a new node waits for `join ADDRESS` in the shell of a member.\n" +
			"With a -host beyond loopback the cluster is secured, and a node needs a -token to join it.\n" +
			"Or start all nodes alike, with -peers and a -secret from `kv secret`, and run `kv init` once. A member\n" +
			"that returns with an empty data directory then replaces itself.",
		Example: "kv node -join localhost:8080",
		MoreExamples: []string{
			"kv node -bootstrap -secure -cluster shop -node-id n1 -data-dir data/n1",
			"kv node -host 10.0.0.2 -join 10.0.0.1:8080 -token kvm1.… -join-timeout 5m -learner",
			"kv node -peers db1,db2,db3 -secret kv.secret -node-id db1 -host 0.0.0.0 -advertise db1",
			"kv node -kv-port 8081 -raft-port 9091 -metrics-addr :8181 -pprof-addr :6060 -log-format json -log-level warn",
			"kv node -audit-keys db/ -audit-keys config/",
			"kv node -host 0.0.0.0 -advertise db1:8080 -advertise-raft db1:9090 -extra-hosts kv.example.com",
			"kv node -bootstrap -node-id x1 -tls-ca ca.crt -tls-cert x1.crt -tls-key x1.key -tls-cn-users",
			"kv node -bootstrap -host 10.0.0.1 -insecure-allow-anyone",
			"kv node -heartbeat-timeout 2s -stop-timeout 20s -max-cluster-version 6",
			"kv node -quota-bytes 8GiB -history-age 24h -history-bytes 1GiB -history-revisions 1000000",
			"kv node -max-key-bytes 1KiB -max-value-bytes 64KiB -max-txn-ops 512",
			"kv node -max-requests 4096 -max-request-bytes 64MiB -max-conn-requests 256 -max-conn-request-bytes 16MiB",
		},
		ForeignFlags: etcdServerFlags(),
		New: func(f *flag.FlagSet) command.Run {
			n := &nodeFlags{streams: s}
			n.define(f)
			return func(ctx context.Context, _ *command.Env, _ []string) (any, error) {
				if err := n.prepare(ctx, f); err != nil {
					return nil, err
				}
				return nil, s.nameHolder(n.advisor, n.explain(n.run(ctx)))
			}
		},
	}
}
