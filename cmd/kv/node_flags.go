package main

import (
	"context"
	"flag"
	"os"
	"strings"
	"time"

	"kv/cmd/kv/internal/target"

	"kv/internal/words"
	"kv/proto/kverr"
	"kv/repl/command"
)

// This file defines the flags of `kv node`, completes them from the environment, and checks them.

// environment is the variables that flags of `kv node` default to.
var environment = map[string]string{
	"kv-port": "KV_PORT", "raft-port": "RAFT_PORT", "data-dir": "DATA_DIR", "node-id": "NODE_ID", "token": "KV_TOKEN",
	"peers": "KV_PEERS", "secret": "KV_SECRET_FILE",
}

// serviceLink matches what Kubernetes and Docker put into NAME_PORT for a Service or a link called NAME.
var serviceLink = words.Regexp(`^(tcp|udp|sctp)://`)

func (n *nodeFlags) define(f *flag.FlagSet) {
	c := &n.cfg
	f.BoolVar(&c.Bootstrap, "bootstrap", false, "create a new cluster with this node as its first member")
	f.StringVar(&n.join, "join", "", "join the cluster of the members at `HOST:PORT,…`")
	f.Func("peers",
		"join the nodes that advertise `HOST:PORT,…`, or wait with them for kv init; $KV_PEERS",
		func(list string) error {
			c.Peers = append(c.Peers, target.Split(list)...)
			return nil
		})
	f.BoolVar(&c.Learner, "learner", false, "join as a learner that stays one: it has all data, but no vote")
	securityFlags(f, c)
	f.StringVar(&c.ClusterName, "cluster", "", "`NAME` of the cluster that -bootstrap or kv init creates (default kv)")
	command.Value(f, &c.MaxClusterVersion, "max-cluster-version",
		"keep the cluster at version `N` or below, so that members can go back to an older release", clusterVersion)

	command.Value(f, &c.KVPort, "kv-port", "listen for clients on `PORT`; $KV_PORT (default 8080)", port)
	command.Value(f, &c.RaftPort, "raft-port", "listen for other nodes on `PORT`; $RAFT_PORT (default 9090)", port)
	f.StringVar(&c.DataDir, "data-dir", "", "keep all data in `DIRECTORY`; $DATA_DIR (default ./data/node1)")
	f.StringVar(&c.Name, "node-id", "", "unique `NAME` of the node; $NODE_ID (default node-RAFT_PORT)")
	f.Func("host", "listen on `ADDRESS` (default 127.0.0.1)", func(host string) error {
		c.Host = strings.Trim(host, "[]")
		return nil
	})
	f.StringVar(&c.Advertise, "advertise", "", "`HOST:PORT` that clients connect to (default: where the node listens)")
	f.StringVar(&c.AdvertiseRaft, "advertise-raft", "",
		"`HOST:PORT` that other nodes connect to (default: host of -advertise)")
	f.Func("extra-hosts",
		"also accept the host names `NAME,…`, such as a load balancer's (default: those of the last start)",
		func(list string) error {
			// The result is not nil, even without names.
			c.ExtraHosts = append(append([]string{}, c.ExtraHosts...), target.Split(list)...)
			return nil
		})

	command.Value(f, &c.HeartbeatTimeout, "heartbeat-timeout",
		"start an election after `TIME` without a heartbeat (default: 1s, or 500ms on a calm network)", heartbeat)
	command.Value(f, &c.HistoryRevisions, "history-revisions",
		"keep the last `N` changes as history (default: as before, or 100000)", count)
	command.Value(f, &c.HistoryAge, "history-age",
		"keep history for `TIME` (default: as before, or 7d)", command.Duration)
	command.Value(f, &c.HistoryBytes, "history-bytes",
		"keep at most `SIZE` of history (default: as before, or 256MiB but at most 1/8 of the memory)", command.Size)
	command.Value(f, &c.QuotaBytes, "quota-bytes",
		"refuse writes that make the data larger than `SIZE` (default: as before, or 2GiB)", command.Size)

	command.Value(f, &c.Limits.MaxKeyBytes, "max-key-bytes",
		"refuse keys larger than `SIZE` (default 32KiB)", command.Size)
	command.Value(f, &c.Limits.MaxValueBytes, "max-value-bytes",
		"refuse values larger than `SIZE` (default 1.5MiB)", command.Size)
	command.Value(f, &c.Limits.MaxTxnOps, "max-txn-ops",
		"refuse transactions with more than `N` conditions, or operations in a branch "+
			"(default 10000; 128 if they nest, and for etcd's API)", count)
	command.Value(f, &c.Bounds.Requests, "max-requests",
		"serve at most `N` requests and watches at the same time (default 16384)", count)
	command.Value(f, &c.Bounds.Bytes, "max-request-bytes",
		"limit the requests in flight to `SIZE` in total (default 256MiB)", command.Size)
	command.Value(f, &c.Bounds.ConnRequests, "max-conn-requests",
		"serve at most `N` requests of one connection at the same time (default 4096)", count)
	command.Value(f, &c.Bounds.ConnBytes, "max-conn-request-bytes",
		"limit one connection's requests in flight to `SIZE` in total (default 64MiB)", command.Size)

	command.Value(f, &n.metricsAddr, "metrics-addr",
		"serve metrics and probes over HTTP at `[HOST]:PORT` (default: off)", metricsAddress)
	command.Value(f, &n.pprofAddr, "pprof-addr",
		"serve Go's profiles over HTTP at `[HOST]:PORT`, on loopback only (default: off)", pprofAddress)
	n.logLevel, n.logFormat, n.cfg.JoinTimeout, n.stopTimeout = "info", "text", 30*time.Second, 5*time.Second
	command.OneOf(f, &n.logLevel, "log-level", "debug|info|warn|error",
		"log at this level and above: %s (default info)")
	command.OneOf(f, &n.logFormat, "log-format", "text|json", "write the log as %s (default text)")
	f.Func("audit-keys", "log each change of the keys that begin with `PREFIX`, without values; can be repeated",
		func(prefix string) error {
			c.AuditKeys = append(c.AuditKeys, prefix)
			return nil
		})
	command.Value(f, &n.cfg.JoinTimeout, "join-timeout",
		"give up joining after `TIME` without progress (default 30s)", command.Duration)
	command.Value(f, &n.stopTimeout, "stop-timeout",
		"when stopping, wait up to `TIME` to transfer leadership (default 5s)", command.Duration)

	// The last value wins, so that KV_FLAGS and the chart's extraArgs can override the flags before them.
	f.VisitAll(func(defined *flag.Flag) { command.Allow(f, command.Repeated, defined.Name) })
	command.Allow(f, command.Empty, "audit-keys", "extra-hosts", "host", "token") // see prepare
}

