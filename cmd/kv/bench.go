package main

import (
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"kv/client"
	"kv/cmd/kv/internal/target"
	"kv/node/playground"
	"kv/proto/kverr"
	"kv/repl"
	"kv/repl/command"
	"kv/repl/load"
	"kv/repl/print"
)

// benchFlags are the flags of `kv bench`.
type benchFlags struct {
	streams
	cfg         load.Config
	target      target.Target
	playground  bool
	connections int
	unary       bool
	timeout     time.Duration
}

func (b *benchFlags) define(f *flag.FlagSet) {
	c := &b.cfg
	*c = load.Config{Mix: load.Mix{load.Put: 60, load.Get: 30, load.Txn: 10}, Clients: 64, Keys: 10_000, KeyBytes: 16, ValueBytes: 256,
		Prefix: "bench/", Warmup: time.Second, Duration: 10 * time.Second, Seed: 1}
	b.connections, b.timeout = 1, 5*time.Second
	b.target.Define(f)
	f.BoolVar(&b.playground, "playground", false, "start three nodes in this process, and measure them")
	command.Value(f, &c.Mix, "mix", "`KINDS` of operations with their weights: put, get, cas, txn, delete, list (default put=60,get=30,txn=10)", load.ParseMix)
	command.Value(f, &c.Clients, "clients", "run `N` clients (default 64)", count)
	command.Value(f, &b.connections, "connections", "let the clients share `N` connections (default 1)",
		command.UpTo(1024))
	command.Value(f, &c.Keys, "keys", "use `N` keys (default 10000)", count)
	command.Value(f, &c.KeyBytes, "key-bytes", "`SIZE` of each key (default 16)", command.Size)
	command.Value(f, &c.ValueBytes, "value-bytes", "`SIZE` of each value (default 256)", command.Size)
	command.Value(f, &c.Skew, "skew", "choose keys from a Zipf distribution with the exponent `S`, above 1", number)
	command.Value(f, &c.Rate, "rate", "start `N` operations per second, however long they take", number)
	command.Value(f, &c.Backlog, "backlog", "with -rate, let at most `N` operations wait for a client (default: one second's worth)", count)
	command.Value(f, &c.Warmup, "warmup", "run for `TIME` before measuring (default 1s)", command.Duration)
	command.Value(f, &c.Duration, "duration", "measure for `TIME` (default 10s)", command.Duration)
	f.BoolVar(&c.Preload, "preload", false, "put each key once first")
	f.BoolVar(&c.Stale, "stale", false, "let reads return old data")
	command.Value(f, &c.Seed, "seed", "use the random seed `N`; the same seed gives the same operations (default 1)", command.Uint)
	f.BoolVar(&b.unary, "unary", false, "send each operation as its own gRPC call, not on a shared stream")
	command.Value(f, &b.timeout, "timeout", "give up on an operation after `TIME` (default 5s)", command.Duration)
}

