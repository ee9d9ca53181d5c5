package main

import (
	"bufio"
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"kv/cmd/kv/internal/profile"
	"kv/cmd/kv/internal/startadvice"
	"kv/cmd/kv/internal/target"
	"kv/internal/textfile"
	"kv/node"
	"kv/node/playground"
	"kv/repl"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
)

// playgroundFlags are the flags of `kv playground`.
type playgroundFlags struct {
	shellFlags
	testFlags
	cfg           playground.Config
	verbose       bool
	heartbeat     time.Duration
	snapshotBytes int64
	trailing      uint64
}

func (p *playgroundFlags) define(f *flag.FlagSet) {
	p.shellFlags.define(f)
	p.testFlags.define(f)
	command.Value(f, &p.cfg.Nodes, "nodes", fmt.Sprintf("start `N` nodes, 1 to %d (default 3)", playground.MaxNodes),
		command.UpTo(playground.MaxNodes))
	f.BoolVar(&p.cfg.FreePorts, "free-ports", false, "use any free ports instead of those from 8080 and 9090 up")
	f.StringVar(&p.cfg.Dir, "data", "", "keep the data in `DIRECTORY` (default: a temporary one, deleted on exit)")
	command.Value(f, &p.cfg.Seed, "seed", "use the random seed `N`; the same seed gives the same faults", command.Uint)
	f.BoolVar(&p.cfg.LikeEtcd, "like-etcd", false, "fail the writes of etcd clients at a change of the leader, as etcd does")
	f.BoolVar(&p.verbose, "v", false, "write the logs of the nodes to standard error")
	command.Value(f, &p.heartbeat, "heartbeat", "start an election after `TIME` without a heartbeat (default 1s)", heartbeat)
	command.Value(f, &p.snapshotBytes, "snapshot-bytes", "take a snapshot after `SIZE` of new log entries (default 128MiB)", command.Size)
	command.Value(f, &p.trailing, "trailing", "keep `N` log entries behind a snapshot (default 131072)", command.Uint)
}

func (s streams) playground() *command.Command {
	return &command.Command{
		Name: "playground", Args: "[ARGUMENT…]", Help: "Run three nodes in this process, with a shell on them.",
		More: "The nodes are real: they speak gRPC on loopback and write to disk. The shell can kill, pause and\n" +
			"partition them. Another terminal can connect with `kv repl`. With -f FILE, -c or a pipe the\n" +
			"playground runs commands and ends with their exit code.\n\n" +
			"-run and -serve are for the tests of a program in any language. They take free ports, and give the\n" +
			"program KV_ADDR, ETCD_ENDPOINTS and KV_PLAYGROUND. With the last, `kv kill leader` and all other\n" +
			"fault commands work from another process. If the program fails, -run prints the faults, the timeline\n" +
			"and the seed.",
		Example: "kv playground -nodes 5",
		MoreExamples: []string{
			"kv playground -data ./lab -v -color never",
			"kv playground -free-ports -c 'put a 1; get a' -o json",
			"kv playground -f failover.kv -k -echo always -seed 7 -timeout 10s",
			"kv playground -heartbeat 300ms -snapshot-bytes 1MiB -trailing 100",
			"kv playground -run 'npm test' -chaos -like-etcd",
			"kv playground -serve > kv.env",
		},
		Secret: func(line *command.Parsed) bool { return line.Flags["serve"] != "" }, // the link has a token
		New: func(f *flag.FlagSet) command.Run {
			p := &playgroundFlags{streams: s}
			p.define(f)
			return func(ctx context.Context, _ *command.Env, args []string) (any, error) {
				if err := p.checkTest(args); err != nil {
					return nil, err
				}
				if len(args) > 0 && p.file == "" {
					flags, _ := typedFlags(ctx, f)
					return nil, command.Misuse("unexpected argument %q; %s", args[0], p.insteadOfArguments(flags, args))
				}
				if err := p.check(); err != nil {
					return nil, err
				}
				if p.program != "" || p.serve {
					return nil, p.test(ctx, command.Given(f, "seed"))
				}
				if p.file == "" && p.lines == "" && !repl.Terminal(p.in, p.in) {
					return nil, p.playInput(ctx)
				}
				return nil, p.open(ctx, args)
			}
		},
	}
}

// insteadOfArguments returns the command that somebody has probably meant who gave arguments to `kv playground`.
func (p *playgroundFlags) insteadOfArguments(flags, args []string) string {
	with := func(words ...string) string { return "write\n  " + kvLine([]string{"playground"}, flags, words) }
	table := shellTable()
	c, _, _ := table.Find(args) // nil after an error
	_, notNumber := count(args[0])
	_, notProgram := exec.LookPath(args[0])
	file, err := os.Stat(args[0])
	isFile := err == nil && !file.IsDir()
	switch {
	case p.lines != "":
		return "give each command as one word in quotes, after its own -c"
	case notNumber == nil && len(args) > 1:
		return "for that many nodes, use -nodes"
	case notNumber == nil:
		return "for that many nodes, " + with("-nodes", args[0])
	case addressLike.MatchString(args[0]):
		return "for the cluster at that address, " + p.insteadOfAddress(slices.Concat(args[:1], flags, args[1:]))
	case filepath.Ext(args[0]) == ".kv", isFile && notProgram != nil:
		return "to run it as a script, " + with(scriptFlag(args)...)
	case len(args) == 1 && quotedCommand(table, args[0]) != nil:
		return "to run it as a command, " + with("-c", args[0])
	case c != nil && (c.Offline == nil || notProgram != nil): // echo is a program, too
		return "to run it as a command, " + with("-c", script.Quote(args))
	default:
		return "to run a program on the playground, " + with("-run", command.ShellLine(args))
	}
}

