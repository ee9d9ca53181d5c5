package chaos

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fatih/color"

	"kv/client"
	"kv/internal/words"
	"kv/proto/fault"
	"kv/repl/check"
	"kv/repl/command"
	"kv/repl/print"
)

var checkCommand = &command.Command{
	Name: "check", Help: "Check that all results so far are linearizable.",
	More: "Results are linearizable if one order of all operations explains every answer, and each operation\n" +
		"takes effect between its start and its end. `check` covers the operations of `load`, and this\n" +
		"session's reads and writes of single keys. If there is no such order, it shows a few operations that\n" +
		"prove it, and the exit code is 6. To start over, end the load and run `check -reset`.",
	Example:      "check -html result.html",
	MoreExamples: []string{"check -without-stale -reset"},
	New: func(f *flag.FlagSet) command.Run {
		withoutStale := f.Bool("without-stale", false, "ignore stale reads")
		reset := f.Bool("reset", false, "discard all results after the check")
		file := pageFlag(f)
		return func(ctx context.Context, env *command.Env, _ []string) (any, error) {
			if *reset && currentLoad(env).runs() {
				return nil, errors.New("a load is running; end it with `load stop` before you reset the results")
			}
			run := env.History.Check
			if *withoutStale {
				run = env.History.CheckWithoutStale
			}
			r := run()
			if r.Operations == 0 {
				return nil, &print.VerdictError{Kind: print.Undecided,
					Text: "There is nothing to check yet: read and write keys, or run `load 500`."}
			}
			if err := drawPage(env, *file, r); err != nil {
				return nil, err
			}
			if *reset {
				env.History.Reset()
			} else if r.Stopped {
				env.Note("Since the first violation, results are not recorded. To start over, end the load and run `check -reset`.")
			}
			return verdictOf(ctx, env, r)
		}
	},
}

func pageFlag(f *flag.FlagSet) *string {
	return f.String("html", "", "write an HTML page that shows the operations to `FILE`")
}

// drawPage writes a page that shows what was checked, unless file is empty.
func drawPage(env *command.Env, file string, r check.Report) error {
	if file == "" {
		return nil
	}
	return env.Host.WriteFile(file, true, r.WriteHTML)
}

// verdictOf returns the answer to a check: what was checked or, with an error, the operations that
// prove a violation.
func verdictOf(ctx context.Context, env *command.Env, r check.Report) (any, error) {
	all := checked{Operations: r.Operations, Keys: r.Keys, Unknown: r.Unknown, Took: print.Duration(r.Took), Verdict: "linearizable"}
	if r.Keys > check.MaxKeys {
		env.Note("check forgets its keys when it has %d, so it may have counted a key twice.", check.MaxKeys)
	}
	if r.Linearizable && r.Unchecked > 0 {
		const format = "Undecided: %d of %s could not be checked, because their keys may be among the forgotten ones."
		return nil, &print.VerdictError{Kind: print.Undecided, Text: fmt.Sprintf(format, r.Unchecked, all)}
	}
	if r.Linearizable {
		return all, nil
	}
	text := fmt.Sprintf("NOT linearizable: %s. Checked %s.", r.Reason, all)
	if r.StaleOnly {
		text += "\nWithout the stale reads, the results are linearizable."
	} else if lies := liesOf(ctx, env); len(lies) > 0 {
		text += "\nThe likely cause is " + words.List(lies) + ". Raft does not tolerate a node that lies."
	}
	return proofOf(r), &print.VerdictError{Kind: print.Violated, Text: text}
}

// eventsWait bounds the search for lies among the events of a member.
const eventsWait = time.Second

// liesOf returns the lies of a playground as commands in backquotes, also those that were healed. A shell in another
// process finds them among the events.
func liesOf(ctx context.Context, env *command.Env) (lies []string) {
	add := func(f fault.Fault) {
		if text := "`" + f.String() + "`"; f.Kind == fault.Lie && !slices.Contains(lies, text) {
			lies = append(lies, text)
		}
	}
	if env.Playground != nil {
		for _, f := range env.Playground.Lies() {
			add(f)
		}
		return lies
	}
	ctx, cancel := context.WithTimeout(ctx, eventsWait)
	defer cancel()
	pages, err := env.Client.Events(ctx, "", client.EventsRequest{})
	if err != nil {
		return nil
	}
	for page := range pages { // a page with an error is empty, and the last
		for _, e := range page.Events {
			if e.Fault != nil {
				add(*e.Fault)
			}
		}
	}
	return lies
}

// checked is what was checked.
type checked struct {
	Operations int            `json:"operations" csv:"2"`
	Keys       int            `json:"keys" csv:"3"`
	Unknown    int            `json:"unknown" csv:"4"` // outcomes
	Took       print.Duration `json:"took_ms" csv:"9"`
	Verdict    string         `json:"verdict" csv:"1"`

	// These are always false or null, because the answer to a violation is its proof.
	StaleOnly bool    `json:"stale_only" csv:"5"`
	Key       *string `json:"key" csv:"6"`
	Before    proof   `json:"before" csv:"7"`
	Offending proof   `json:"offending" csv:"8"`
}

// String implements fmt.Stringer.
func (c checked) String() string {
	text := fmt.Sprintf("%s on %s", words.Count(c.Operations, "operation"), words.Count(c.Keys, "key"))
	if c.Unknown > 0 {
		text += fmt.Sprintf(" (%d with an unknown outcome)", c.Unknown)
	}
	return text
}

// Text implements print.Texter.
func (c checked) Text() string { return color.GreenString("linearizable") + "  " + c.String() }

// Plain implements print.Plainer.
func (c checked) Plain() string { return "linearizable" }

// proof is operations that no order explains.
type proof []operation

// Draw implements print.Drawer, since chaos shows a proof as one answer among others.
func (p proof) Draw(width int) string {
	var table strings.Builder
	printer := print.Printer{Out: &table, Format: print.Table, Size: func() (int, int) { return width, 0 }}
	_ = printer.Value([]operation(p), 0) // a Builder takes everything
	return strings.TrimSuffix(table.String(), "\n")
}

// operation is an operation as its client saw it. Times count from the start of the first one.
type operation struct {
	Number int            `json:"number" head:"#"`
	Client string         `json:"client" csv:"1"`
	Began  offset         `json:"began_ms" csv:"2"`
	Ended  print.Duration `json:"ended_ms" csv:"3" print:"null"` // 0 without an answer
	Asked  string         `json:"operation" csv:"4" head:"request"`
	Answer string         `json:"answer" csv:"5"`
	Member string         `json:"member" csv:"6" print:"null" head:"from"`
}

// offset is a Duration that is shown even if it is 0.
type offset struct{ print.Duration }

func proofOf(r check.Report) proof {
	var all proof
	for i, o := range r.Violation {
		since := func(at time.Duration) print.Duration { return print.Duration(at - r.Violation[0].Call) }
		op := operation{Number: i + 1, Client: "you", Began: offset{since(o.Call)}, Asked: o.Request(), Answer: o.Answer(), Member: o.Member}
		if o.Client > 0 {
			op.Client = "client " + strconv.Itoa(o.Client)
		}
		if o.Return < check.Never {
			op.Ended = since(o.Return)
		}
		all = append(all, op)
	}
	return all
}
