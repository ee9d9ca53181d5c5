package script

import (
	"context"
	"io"
	"os"
	"slices"
	"strings"

	"kv/repl/command"
	"kv/repl/job"
	"kv/repl/waiting"
)

// Program implements command.Output.
func (o *output) Program(ctx context.Context, p command.Program) (int, error) {
	s, r := o.session, o.reader
	cmd, err := s.Env.Host.Shell(p.Line, s.script.arguments()...)
	if err != nil {
		return 0, err
	}
	if len(p.Args) > 0 {
		cmd.Path, cmd.Args, cmd.Err = p.Args[0], p.Args, nil
	}
	cmd.Env = s.programEnvironment(true, p.Variables)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = p.In, s.Out.Out, s.Err.Out
	if p.In == nil && s.Env.Audience.Interactive() {
		cmd.Stdin = os.Stdin
	}
	if r != nil {
		var pipe io.Writer
		if pipe, err = r.input(); err != nil {
			return 0, err
		}
		cmd.Stdout, cmd.Stderr = pipe, r.cmd.Stderr
	}
	defer waiting.Hold(ctx)()
	return job.Supervise(ctx, cmd, job.Terms{Stop: p.Stop, LockTTL: p.LockTTL, Series: p.Series})
}

// programEnvironment returns the environment of a program: that of this process, then the cluster, the variables of the
// session, and last its own. A name without a value unsets the variable.
func (s *Session) programEnvironment(inherit bool, own []string) []string {
	all := os.Environ()
	for _, v := range slices.Concat(s.Connection().variables(inherit), s.environment(), own) {
		if strings.Contains(v, "=") {
			all = append(all, v) // the last one counts
		} else {
			all = slices.DeleteFunc(all, func(other string) bool { return strings.HasPrefix(other, v+"=") })
		}
	}
	return all
}
