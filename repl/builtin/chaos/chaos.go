// Package chaos has the commands that test a cluster: load keeps clients busy, check decides
// whether all answers so far are linearizable, and chaos does both while it breaks a playground.
package chaos

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/fatih/color"

	"kv/client"
	"kv/internal/words"
	"kv/repl/check"
	"kv/repl/command"
	"kv/repl/load"
	"kv/repl/print"
	"kv/repl/waiting"
)

// Commands are the commands of this package.
var Commands = []*command.Command{loadCommand, checkCommand, chaosCommand}

var chaosCommand = &command.Command{
	Name: "chaos", Playground: true, Help: "Inject random faults under load, then check.",
	More: "At the end, and after Ctrl-C, all faults are healed. Then every node must catch up under load, all\n" +
		"nodes must have the same data, and all results must be linearizable. The exit code is 0 if so, 6 if\n" +
		"not, and 7 if there is no result, as when a node is still behind after 30 s. The same seed injects the\n" +
		"same faults in the same order; -delay, -throttle and -large-values add to them. The keys, which begin\n" +
		"with chaos/, stay until you delete them. Members that do not run are started first.\n\n" + kindHelp(),
	Example: "chaos -seed 42 -for 30s -faults kill,partition",
	MoreExamples: []string{
		"chaos -clients 16 -keys 3 -rate 500 -mix put=50,cas=50 -html result.html",
		"chaos -delay 2ms -throttle 2Mbit/s -large-values 16KiB",
	},
	Words: func(_ context.Context, _ *command.Env, name string) []string {
		if name == "LIST" {
			return namesOf(kinds)
		}
		return nil
	},
	New: func(f *flag.FlagSet) command.Run {
		r := &run{load: defineLoad(f, 5), kinds: kinds, seed: rand.Uint64N(1_000_000), length: time.Minute}
		r.load.rate = 200
		command.Value(f, &r.seed, "seed", "repeat the faults of the run with seed `N`", command.Uint)
		command.Value(f, &r.kinds, "faults", "inject only the faults in `LIST`, such as kill,cut", parseKinds)
		command.Value(f, &r.load.rate, "rate", "run `RATE` operations per second (default 200)", command.UpTo(maxRate))
		command.Value(f, &r.length, "for", "inject faults for `TIME` (default 1m)", command.Duration)
		r.network.define(f)
		page := pageFlag(f)
		return func(ctx context.Context, env *command.Env, _ []string) (any, error) {
			if r.length < time.Second || r.length > 24*time.Hour {
				return nil, command.Misuse("-for must be between 1s and 24h")
			}
			return r.answers(ctx, env, *page), nil
		}
	},
}

// String is the command that repeats the run.
func (r *run) String() string {
	text := fmt.Sprintf("chaos -seed %d -for %s -rate %d -clients %d -keys %d -mix %s", r.seed, r.length, r.load.rate, r.load.clients, r.load.keys, r.load.mix)
	if len(r.kinds) < len(kinds) {
		text += " -faults " + strings.Join(namesOf(r.kinds), ",")
	}
	return text + r.network.String()
}

// answers yields the events of the run while it takes place, and then its summary. An error is its
// verdict.
func (r *run) answers(ctx context.Context, env *command.Env, page string) iter.Seq2[any, error] {
	return func(yield func(any, error) bool) {
		ctx, cancel := context.WithCancel(waiting.Off(ctx)) // the run tells what happens
		defer cancel()
		reading := true
		r.emit = func(answer any) {
			if reading = reading && yield(answer, nil); !reading {
				cancel() // the faults must be healed nevertheless
			}
		}
		if err := r.run(ctx, env, page); err != nil && reading {
			yield(nil, err)
		}
	}
}

// run injects the faults, heals them and checks the results.
func (r *run) run(ctx context.Context, env *command.Env, page string) (err error) {
	r.cluster, r.client = env.Playground, env.Client
	if err := r.gather(ctx, env.Note); err != nil {
		return err
	}
	history := check.NewHistory(0)
	cfg := load.Config{Prefix: fmt.Sprintf("chaos/%06x/", rand.Uint32N(1<<24)), Seed: r.seed, History: history, LargeValueBytes: r.network.largeValues}
	r.clients, err = startClients(ctx, r.client, r.load, cfg, client.WithDialOptions(load.LoseAnswers(r.lose)...))
	if err != nil {
		return err
	}
	defer r.clients.stop()
	r.emit(started{r.String()})
	r.cluster.Reseed(r.seed)
	if delay := r.network.baseDelay(); delay.Delay > 0 {
		if err := r.cluster.Break(delay); err != nil {
			return err
		}
		defer r.cluster.End(delay)
	}
	r.began, r.steps = time.Now(), r.plan(r.names())
	failed := r.carryOut(ctx)
	results, unwell := r.finish(ctx)
	if ctx.Err() != nil {
		return r.verdict(errors.New("the run was stopped early"))
	}
	report := history.Check()
	answer, wrong := verdictOf(ctx, env, report)
	if err := errors.Join(wrong, unwell, failed, drawPage(env, page, report)); err != nil {
		if wrong != nil {
			r.emit(answer)
		}
		return r.verdict(err)
	}
	r.emit(r.passed(answer, results))
	return nil
}

// verdict returns the verdict of a run that did not pass.
func (r *run) verdict(err error) error {
	v := &print.VerdictError{Kind: print.Undecided, Text: "NO RESULT"}
	if errors.As(err, new(*print.VerdictError)) {
		v.Kind, v.Text = print.Violated, "FAIL"
	}
	v.Text += fmt.Sprintf("  %v\nRepeat the run with: %s", err, r)
	return v
}

// started is the first answer of a run.
type started struct {
	Command string `json:"command"` // that repeats the run
}

// Draw implements print.Drawer.
func (s started) Draw(width int) string {
	return color.New(color.Bold).Sprint(print.Prose(s.Command).Draw(width))
}

// passed is the summary of a run that found nothing wrong.
type passed struct {
	Command  string  `json:"again" csv:"2"` // the command that repeats the run
	Faults   int     `json:"faults" csv:"3"`
	Check    any     `json:"history" csv:"5"`
	Load     results `json:"load" csv:"4"`
	Verdict  string  `json:"verdict" csv:"1"` // pass
	Agreed   bool    `json:"agreed" csv:"6"`
	Diverged bool    `json:"diverged" csv:"7"`
	Members  int     `json:"members" csv:"8"`
	Hash     string  `json:"hash" csv:"9"` // of the data, on which the members agree
	Applied  uint64  `json:"applied_index" csv:"10"`
}

func (r *run) passed(check any, load results) passed {
	names := r.names()
	hash, applied := r.cluster.Hash(names[0])
	return passed{
		Command: r.String(), Faults: r.faults, Check: check, Load: load, Verdict: "pass",
		Agreed: true, Members: len(names), Hash: hash, Applied: applied,
	}
}

// Draw implements print.Drawer.
func (p passed) Draw(width int) string {
	text := fmt.Sprintf("%s  %s, %s are linearizable, all nodes have the same data\n",
		color.GreenString("PASS"), words.Count(p.Faults, "fault"), p.Check)
	return print.Prose(text + p.Load.Draw(0) + "\nRepeat the run with: " + p.Command).Draw(width)
}
