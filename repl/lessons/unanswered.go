package lessons

import (
	"context"
	"errors"
	"slices"
	"strings"

	"kv/repl/command"
)

// unanswered returns the write in a statement such as `expect put city Oslo -at n1 fails`. With it, the preparation of
// a lesson of the program gets an entry into the log of n1 while messages are held.
func (l *lesson) unanswered(statement string) (write string, ok bool) {
	write, ok = strings.CutSuffix(strings.TrimPrefix(statement, "expect "), " fails")
	return write, ok && l.number > 0 && strings.HasPrefix(write, "put ") && strings.HasSuffix(write, " -at "+nodes[0])
}

// awaitsTimeout reports whether a step of a lesson has a write that has to give up.
func (l *lesson) awaitsTimeout() bool {
	givesUp := func(h hint) bool { return h.fails && includes(h.text, "put") }
	return slices.ContainsFunc(l.steps, func(s step) bool { return slices.ContainsFunc(s.hint, givesUp) })
}

// store runs an unanswered write until n1 has stored it. A script waits for the timeout of the client instead, which
// takes seconds.
func store(ctx context.Context, env *command.Env, write string) error {
	before, err := env.Client.Status(ctx, nodes[0])
	if err != nil {
		return err
	}
	writing, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = env.Ask(writing, write) // no answer can come
	}()
	defer func() { cancel(); <-ended }()
	waiting, stop := context.WithTimeout(ctx, repairTimeout)
	defer stop()
	for ; waiting.Err() == nil; sleep(waiting, repairPause) {
		now, err := env.Client.Status(waiting, nodes[0])
		if err == nil && now.LastLogIndex > before.LastLogIndex {
			return nil
		}
	}
	return errors.Join(ctx.Err(), errors.New(nodes[0]+" has not stored the write"))
}