// prepare completes the flags in f from the environment, and refuses those that contradict each other.
func (n *nodeFlags) prepare(ctx context.Context, f *flag.FlagSet) error {
	if err := n.readEnvironment(f); err != nil {
		return err
	}
	noJoin := command.Given(f, "join") && len(target.Split(n.join)) == 0
	if noJoin || (command.Given(f, "peers") && len(n.cfg.Peers) == 0) {
		return command.Misuse("-join and -peers need addresses, such as db1:8080,db2:8080")
	}
	if strings.Contains(n.join, "unix:/") || strings.Contains(n.join, "unixs:/") {
		return command.Misuse("kv has no unix sockets; give -join a HOST:PORT, such as localhost:8080")
	}
	if len(n.cfg.Peers) > 0 && n.cfg.Token == os.Getenv(environment["token"]) {
		n.cfg.Token = "" // left over from the member's join, or meant for `kv login`
	}
	if len(n.cfg.Peers) > 0 && (n.cfg.Bootstrap || n.join != "" || n.cfg.Token != "") {
		return command.Misuse("-peers excludes -bootstrap, -join and -token: " +
			"`kv init` creates the cluster, and nodes join it by themselves")
	}
	n.advisor = n.newAdvisor(ctx, f)
	// A member needs no token, so -token "$(kv token)" restarts it even while its cluster is down.
	if command.Given(f, "token") && n.cfg.Token == "" && !n.advisor.WasMember() {
		return command.Misuse("the value of -token is empty; get a token with `kv token`")
	}
	// kv.service passes an empty -host if HOST is not set. A member that was created that way listens on loopback.
	if command.Given(f, "host") && n.cfg.Host == "" && !n.advisor.WasMember() {
		return command.Misuse("the value of -host is empty; give this machine's address, or 127.0.0.1")
	}
	n.forPerson = n.isForPerson(ctx, f)
	if n.forPerson {
		n.advisor.Program = n.typedAs()
	}
	if n.cfg.Bootstrap && n.join != "" {
		both := command.Misuse("-bootstrap creates a new cluster and -join joins an existing one; give one of them")
		return kverr.Advise(both, n.advisor.BothWays())
	}
	if n.cfg.Bootstrap && n.cfg.Learner {
		return command.Misuse("-bootstrap creates a cluster, which needs a voter; a learner needs -join or -peers")
	}
	if n.typedAs() != "" && n.advises() {
		return n.advisor.PlaygroundInTheWay()
	}
	return nil
}

// readEnvironment sets the flags that were not given from their variables.
func (n *nodeFlags) readEnvironment(f *flag.FlagSet) error {
	given := make(map[string]bool)
	f.Visit(func(f *flag.Flag) { given[f.Name] = true })
	for name, variable := range environment {
		value := os.Getenv(variable)
		if given[name] || value == "" {
			continue
		}
		if strings.HasSuffix(variable, "_PORT") && serviceLink.MatchString(value) {
			n.links = append(n.links, variable)
			continue
		}
		if (name == "peers" || name == "secret") && (given["bootstrap"] || given["join"] || given["token"]) {
			n.overridden = append(n.overridden, variable)
			continue
		}
		if err := f.Set(name, value); err != nil {
			return command.Misuse("invalid value %q in $%s: %v", value, variable, err)
		}
	}
	return nil
}
