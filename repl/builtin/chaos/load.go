package chaos

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"kv/client"
	"kv/internal/words"
	"kv/repl/check"
	"kv/repl/command"
	"kv/repl/load"
	"kv/repl/print"
	"kv/repl/state"
	"kv/repl/waiting"
)

var loadCommand = &command.Command{
	Name: "load", Args: "[RATE|stop]", Help: "Run a load in the background.",
	More: "Runs RATE operations per second on a few keys that begin with load/, until `load stop`. `load` alone\n" +
		"shows the results so far. A third of the reads, or all with -stale, go to a random member. All\n" +
		"answers are recorded for `check`. The keys stay until you delete them: `delete load/ -prefix`.",
	Example:      "load 500 -clients 8",
	MoreExamples: []string{"load 100 -keys 20 -mix put=50,get=50 -stale"},
	Changes:      func(args []string) bool { return len(args) > 0 },
	New: func(f *flag.FlagSet) command.Run {
		flags := defineLoad(f, 8)
		f.BoolVar(&flags.stale, "stale", false, "allow stale reads")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			rate := command.First(args)
			if (rate == "" || rate == "stop") && command.Given(f, "clients", "keys", "mix", "stale") {
				return nil, command.Misuse("the flags are for a new load, which needs a RATE, as in `load 500`")
			}
			switch rate {
			case "":
				return currentLoad(env).show()
			case "stop":
				return currentLoad(env).stop()
			default:
				var err error
				if flags.rate, err = command.UpTo(maxRate)(rate); err != nil {
					return nil, command.Misuse("invalid RATE %q: %v", rate, err)
				}
				return env.State.Load.Get[background]().start(ctx, env, flags)
			}
		}
	},
}

const (
	// operationTimeout bounds an operation of a load. It is longer than an election.
	operationTimeout = 3 * time.Second

	// Larger loads would only keep this machine busy.
	maxClients = 256
	maxKeys    = 100_000
	maxRate    = 100_000
)

// loadFlags are the flags that load and chaos share.
type loadFlags struct {
	clients, keys, rate int
	mix                 load.Mix
	stale               bool
}

func defineLoad(f *flag.FlagSet, clients int) *loadFlags {
	l := &loadFlags{clients: clients, keys: 5, mix: load.Mix{load.Put: 60, load.Get: 30, load.CAS: 10}}
	command.Value(f, &l.clients, "clients", fmt.Sprintf("run `N` clients (default %d)", clients),
		command.UpTo(maxClients))
	command.Value(f, &l.keys, "keys", "use `N` keys (default 5)", command.UpTo(maxKeys))
	command.Value(f, &l.mix, "mix", "`MIX` of operations, such as put=60,get=30,cas=10,txn=5", load.ParseMix)
	return l
}

// clients are a load with its connections.
type clients struct {
	*load.Load
	connections []*client.Client
}

// startClients starts a load on the cluster of c, with a connection for each client.
func startClients(ctx context.Context, c *client.Client, flags *loadFlags, cfg load.Config, options ...client.Option) (*clients, error) {
	cfg.Clients, cfg.Keys, cfg.Rate, cfg.Mix, cfg.Stale = flags.clients, flags.keys, float64(flags.rate), flags.mix, flags.stale
	all := &clients{}
	options = append(options, client.WithTimeout(operationTimeout))
	for range flags.clients {
		all.connections = append(all.connections, c.Clone(options...))
	}
	cfg.KV = all.connections
	var err error
	if all.Load, err = load.Start(waiting.Off(ctx), cfg); err != nil {
		all.close()
		return nil, err
	}
	return all, nil
}

// stop ends the load, and may be called twice.
func (c *clients) stop() results {
	report := c.Stop()
	c.close()
	return resultsOf(report, nil)
}

func (c *clients) close() {
	for _, conn := range c.connections {
		_ = conn.Close() // it never fails
	}
}

// background is the load that runs beside the session's commands.
type background struct {
	mu       sync.Mutex
	clients  *clients // guarded by mu; nil if none runs
	starting bool     // guarded by mu
	// running tells the page whether clients is set; nil before the first load. Guarded by mu.
	running *atomic.Bool
	// keeper takes over the load and its history at the end of the session. It is nil before the first load, and if the
	// load ends with the session. Both are guarded by mu.
	keeper  *state.LoadKeeper
	history *check.History
}

// currentLoad returns the session's own load if that is running, and otherwise the load of an earlier session, if one
// was kept.
func currentLoad(env *command.Env) *background {
	own := env.State.Load.Get[background]()
	kept, isKept := env.State.LoadKeeper.Load().(*background)
	if isKept && !own.runs() {
		return kept
	}
	return own
}

func (b *background) runs() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.clients != nil
}

var errNoLoad = errors.New("no load is running; start one with `load 500`")

