package main

import (
	"cmp"
	"context"
	"flag"
	"strings"
	"time"

	"kv/client"
	"kv/cmd/kv/internal/target"
	"kv/repl"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/session"
)

// options are the flags that all commands of the shell take, alone and in `kv repl`.
type options struct {
	timeout time.Duration // 0 for the client's own
	color   string
}

func (o *options) defineTimeout(f *flag.FlagSet) {
	command.Value(f, &o.timeout, "timeout", "wait up to `TIME` for the cluster in each command (default 5s)", command.Duration)
}

func (o *options) define(f *flag.FlagSet) {
	o.defineTimeout(f)
	command.OneOf(f, &o.color, "color", "auto|always|never", "use colors: %s")
}

// connection is the cluster that a single command talks to.
type connection struct {
	options
	ctx     context.Context // of the command, because script.Session.Global passes none; may be nil
	session *script.Session
	target  target.Target // of the command that runs
	outer   target.Target // of the command around it
	client  *client.Client
	dialed  target.Target // that client was made for
	notice  string        // which cluster that is, until a person has seen it

	cluster target.Cluster // of client
	inFile  bool           // the next command is a line of the file of `kv source`
	isUsed  bool           // a command has needed the cluster
	isNamed bool           // a person has been told which cluster it is
	last    lastResult
	single  singleAddress
}

// lastResult is how the last command of a session has ended. One that the person did not confirm does not count.
type lastResult struct {
	format print.Format // of its -o, "" if it had none
	err    error
	// isComparison: its exit code 1 would say that it has found a difference.
	isComparison bool
}

// Observe implements session.Observer.
func (l *lastResult) Observe(ctx context.Context, c *session.Command) context.Context {
	c.OnEnd(func(r session.Result) {
		if c.Asked || r.Declined {
			return
		}
		l.err = r.Err
		if c.Parsed != nil {
			l.format, l.isComparison = print.Format(c.Parsed.Flags["o"]), c.Parsed.IsComparison()
		}
	})
	return ctx
}

// attach gives a session's commands the flags of the connection, except those for which hasOwnFlags is true.
func (c *connection) attach(s *script.Session, hasOwnFlags func(name string) bool) {
	c.session = s
	s.Observers = append(s.Observers, &c.last, session.ObserverFunc(c.restoreTarget))
	s.Global = func(f *flag.FlagSet) func(*command.Env) error {
		if hasOwnFlags(f.Name()) { // a program in the file of `kv source`
			return nil
		}
		return c.flags(f)
	}
}

// updateCredentials is called when the command has succeeded. It ends the session, and lets the client save a renewed
// certificate and the addresses of new members before the process exits.
func (c *connection) updateCredentials(ctx context.Context) {
	if !c.isUsed || c.client == nil || c.cluster.Credentials == "" {
		return
	}
	c.session.Close() // what the commands have left running may still need the client
	c.cluster.RenewAgain(ctx, c.client, cmp.Or(c.last.format, c.session.Err.Format))
	c.client.Close()
}

// flags defines the flags that all single commands share; see script.Session.Global.
func (c *connection) flags(f *flag.FlagSet) func(*command.Env) error {
	var own target.Target
	own.Define(f)
	c.define(f)
	return func(env *command.Env) (err error) {
		c.outer = c.target
		if c.inFile {
			c.target = own.InScript(c.outer)
		} else if c.target, err = own.Inside(c.outer); err != nil {
			return err
		}
		c.inFile = c.inFile || c.commandOf(f).RunsScript
		if c.color != "" {
			c.session.Out.Color, c.session.Err.Color = repl.Color(c.color, c.session.Out.Out), repl.Color(c.color, c.session.Err.Out)
		}
		if f.Name() == "completion" { // it connects only if it needs to, and no shell reads the format of a context
			return nil
		}
		if c.client == nil || c.target != c.dialed {
			err := c.dial(env, !c.worksAlone(f) && !c.commandOf(f).Playground)
			if err != nil && !c.worksAlone(f) {
				return err
			}
		}
		env.Client = c.client
		c.isUsed = c.isUsed || !c.worksAlone(f)
		if !command.Given(f, "o") && c.session.Err.Format != print.JSON && c.session.Err.Format != print.JSONLines {
			c.single.client = c.client
		}
		c.announce(f)
		return nil
	}
}

// restoreTarget lets the flags of a line in a file end with that line.
func (c *connection) restoreTarget(ctx context.Context, line *session.Command) context.Context {
	if line.Runs() && !line.Asked {
		outer := c.outer
		c.outer = c.target // for a program of kv in the file, which has none of these flags
		line.AfterEnd(func(session.Result) { c.target, c.outer = outer, outer })
	}
	return ctx
}

// commandOf returns the command that has these flags.
func (c *connection) commandOf(f *flag.FlagSet) *command.Command {
	return commandOf(c.session, strings.Split(f.Name(), " "))
}

// worksAlone reports whether a command with these flags needs no cluster.
func (c *connection) worksAlone(f *flag.FlagSet) bool {
	offline := c.commandOf(f).Offline
	return offline != nil && offline(f)
}

// announce tells a person at a terminal which cluster a command with these flags uses, if they may expect another one.
func (c *connection) announce(f *flag.FlagSet) {
	out, remarks := c.session.Out, c.session.Err
	forPerson := out.Terminal && remarks.Terminal && remarks.Format == print.Table && !command.Given(f, "o")
	if c.notice == "" || !forPerson || c.worksAlone(f) {
		return
	}
	_ = remarks.Line(print.Dim(print.Visible(c.notice))) // there is nowhere to report it
	c.notice, c.isNamed = "", true
}

// dial connects to the target. The format of its context becomes that of the session, and of the command about to run.
// waits is Target.Waits.
func (c *connection) dial(env *command.Env, waits bool) error {
	t := c.target.During(c.ctx)
	t.Waits = waits
	cluster, err := t.Resolve(c.timeout, remarks{c.session.Err})
	if err != nil {
		return err
	}
	if c.client, err = cluster.Dial(); err != nil {
		return err
	}
	c.dialed, c.cluster, c.notice = c.target, cluster, cluster.Notice
	connection := connectionTo(cluster, c.client)
	connection.NoNode = func() string { return c.single.noNode(cluster) }
	c.session.Connect(connection)
	if format := cluster.Format; format != "" {
		c.session.Out.Format, c.session.Err.Format, env.Screen = format, format, format == print.Table
	}
	return nil
}
