package script

import (
	"cmp"
	"context"
	"flag"
	"io"
	"slices"

	"kv/repl/command"
	"kv/repl/print"
)

// remote returns a function that runs a call in the playground of another process. words follow the command's name.
func (s *Session) remote(c *call, words []string) command.Run {
	return func(ctx context.Context, env *command.Env, _ []string) (any, error) {
		_, own := command.SplitFlags(s.globalFlags(), words)
		addressed := command.Given(c.flags, "addr", "context", "credentials")
		var addresses []string
		if env.Client != nil && (addressed || !s.Single) {
			addresses = env.Client.Addresses()
		}
		if timeout := command.GivenTimeout(env.Client); timeout > 0 && c.Name == "add" && c.parsed.Flags["wait"] == "" {
			// No other command of a playground waits for the cluster.
			own = slices.Insert(own, 0, "-wait", timeout.String())
		}
		guest := command.Guest{Err: s.Err.Out, Format: string(cmp.Or(s.Out.Format, print.Plain)), Columns: s.Out.Width()}
		if c.redirection != "" {
			guest.Format, guest.Columns = string(s.pipeFormat(c)), 0
		}
		answer := print.Stream(func(w io.Writer) error {
			guest.Out = w
			return env.Remote(ctx, guest, c.Name+" "+Quote(own), addresses)
		})
		if c.redirection != "" {
			return answer, nil
		}
		return nil, s.Out.Value(answer, 0) // now, since `expect` and `set` need the error
	}
}

// globalFlags returns the flags of Session.Global.
func (s *Session) globalFlags() *flag.FlagSet {
	global := flag.NewFlagSet("", flag.ContinueOnError)
	if s.Global != nil {
		s.Global(global)
	}
	return global
}
