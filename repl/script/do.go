package script

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"kv/client"
	"kv/repl/advice"
	"kv/repl/background"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/session"
	"kv/repl/syntax"
	"kv/repl/waiting"
)

// do carries out one statement, such as `put color green`. It returns the exit code, and whether the session shall end.
// from is the text around the statement, and alone says that no other statement is on its line.
func (s *Session) do(ctx context.Context, st syntax.Statement, from *advice.Origin, alone bool) (code int, exit bool) {
	defer waiting.Hold(ctx)() // if a command such as `every` runs this one, hide the waiting line of that command
	out := s.newOutput(ctx)
	env := s.newEnv(out)

	// 1. Parse: find the command, and read its flags and arguments. c is usable after an error, too.
	c, err := s.parse(env, st, from)

	// 2. Check: refuse a line that is probably a mistake. An error of step 1 stays an error.
	err = c.advice.Check(ctx, err)
	observed := &session.Command{Env: env, Text: st.Text, Parsed: c.parsed, Refused: err != nil}

	// 3. Run the command, and print its answer.
	if err == nil {
		c.out = out
		ctx, waitingLine := s.announce(ctx, observed, c, alone) // tells the observers, such as a lesson
		err = s.run(ctx, env, c)
		if !observed.JSON {
			err = waitingLine.Explain(ctx, err) // adds what the command was waiting for
		}
		waitingLine.End()
	}

	// 4. Print the command's notes, and its error with advice.
	err = c.markComparison(c.advice.AddTo(err))
	if observed.Refused { // the observers also learn of a line that has not run
		observed.Begin(ctx, s.Observers)
	}
	s.failOpenTransaction(err)
	out.printNotes()
	code, exit = s.report(err, st.Line, c.format)
	observed.End(session.Result{Answer: c.answer, Err: err, Declined: out.declined, Began: out.began})
	return code, exit
}

// run calls the function of a command, and prints its answer.
func (s *Session) run(ctx context.Context, env *command.Env, c *call) error {
	if err := s.checkAllowed(ctx, env, c); err != nil {
		return err
	}
	commandCtx, endRedirection, err := s.prepareRedirection(ctx, c) // for `| PROGRAM`, `> FILE` or a pager
	if err != nil {
		return err
	}
	defer endRedirection()
	env.Screen = env.Screen && c.redirection == "" && (c.format == "" || c.format == print.Table)
	noteWrite := session.BeginWrite(env, c.Name, c.began)           // `why` explains the last put or delete
	commandCtx = context.WithValue(commandCtx, wordsKey{}, c.words) // the words as they were typed

	// This is the call of the command. For `put`, the function is in repl/builtin/keys.
	c.answer, err = c.run(commandCtx, env, c.args)

	if err == nil || print.IsList(c.answer) { // a command such as `check` fails, and still lists what it has found
		printErr := s.printAnswer(ctx, env, c)
		if printErr != nil && c.Writes && !print.IsList(c.answer) {
			const done = "The command was carried out. Only its answer could not be printed."
			return &print.PartialError{Err: printErr, Done: done}
		}
		err = errors.Join(printErr, err)
	}
	if err != nil {
		return c.failed(env, err)
	}
	if c.Writes {
		noteWrite()
	}
	return nil
}

// printAnswer sends the answer of a call to where it belongs.
func (s *Session) printAnswer(ctx context.Context, env *command.Env, c *call) (err error) {
	p := *s.Out
	p.Format = cmp.Or(c.format, p.Format)
	var took time.Duration // a table shows it only at the prompt and on the page
	if s.Env.Audience.Interactive() || p.Format != print.Table {
		took = time.Since(c.out.began)
	}
	watch, isWatch := c.answer.(background.Answer)
	switch {
	case c.out.reader != nil:
		err = s.printToReader(ctx, c)
	case c.isCaptured:
		err = c.keepAnswer()
	case isWatch:
		err = env.State.Watches.Start(watch, p)
	case c.out.pager != nil && !print.IsEndless(c.answer):
		p.Out = c.out.pager
		err = c.out.pager.wait(p.Value(c.answer, took))
	default:
		err = p.Value(c.answer, took)
	}
	if ctx.Err() != nil && print.IsEndless(c.answer) { // Ctrl-C is the regular end of such an answer
		return nil
	}
	return err
}

// checkAllowed returns an error if a command cannot work in this session, before it has done a part of its work.
func (s *Session) checkAllowed(ctx context.Context, env *command.Env, c *call) error {
	switch {
	case c.NotOnEtcd != "" && env.Client != nil && env.Client.IsEtcd(ctx):
		return client.ErrUnsupported.Withf("`%s` has no counterpart on etcd: %s", c.Name, c.NotOnEtcd)
	case env.Host == nil && slices.Contains(s.NotForGuests, c.Command):
		return fmt.Errorf("`kv %s` uses files or programs, which are not available here", c.Name)
	case c.isSecret() && c.redirection == "":
		return makeFilePrivate(s.Out.Out)
	}
	return nil
}

// failed completes the error of a command. An error of usage gets the command's name. A failed write is marked as one,
// and is remembered for `why`.
func (c *call) failed(env *command.Env, err error) error {
	if usage, ok := errors.AsType[*print.UsageError](err); ok {
		if usage.Command == nil {
			usage.Command = c.Command
		}
		return err
	}
	if !c.Writes {
		return err
	}
	env.State.FailedWrite.Store(&command.FailedWrite{Line: c.text, Err: err, Began: c.began, Ended: time.Now()})
	return &print.WriteError{Err: err}
}

// markComparison keeps the error of a comparison from passing for a difference.
func (c *call) markComparison(err error) error {
	if err == nil || c.parsed == nil || !c.parsed.IsComparison() {
		return err
	}
	return &print.ComparisonError{Err: err}
}

// report prints the error of a statement, if it has one. The error by which `exit` ends the session is not printed.
func (s *Session) report(err error, line int, format print.Format) (code int, exit bool) {
	if stopped, ok := errors.AsType[*print.ScriptError](err); ok && stopped.Exit {
		return stopped.ExitCode, true
	}
	return s.conclude(err, line, format), false
}