// open runs the nodes, and the shell on them.
func (p *playgroundFlags) open(ctx context.Context, args []string) error {
	other := ""
	hasPrompt := p.file == "" && p.lines == "" && repl.Terminal(p.in, p.in)
	if hasPrompt && !p.cfg.FreePorts { // commands that are meant for another kv must not reach this playground
		other = startadvice.OtherKV(nil)
		p.cfg.FreePorts = other != ""
	}
	return p.withCluster(ctx, func(cfg repl.Config) error {
		addresses := cfg.Playground.Addresses()
		own := connectionTo(target.Cluster{Addresses: addresses}, cfg.Client)
		own.Name = "" // it is this very process
		p.connect = func(s *script.Session) { s.Connect(own) }
		nodes := fmt.Sprint(len(addresses), " nodes run")
		if len(addresses) == 1 {
			nodes = "1 node runs"
		}
		shell := cmp.Or(p.typedAs(), "kv") + " repl " + addresses[0]
		shell = strings.ReplaceAll(shell, " ", "\u00a0") // print.Wrap keeps the command on one row
		welcome := append(besideOther(other, addresses[0]), nodes+" in this process. From another terminal: "+shell)
		return p.run(ctx, cfg, args, welcome...)
	})
}

// playInput runs the commands of a pipe or a redirection. If the input is empty, it says why the playground has ended.
func (p *playgroundFlags) playInput(ctx context.Context) error {
	input := &io.LimitedReader{R: p.in, N: math.MaxInt64} // each byte that is read lowers N
	p.in = input
	err := p.open(ctx, nil)
	isEmpty := input.N == math.MaxInt64
	if err == nil && isEmpty && p.format != print.JSON && p.format != print.JSONLines {
		fmt.Fprintln(p.err, "Standard input was empty. Give commands with -c, or keep running with -serve.")
	}
	return err
}

// besideOther returns what a playground with the address own says about another kv, whose address is "" for none.
func besideOther(other, own string) []string {
	switch {
	case other == "":
		return nil
	case strings.HasSuffix(own, fmt.Sprint(":", playground.FirstKVPort)):
		return []string{"Another kv runs at " + other + ". This playground keeps the ports that are saved in its " +
			"directory, so commands without -addr reach the playground."}
	default:
		return []string{"Another kv runs at " + other + ", so this playground uses other ports."}
	}
}

// withCluster runs the nodes until use returns. use gets them, and a client.
func (p *playgroundFlags) withCluster(ctx context.Context, use func(repl.Config) error) error {
	if p.verbose {
		p.cfg.Logger = func(name string) *slog.Logger {
			return slog.New(slog.NewTextHandler(withPriorities(p.err), nil)).With("node", name)
		}
	}
	p.cfg.Tune = p.tune
	opening, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	opening, stop := signal.NotifyContext(opening, os.Interrupt)
	cluster, err := playground.Open(opening, p.cfg)
	stop()
	if err != nil {
		return err
	}
	defer cluster.Close()
	c, err := target.Cluster{Addresses: cluster.Addresses(), Timeout: p.timeout}.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	return use(repl.Config{Client: c, Playground: cluster})
}

// tune changes the configuration of a node; 0 leaves its default.
func (p *playgroundFlags) tune(c *node.Config) {
	c.HeartbeatTimeout, c.SnapshotBytes, c.TrailingEntries = p.heartbeat, p.snapshotBytes, p.trailing
	wrap := c.WrapListener
	c.WrapListener = func(l net.Listener) net.Listener { return wrap(profile.MarkOwnNode(l)) }
	if p.heartbeat != 0 {
		c.StallTimeout = max(5*p.heartbeat, 2*time.Second)
	}
}

// withScriptFlags puts the flags of a script's first line before those that were given, which
// then count more. That line also makes the script a program:
//
//	#!/usr/bin/env -S kv playground -nodes 5 -f
func withScriptFlags(args []string) []string {
	f := flag.NewFlagSet("playground", flag.ContinueOnError)
	p := new(playgroundFlags)
	p.define(f)
	if _, err := command.SetFlags(f, args[1:]); err != nil || p.file == "" {
		return args // the command reports the error
	}
	file, err := os.Open(p.file)
	if err != nil {
		return args
	}
	defer file.Close()
	first, _ := bufio.NewReader(io.LimitReader(textfile.NewReader(file), 4<<10)).ReadString('\n')
	words := strings.Fields(first)
	at := slices.Index(words, "playground")
	if !strings.HasPrefix(first, "#!") || at < 0 || len(words) < at+2 {
		return args
	}
	ofScript, given := words[at+1:len(words)-1], args[1:]
	if len(given) > len(ofScript) && slices.Equal(given[:len(ofScript)], ofScript) { // it runs as a program
		given = given[len(ofScript):]
	}
	return slices.Concat(args[:1], withoutFlagsOf(given, ofScript), given)
}

// withoutFlagsOf returns flags of `kv playground` without those that given replaces.
func withoutFlagsOf(given, flags []string) []string {
	all, replaced := new(flag.FlagSet), new(flag.FlagSet)
	new(playgroundFlags).define(all)
	_, _ = command.SetFlags(all, given) // the command reports an error
	all.Visit(func(f *flag.Flag) { replaced.Var(f.Value, f.Name, f.Usage) })
	_, others := command.SplitFlags(replaced, flags)
	return others
}
