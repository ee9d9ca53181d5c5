// Package repl is the shell of kv. It puts the commands together, and talks to a person: a line
// editor, a prompt that shows how the cluster is, and completion. Package script runs what is
// typed.
package repl

import (
	"io"
	"os"
	"slices"

	"kv/client"
	"kv/node/playground"
	"kv/repl/builtin/chaos"
	"kv/repl/builtin/cluster"
	"kv/repl/builtin/faults"
	"kv/repl/builtin/keys"
	"kv/repl/builtin/trace"
	"kv/repl/builtin/users"
	"kv/repl/check"
	"kv/repl/command"
	"kv/repl/lessons"
	"kv/repl/page"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/session"
)

// Commands are the commands of the shell, except those of package script.
var Commands = command.Table{
	{Title: "Keys", Commands: keys.Commands, Hints: keyHints},
	{Title: "Cluster", Commands: cluster.Commands, Hints: clusterHints},
	{Title: "Users", Commands: users.Commands, Hints: userHints},
	{Title: "Understanding", Commands: slices.Concat(trace.Commands, page.Commands)},
	{Title: "Playground", Commands: faults.Commands},
	{Title: "Checking", Commands: chaos.Commands},
	{Title: "Lessons", Commands: lessons.Commands, Hints: shellHints},
}

// Config is what a session needs.
type Config struct {
	// Client is the cluster. It may be set later, in Session.Env.
	Client *client.Client
	// Playground runs the cluster's nodes; nil for a cluster elsewhere. Without it, fault commands go to the playground
	// of $KV_PLAYGROUND.
	Playground *playground.Cluster
	// In is standard input. Out gets answers, Err errors and remarks.
	In       io.Reader
	Out, Err io.Writer
	// Programs are more commands, which stand first in the list of `help`.
	Programs command.Group
	// Format is how answers are printed. Empty means tables on a terminal, and else plain text.
	Format print.Format
	// Color is "always", "never", or "auto" or empty for a terminal without NO_COLOR.
	Color string
}

// New returns a session that runs the shell's commands. Close it after use; the client and the
// playground stay open.
func New(cfg Config) *script.Session {
	table := Commands
	if len(cfg.Programs.Commands) > 0 {
		table = slices.Insert(slices.Clone(table), 0, cfg.Programs)
	}
	env := &command.Env{Client: cfg.Client, Playground: cfg.Playground, History: check.NewHistory(0), Host: &command.Host{}, In: cfg.In}
	if link := os.Getenv("KV_PLAYGROUND"); link != "" {
		env.Remote = page.Remote(link)
	}
	s := script.New(env, table, printer(cfg, cfg.Out), printer(cfg, cfg.Err))
	s.Observers = []session.Observer{session.ObserverFunc(limitOutage)}
	return s
}

// printer returns the printer for a stream.
func printer(cfg Config, w io.Writer) *print.Printer {
	p := &print.Printer{Out: w, Format: cfg.Format, Terminal: isTerminal(w), Color: Color(cfg.Color, w)}
	if p.Format == "" {
		if p.Format = print.Plain; p.Terminal {
			p.Format = print.Table
		}
	}
	if p.Terminal {
		p.Mute = func() func() { return disableEcho(cfg.In) }
		p.Size = func() (int, int) { return terminalSize(w) }
	}
	return p
}

// Color reports whether to print colors to a stream. choice is that of Config; "always" also removes
// NO_COLOR from the environment of this process and of the programs that it starts.
func Color(choice string, w io.Writer) bool {
	switch choice {
	case "always":
		_ = os.Unsetenv("NO_COLOR") // package color would obey it
		return true
	case "never":
		return false
	}
	return isTerminal(w) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}
