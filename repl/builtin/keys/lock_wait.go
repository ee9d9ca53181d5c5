package keys

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"kv/client"
	"kv/client/concurrency"
	"kv/internal/wait"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

const (
	// unlimited is the value of -wait if it is not given.
	unlimited time.Duration = -1
	// exitLocked is the exit code when the time of -wait is over: EX_TEMPFAIL of sysexits.h.
	exitLocked = 75
)

// waiter waits for a lock, and says for whom.
type waiter struct {
	env     *command.Env
	name    string
	session *concurrency.Session
	mutex   *concurrency.Mutex
}

// lock waits for the lock for up to limit. The limit begins once the lock has been found taken, so that a slow cluster
// never makes a free lock look taken.
func (w waiter) lock(ctx context.Context, limit time.Duration) error {
	if w.env.Screen || limit != unlimited {
		if err := w.mutex.TryLock(ctx); !errors.Is(err, concurrency.ErrLocked) {
			return err
		}
	}
	if limit == 0 {
		return w.giveUp(ctx, "")
	}
	if w.env.Screen {
		_ = w.env.Print(w.waitingText(ctx) + " Press Ctrl-C to stop.") // only a remark
	} else {
		defer w.showProgress(ctx)()
	}
	waiting, cancel := context.WithCancel(ctx) // a deadline would replace -timeout
	defer cancel()
	if limit != unlimited {
		defer time.AfterFunc(limit, cancel).Stop()
	}
	err := w.mutex.Lock(waiting)
	if errors.Is(err, client.ErrCanceled) && ctx.Err() == nil && waiting.Err() != nil {
		return w.giveUp(ctx, fmt.Sprint(" within ", limit))
	}
	return err
}

func (w waiter) giveUp(ctx context.Context, within string) error {
	text := "did not get the lock " + syntax.Quote(w.name) + within + w.heldAs(ctx)
	return &print.ScriptError{ExitCode: exitLocked, Text: text}
}

func (w waiter) waitingText(ctx context.Context) string {
	return "Waiting for the lock " + syntax.Quote(w.name) + w.heldAs(ctx) + "."
}

// heldAs returns a clause that names the key of the holder, "" if that is not known.
func (w waiter) heldAs(ctx context.Context) string {
	first, err := concurrency.NewElection(w.session, w.name).Leader(ctx) // an election has the same queue as a lock
	if err != nil || first.Lease == w.session.Lease() {
		return ""
	}
	return ", which is held as " + syntax.Quote(first.Key)
}

// showProgress names the holder on standard error until stop is called, as often as Env.Progress lets it.
func (w waiter) showProgress(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var showing sync.WaitGroup
	showing.Go(func() {
		for pause := firstReminder; ; pause *= 2 {
			if !wait.Sleep(ctx, pause) {
				return
			}
			if text := w.waitingText(ctx); ctx.Err() == nil {
				w.env.Progress(text)
			}
		}
	})
	return func() {
		cancel()
		showing.Wait()
		w.env.Progress("")
	}
}

// firstReminder is when a script first hears that it is waiting. Env.Progress writes nothing to a log before.
const firstReminder = 5 * time.Second
