package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"kv/cmd/kv/internal/target"
	"kv/internal/safefile"
	"kv/repl"
	"kv/repl/builtin/chaos"
	"kv/repl/command"
	"kv/repl/job"
	"kv/repl/page"
	"kv/repl/print"
	"kv/repl/script"
)

// The exit codes of sh for a program that cannot be executed or found.
const exitNotExecutable, exitNotFound = 126, 127

// testFlags are the flags of a playground that serves another program instead of a shell.
type testFlags struct {
	program      string // of -run
	serve, chaos bool
}

func (t *testFlags) define(f *flag.FlagSet) {
	const help = "run `PROGRAM` on the cluster with sh or cmd.exe, and end with its exit code"
	command.Value(f, &t.program, "run", help, func(line string) (string, error) {
		if strings.TrimSpace(line) == "" {
			return "", errors.New("the command is empty")
		}
		return line, nil
	})
	f.BoolVar(&t.serve, "serve", false, "print the variables that name the cluster, and run until a signal")
	f.BoolVar(&t.chaos, "chaos", false, "inject random faults during -run or -serve")
}

// checkTest returns an error if the flags for a test contradict others.
func (p *playgroundFlags) checkTest(args []string) error {
	given := slices.DeleteFunc([]bool{p.program != "", p.serve, p.file != "" || p.lines != ""}, func(b bool) bool { return !b })
	switch {
	case len(given) > 1:
		return command.Misuse("give only one of -run, -serve, -c and -f")
	case p.program != "" && len(args) > 0:
		return command.Misuse("-run takes one argument") // the shell adds the line with quotes
	case p.chaos && p.program == "" && !p.serve:
		return command.Misuse("-chaos needs -run or -serve; at the prompt, type `chaos`")
	}
	return nil
}

// variables tell a program where the playground is.
type variables struct {
	Addresses  string `json:"KV_ADDR"`
	Endpoints  string `json:"ETCD_ENDPOINTS"`
	Playground string `json:"KV_PLAYGROUND"`
	// These are nil unless -serve replaces a variable of its caller; see overrideCaller.
	Context          *string `json:"KV_CONTEXT,omitempty"`
	EtcdctlEndpoints *string `json:"ETCDCTL_ENDPOINTS,omitempty"`
	EtcdctlDiscovery *string `json:"ETCDCTL_DISCOVERY_SRV,omitempty"`
}

// overrideCaller adds the variables with which the caller has pointed kv or etcdctl to another cluster. It adds them
// only then, because etcdctl refuses --endpoints beside ETCDCTL_ENDPOINTS.
func (v *variables) overrideCaller() {
	if os.Getenv("KV_CONTEXT") != "" {
		v.Context = new(string)
	}
	discovers := os.Getenv("ETCDCTL_DISCOVERY_SRV") != ""
	if discovers {
		v.EtcdctlDiscovery = new(string)
	}
	if discovers || os.Getenv("ETCDCTL_ENDPOINTS") != "" {
		v.EtcdctlEndpoints = &v.Endpoints
	}
}

func (v variables) environment() []string {
	all := []string{"KV_ADDR=" + v.Addresses, "ETCD_ENDPOINTS=" + v.Endpoints, "KV_PLAYGROUND=" + v.Playground}
	if v.Context != nil {
		all = append(all, "KV_CONTEXT="+*v.Context)
	}
	if v.EtcdctlEndpoints != nil {
		all = append(all, "ETCDCTL_ENDPOINTS="+*v.EtcdctlEndpoints)
	}
	if v.EtcdctlDiscovery != nil {
		all = append(all, "ETCDCTL_DISCOVERY_SRV="+*v.EtcdctlDiscovery)
	}
	return all
}

// Text implements print.Texter.
func (v variables) Text() string { return strings.Join(v.environment(), "\n") }

// Plain implements print.Plainer.
func (v variables) Plain() string { return v.Text() }

