package session

import (
	"context"
	"slices"
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
)

// This file is the one way in which a feature learns what a command does. The session tells each Observer of each
// line, and so needs to know none of them: the page lists commands and draws their requests, a lesson judges them, slow
// motion gives them more time, and the undo of a browser tab counts those that change something.

// Observer is told of each command before it runs. One that observes the whole session stands in
// script.Session.Observers. A feature that begins and ends, such as a lesson, is one of command.State.Features, and is
// told while it is there. WithObserver adds one for a single line.
type Observer interface {
	// Observe may ask c to be told more, and returns the context for the command.
	Observe(ctx context.Context, c *Command) context.Context
}

// ObserverFunc is an Observer that is a function.
type ObserverFunc func(ctx context.Context, c *Command) context.Context

// Observe implements Observer.
func (f ObserverFunc) Observe(ctx context.Context, c *Command) context.Context { return f(ctx, c) }

// Command is a line that is about to run, or that cannot run.
type Command struct {
	// Env belongs to this command alone, so an observer may change it.
	Env  *command.Env
	Text string // as it was written
	// Parsed is nil if Text is no valid command, only asks for its help, or is a line of an open transaction.
	Parsed *command.Parsed
	// Refused: the line does not run, because it is wrong or is probably a mistake.
	Refused bool
	// Asked: another command or a lesson has asked for the answer, and nobody sees that answer.
	Asked bool
	// JSON: the command prints JSON, also on standard error.
	JSON bool

	onRequest       []RequestObserver
	onEnd, afterEnd []func(Result)
}

// Runs reports whether the line is a valid command that runs.
func (c *Command) Runs() bool { return c.Parsed != nil && !c.Refused }

// RequestObserver is the argument of client.ObserveCalls. It may return nil.
type RequestObserver = func(*kvv1.Call) func(address string, succeeded bool)

// Result is how a command has ended.
type Result struct {
	Answer any
	Err    error
	// Declined: the person did not confirm the command.
	Declined bool
	// Began is when the command began, moved later by the time that the person took to answer its questions.
	Began time.Time
}

// OnRequest shows each Put, Get, Delete and Txn of the command to see. That includes the requests of what the command
// leaves running, such as a load, but not those of other commands that it runs.
func (c *Command) OnRequest(see RequestObserver) { c.onRequest = append(c.onRequest, see) }

// OnEnd calls ended once the answer or the error of the command is printed. It must not block.
func (c *Command) OnEnd(ended func(Result)) { c.onEnd = append(c.onEnd, ended) }

// AfterEnd calls ended after all functions of OnEnd. It may print, and the next command waits for it.
func (c *Command) AfterEnd(ended func(Result)) { c.afterEnd = append(c.afterEnd, ended) }

type observersKey struct{}

// WithObserver returns a context whose commands are told to an observer, too.
func WithObserver(ctx context.Context, o Observer) context.Context {
	return context.WithValue(ctx, observersKey{}, append(slices.Clip(observersIn(ctx)), o))
}

func observersIn(ctx context.Context) []Observer {
	all, _ := ctx.Value(observersKey{}).([]Observer)
	return all
}

// Begin tells the session's observers and all others of a command, and returns the context for the command. The caller
// must call End.
func (c *Command) Begin(ctx context.Context, ofSession []Observer) context.Context {
	var features []Observer
	for _, slot := range c.Env.State.Features() {
		if o, ok := slot.Peek().(Observer); ok {
			features = append(features, o)
		}
	}
	for _, o := range slices.Concat(ofSession, features, observersIn(ctx)) {
		ctx = o.Observe(ctx, c)
	}
	return client.ObserveCalls(context.WithValue(ctx, jsonKey{}, c.JSON), c.request)
}

type jsonKey struct{}

// PrintsJSON returns Command.JSON for the command that runs with a context.
func PrintsJSON(ctx context.Context) bool { return ctx.Value(jsonKey{}) == true }

// request tells all observers of a request.
func (c *Command) request(call *kvv1.Call) func(address string, succeeded bool) {
	var all []func(string, bool)
	for _, see := range c.onRequest {
		if attempted := see(call); attempted != nil {
			all = append(all, attempted)
		}
	}
	if len(all) == 0 {
		return nil
	}
	return func(address string, succeeded bool) {
		for _, attempted := range all {
			attempted(address, succeeded)
		}
	}
}

// End tells the observers how the command has ended.
func (c *Command) End(r Result) {
	for _, ended := range slices.Concat(c.onEnd, c.afterEnd) {
		ended(r)
	}
}