func (b *background) start(ctx context.Context, env *command.Env, flags *loadFlags) (any, error) {
	b.mu.Lock()
	taken := b.clients != nil || b.starting
	b.starting = b.starting || !taken
	b.mu.Unlock()
	if taken {
		return nil, errors.New("a load is running already; end it with `load stop`")
	}
	keeper := env.State.LoadKeeper
	keeper.Discard()
	// The random part keeps loads of other sessions off these keys.
	cfg := load.Config{Prefix: fmt.Sprintf("load/%06x/", rand.Uint32N(1<<24)), Seed: rand.Uint64(), History: env.History}
	clients, err := startClients(ctx, env.Client, flags, cfg) // without b.mu, as in stop
	b.mu.Lock()
	defer b.mu.Unlock()
	b.clients, b.starting = clients, false
	b.keeper, b.history = keeper, env.History
	b.running = &env.State.LoadRuns
	b.running.Store(err == nil)
	return loadStarted{Rate: flags.rate, Clients: flags.clients, Prefix: cfg.Prefix, keys: flags.keys}, err
}

// loadStarted is the answer to `load RATE`.
type loadStarted struct {
	Rate    int            `json:"rate_per_second" csv:"1"`
	Clients int            `json:"clients" csv:"2"`
	Prefix  string         `json:"prefix" csv:"3"`
	Took    print.Duration `json:"took_ms" csv:"4" print:"took"`

	keys int
}

// Draw implements print.Drawer.
func (s loadStarted) Draw(width int) string {
	text := fmt.Sprintf("Started %s on %s, %d operations a second. `load` shows the results, `load stop` ends it.",
		words.Count(s.Clients, "client"), words.Count(s.keys, "key"), s.Rate)
	return print.Wrap(text, width, 0)
}

func (b *background) show() (any, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.clients == nil {
		return nil, errNoLoad
	}
	return resultsOf(b.clients.Report(), b.clients.Progress().Recent), nil
}

// stop waits for the last answers without b.mu. A lesson asks for the load meanwhile, and in virtual time a wait for a
// mutex would stop the clock.
func (b *background) stop() (any, error) {
	b.mu.Lock()
	clients := b.clients
	if clients != nil {
		b.clients = nil
		b.running.Store(false)
	}
	b.mu.Unlock()
	if clients == nil {
		return nil, errNoLoad
	}
	return clients.stop(), nil
}

// Close ends the load with the session, or hands it to the keeper, which calls Close again to end it.
func (b *background) Close() {
	b.mu.Lock()
	keeper, history := b.keeper, b.history
	b.keeper = nil
	b.mu.Unlock()
	if keeper != nil {
		keeper.Keep(b, history)
		return
	}
	_, _ = b.stop() // an error says that none runs
}

// Status shows the load in the prompt.
func (b *background) Status() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.clients == nil {
		return ""
	}
	p := b.clients.Progress()
	if p.Elapsed == 0 { // in its first second it has no rate
		return "load"
	}
	text := fmt.Sprintf("load %.0f/s", p.Rate)
	if p.WriteGap > time.Second {
		text += fmt.Sprintf(", no write for %s", print.Duration(p.WriteGap))
	}
	if p.Violated {
		text += ", not linearizable"
	}
	return text
}

// results are those of a load so far.
type results struct {
	load.Report
	Errors []load.ErrorCount `json:"errors" csv:"6"` // those of the Report, with the rank of their column
	// Recent are the operations in each of the last seconds; nil after the end.
	Recent []float64 `json:"recent,omitempty"`

	// The main figures of the Report.
	Time          print.Duration `json:"time_ms" csv:"1"`
	Done          uint64         `json:"done" csv:"2"`
	Rate          float64        `json:"rate_per_second" csv:"3"`
	P50           *float64       `json:"p50_ms" csv:"4"` // nil if nothing was done, as P99
	P99           *float64       `json:"p99_ms" csv:"5"`
	Unknown       uint64         `json:"unknown" csv:"7"`
	LongestOutage *float64       `json:"longest_outage_ms" csv:"8"`
}

func resultsOf(report load.Report, recent []float64) results {
	r := results{
		Report: report, Errors: report.Errors, Recent: recent, Time: millis(report.Seconds * 1000),
		Done: report.All.OK, Rate: report.All.Throughput, Unknown: report.All.Unknown, LongestOutage: report.LongestWriteGap,
	}
	if l := report.All.Latency; l != nil {
		r.P50, r.P99 = &l.P50, &l.P99
	}
	return r
}

// Draw implements print.Drawer.
func (r results) Draw(width int) string {
	text := fmt.Sprintf("%.0f/s for %s", r.All.Throughput, millis(r.Seconds*1000))
	if l := r.All.Latency; l != nil {
		text += fmt.Sprintf(", p50 %s, p99 %s", millis(l.P50), millis(l.P99))
	}
	if gap := r.LongestWriteGap; gap != nil {
		text += fmt.Sprintf(", at most %s without a successful write", millis(*gap))
	}
	if len(r.Recent) > 0 {
		text += fmt.Sprintf("\n%s  %.0f/s now", load.Progress{Recent: r.Recent}.Sparkline(), r.Recent[len(r.Recent)-1])
	}
	separator := "\nErrors: "
	for _, e := range r.Errors {
		text += fmt.Sprintf("%s%d %s %s (%s)", separator, e.Count, e.Kind, strings.ReplaceAll(strings.ToLower(e.Reason), "_", "-"), e.Outcome)
		separator = ", "
	}
	return print.Prose(text).Draw(width)
}

func millis(ms float64) print.Duration { return print.Duration(ms * float64(time.Millisecond)) }
