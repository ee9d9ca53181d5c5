package script

import (
	"cmp"
	"context"
	"flag"
	"io"
	"slices"
	"strings"

	"kv/repl/command"
	"kv/repl/print"
)

// remote returns a function that runs a call in the playground of another process. words follow the command's name.
func (s *Session) remote(c *call, words []string) command.Run {
	return func(ctx context.Context, env *command.Env, _ []string) (any, error) {
		words, addressed := s.withoutGlobalFlags(words)
		var addresses []string
		if env.Client != nil && (addressed || !s.Single) {
			addresses = env.Client.Addresses()
		}
		guest := command.Guest{Err: s.Err.Out, Format: string(cmp.Or(s.Out.Format, print.Plain)), Columns: s.Out.Width()}
		if c.reader != "" {
			guest.Format, guest.Columns = string(s.pipeFormat(c)), 0
		}
		answer := print.Stream(func(w io.Writer) error {
			guest.Out = w
			return env.Remote(ctx, guest, c.Name+" "+Quote(words), addresses)
		})
		if c.reader != "" {
			return answer, nil
		}
		return nil, s.Out.Value(answer, 0) // now, since `expect` and `set` need the error
	}
}

// withoutGlobalFlags removes the flags of Session.Global, and reports whether one of them names a cluster.
func (s *Session) withoutGlobalFlags(words []string) (own []string, addressed bool) {
	global := flag.NewFlagSet("", flag.ContinueOnError)
	if s.Global != nil {
		s.Global(global)
	}
	for i := 0; i < len(words); i++ {
		name, _, joined := strings.Cut(strings.TrimLeft(words[i], "-"), "=")
		f := command.LookupFlag(global, name)
		if f == nil || !strings.HasPrefix(words[i], "-") {
			own = append(own, words[i])
			continue
		}
		addressed = addressed || slices.Contains([]string{"addr", "context", "credentials"}, f.Name)
		if !command.IsSwitch(f) && !joined {
			i++
		}
	}
	return own, addressed
}
