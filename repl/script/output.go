package script

import (
	"context"
	"fmt"
	"time"

	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/waiting"
)

// This file has the Output and the Person of a running command. Both keep the command's waiting line off the screen
// while they use the screen.

// output implements command.Output.
type output struct {
	session  *Session
	ctx      context.Context // has the waiting line
	notes    []string
	progress func(text string)
	reader   *reader // the program behind `|` or `>`, nil for none
	pager    *pager  // nil for none

	began    time.Time // see session.Result
	declined bool      // see session.Result
}

func (s *Session) newOutput(ctx context.Context) *output {
	return &output{session: s, ctx: ctx, progress: func(string) {}, began: time.Now()}
}

// newEnv returns the Env for one command, which the command and its observers may change.
func (s *Session) newEnv(out *output) *command.Env {
	env := *s.Env
	env.Client = s.Connection().Client
	env.Output, env.Person = out, questioned{env.Person, out}
	env.Screen = s.Out.Format == print.Table
	return &env
}

func (o *output) Print(answer any) error {
	defer waiting.Hold(o.ctx)()
	return o.session.Out.Value(answer, 0)
}

func (o *output) Note(format string, args ...any) {
	o.notes = append(o.notes, fmt.Sprintf(format, args...))
}

func (o *output) printNotes() {
	for _, note := range o.notes {
		_ = o.session.Err.Line(print.Visible(note)) // there is nowhere else to report it
	}
}

func (o *output) Warn(text string) {
	defer waiting.Hold(o.ctx)()
	_ = o.session.Err.Line(print.Visible(text)) // there is nowhere else to report it
}

func (o *output) Progress(text string) {
	if o.pager == nil || !o.pager.started() {
		o.progress(text)
	}
}

// outputKey gives the output of a command to the commands that it asks, such as the `add` in `set n = add`.
type outputKey struct{}

// askedOutput is the output of a command that is asked for its answer. Only its warnings are seen, and only if it is
// asked by a command that has an output.
type askedOutput struct {
	*output
	asker *output
}

func (o askedOutput) Warn(text string) {
	if o.asker != nil {
		o.asker.Warn(text)
	}
}

// questioned is the session's Person during one command. It notes in the command's output what the person has answered.
type questioned struct {
	command.Person
	out *output
}

func (q questioned) Confirm(question string) bool {
	defer waiting.Hold(q.out.ctx)()
	asked := time.Now()
	yes := q.Person.Confirm(question)
	q.out.began = q.out.began.Add(time.Since(asked)) // the time of a person is not the command's
	q.out.declined = q.out.declined || !yes
	return yes
}

func (q questioned) Offer(question string) bool {
	defer waiting.Hold(q.out.ctx)()
	return q.Person.Offer(question)
}

func (q questioned) Edit(name string, text []byte) ([]byte, error) {
	defer waiting.Hold(q.out.ctx)()
	return q.Person.Edit(name, text)
}