// test runs the nodes for -run and -serve.
func (p *playgroundFlags) test(ctx context.Context, seeded bool) error {
	if p.cfg.FreePorts = true; !seeded {
		p.cfg.Seed = rand.Uint64N(1_000_000)
	}
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, endingSignals()...)
	defer signal.Stop(signals)
	defer noteInterrupts()()
	work, err := safefile.TempDir("kv-playground-")
	if err != nil {
		return fmt.Errorf("create the directory of the playground: %w", err)
	}
	defer work.Remove()
	stopRemover, err := startRemover(work.Path)
	if err != nil {
		return err
	}
	defer stopRemover()
	if p.cfg.Dir == "" {
		p.cfg.Dir, p.cfg.Disposable = filepath.Join(work.Path, "data"), true
	}
	return p.withCluster(ctx, func(cfg repl.Config) error {
		cfg.Out, cfg.Err, cfg.Format = p.out, p.err, p.format
		session := repl.New(cfg)
		defer session.Close()
		link, err := page.Open(session.Env)
		if err != nil {
			return err
		}
		addresses := cfg.Playground.Addresses()
		v := variables{
			Addresses: strings.Join(addresses, ","), Endpoints: "http://" + strings.Join(addresses, ",http://"),
			Playground: link,
		}
		stopChaos := p.startChaos(ctx, session)
		defer stopChaos()
		if p.serve {
			return serve(ctx, session, v, signals)
		}
		code, err := p.runProgram(ctx, work.Path, v, signals)
		stopChaos()
		if err != nil || code == 0 {
			return err
		}
		if code != exitNotExecutable && code != exitNotFound || len(cfg.Playground.Actions()) > 0 {
			p.report(context.WithoutCancel(ctx), session, code)
		}
		return &print.ScriptError{ExitCode: code}
	})
}

// runProgram runs the line of -run, and returns its exit code. In that line, `kv` is this very program, which it finds
// below the temporary directory dir, and has no credentials for another cluster.
func (p *playgroundFlags) runProgram(
	ctx context.Context, dir string, v variables, signals <-chan os.Signal,
) (int, error) {
	bin, err := filepath.Abs(filepath.Join(dir, "bin"))
	if err != nil {
		return 0, err
	}
	if err := os.Mkdir(bin, 0o700); err != nil {
		return 0, err
	}
	if err := installPrograms(bin); err != nil {
		return 0, fmt.Errorf("install kv for the program: %w", err)
	}
	path := "PATH=" + bin + string(os.PathListSeparator) + cmp.Or(os.Getenv("PATH"), defaultPath)
	cmd := shellCommand(p.program)
	cmd.Env = slices.Concat(target.PlaygroundEnvironment(v.Endpoints), v.environment(), []string{path})
	cmd.Stdin, cmd.Stdout, cmd.Stderr = p.in, p.out, p.err
	defer ignoreTerminal() // the report and the cleaning up follow, whatever has ended the program
	// A signal that ends ctx is passed on, and the program decides how long it takes to end.
	return job.Run(context.WithoutCancel(ctx), cmd, signals)
}

// serve prints the variables, and waits for a signal.
func serve(ctx context.Context, session *script.Session, v variables, signals <-chan os.Signal) error {
	v.overrideCaller()
	if err := session.Out.Value(v, 0); err != nil {
		return err
	}
	select {
	case <-signals:
	case <-ctx.Done():
	}
	return nil
}

// startChaos injects faults, if -chaos asks for them, until stop is called.
func (p *playgroundFlags) startChaos(ctx context.Context, session *script.Session) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	if p.chaos {
		fmt.Fprintf(p.err, "Injecting random faults with -seed %d.\n", p.cfg.Seed) // now, in case this process is killed
		running.Go(func() {
			if err := chaos.Inject(ctx, session.Env, p.cfg.Seed); err != nil {
				session.Err.Error(err, "")
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// report says what happened to the cluster while a program failed.
func (p *playgroundFlags) report(ctx context.Context, session *script.Session, code int) {
	fmt.Fprintf(p.err, "\nThe program failed with exit code %d.\n", code)
	hadFaults := len(session.Env.Playground.Actions()) > 0
	if err := repl.Report(ctx, p.err, session.Env.Playground); err != nil {
		session.Err.Error(err, "")
	}
	switch {
	case hadFaults && p.chaos:
		fmt.Fprintf(p.err, "Repeat the random faults with -chaos -seed %d.\n", p.cfg.Seed)
	case hadFaults:
		fmt.Fprintf(p.err, "If a fault was random, as `drop` is, repeat it with -seed %d.\n", p.cfg.Seed)
	}
}