func (s streams) bench() *command.Command {
	return &command.Command{
		Name: "bench", Args: "[HOST:PORT…]", Help: "Measure how fast a cluster is.",
		More: "Without -rate each client begins an operation when its last one has ended. With -rate operations\n" +
			"are due at fixed times, and latency counts from then: use it to measure latency. Failed operations\n" +
			"have no latency and do not count as throughput. The keys stay in the cluster; remove them with\n" +
			"`kv delete bench/ -prefix -y`. On etcd, each run takes a new prefix below bench/.",
		Example: "kv bench -playground -mix put -clients 256",
		MoreExamples: []string{
			"kv bench localhost:8080 -rate 5000 -backlog 100 -warmup 5s -duration 1m -timeout 1s",
			"kv bench -context lab -keys 100000 -key-bytes 32 -value-bytes 1KiB -preload -skew 1.1 -seed 7",
			"kv bench -mix get -stale -connections 8 -unary -credentials admin.pem",
			"kv bench -addr db1:8080 -secret kv.secret",
			"kv bench localhost:2379 -cacert ca.crt -cert app.crt -key app.key -user app",
		},
		New: func(f *flag.FlagSet) command.Run {
			b := &benchFlags{streams: s}
			b.define(f)
			return func(ctx context.Context, _ *command.Env, args []string) (any, error) {
				_, typed := typedFlags(ctx, f)
				for _, word := range typed {
					if _, err := load.ParseMix(strings.ToLower(word)); err == nil && !command.Given(f, "mix") {
						return nil, command.Misuse("%q is not an address; to choose the operations, use -mix", word)
					}
				}
				if b.playground && len(args) > 0 {
					return nil, command.Misuse("-playground starts its own nodes; leave out %s", strings.Join(args, " "))
				}
				if b.playground && b.target != (target.Target{}) {
					return nil, command.Misuse("-playground starts its own open nodes; " +
						"leave it out, or the flags that choose a cluster or an identity")
				}
				if err := b.target.AddArguments(args); err != nil {
					return nil, err
				}
				b.target.Waits = true
				report, err := b.run(ctx)
				if errors.Is(err, load.ErrConfig) {
					return nil, command.Misuse("%v", err)
				}
				if err != nil {
					return nil, err
				}
				return benchReport{report}, failed(report)
			}
		},
	}
}

// run connects to the cluster, or starts one, and measures it.
func (b *benchFlags) run(ctx context.Context) (load.Report, error) {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt)
	defer stop()
	context.AfterFunc(ctx, stop) // a second Ctrl-C does not wait for the results
	var measured target.Cluster
	var note string
	if b.playground {
		cluster, err := playground.Open(ctx, playground.Config{FreePorts: true})
		if err != nil {
			return load.Report{}, err
		}
		defer cluster.Close()
		measured = target.Cluster{Addresses: cluster.Addresses(), Timeout: b.timeout}
		note = fmt.Sprintf("clients and %d nodes shared this process and its %d processors; the data was in %s",
			len(measured.Addresses), runtime.GOMAXPROCS(0), os.TempDir())
	} else {
		var err error
		if measured, err = b.target.During(ctx).Resolve(b.timeout, b.remarks()); err != nil {
			return load.Report{}, err
		}
		if os.Getenv("GOGC") == "" {
			// Clients produce little garbage; collecting it rarely leaves more of the machine to the members.
			defer debug.SetGCPercent(debug.SetGCPercent(400))
		}
	}
	var options []client.Option
	if b.unary {
		options = append(options, client.WithUnaryCalls())
	}
	for range b.connections {
		c, err := measured.Dial(options...)
		if err != nil {
			return load.Report{}, err
		}
		defer c.Close()
		b.cfg.KV = append(b.cfg.KV, c)
	}
	if b.cfg.KV[0].IsEtcd(ctx) { // the load refuses a prefix that is in use
		b.cfg.Prefix += strings.ToLower(rand.Text()[:3]) + "/"
		note = "this is etcd; the keys begin with " + b.cfg.Prefix
	}
	if repl.Terminal(b.err, b.err) {
		b.cfg.Progress = func(p load.Progress) { fmt.Fprintf(b.err, "\r\x1b[K%s", p) }
		defer fmt.Fprint(b.err, "\r\x1b[K")
	}
	report, err := load.Run(ctx, b.cfg)
	report.Note = note
	return report, err
}

// failed returns an error if all operations failed.
func failed(r load.Report) error {
	if r.All.OK > 0 || len(r.Errors) == 0 {
		return nil
	}
	first := r.Errors[0]
	for _, known := range kverr.Entries() {
		if known.Reason == first.Reason {
			return fmt.Errorf("all operations failed: %w", known)
		}
	}
	return fmt.Errorf("all operations failed: %s", first.Example)
}

// benchReport is the answer of `kv bench`.
type benchReport struct{ load.Report }

// Draw implements print.Drawer.
func (r benchReport) Draw(width int) string { return print.Prose(r.Table()).Draw(width) }
