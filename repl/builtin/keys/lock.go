package keys

import (
	"cmp"
	"context"
	"errors"
	"flag"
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

var lock = &command.Command{
	Name: "lock", Args: "KEY", Help: "Hold a lock, or run a program while it is held.", Writes: true,
	More: "It is the lock of `etcdctl lock`, of etcd's clients and of kv's Go client; its keys begin with KEY/.\n" +
		"Without a program, it prints its key and holds the lock until Ctrl-C. To run a program without sh,\n" +
		"write lock KEY -- PROGRAM ARGUMENT…\n\n" +
		"The program gets the fencing token in $KV_LOCK_TOKEN, the key in $KV_LOCK_KEY, and the signals that kv gets.\n" +
		"Its exit code is that of `lock`. If the lock is lost, the program and its children get SIGTERM, and SIGKILL\n" +
		"after 2 s; the exit code is then 1. After the program has exited, its children have 10 s to finish.\n" +
		"If kv must then end a child in the program's process group, the command fails.",
	Example:      "lock jobs/report -run 'echo $KV_LOCK_TOKEN'",
	MoreExamples: []string{"lock deploy -ttl 30s", "lock jobs/backup -wait 0 -- ./backup.sh --full"},
	Translate:    programAfterDashes,
	New: func(f *flag.FlagSet) command.Run {
		ttl := 10 * time.Second
		command.Value(f, &ttl, "ttl", "lose the lock after `TIME` without contact to the cluster (default 10s)", command.Seconds)
		wait := unlimited
		command.Value(f, &wait, "wait", "give up with exit code 75 after `TIME`; 0 tries once (default: no limit)",
			command.Seconds)
		program := programFlag(f, "run `PROGRAM` with sh, and release the lock when it ends")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			if args[0] == "" {
				return nil, command.Misuse("KEY is empty")
			}
			if err := program.check(env); err != nil {
				return nil, err
			}
			h, err := acquire(ctx, env, args[0], ttl, wait)
			if errors.Is(err, client.ErrCanceled) { // a place in the queue ends with the lease, so the outcome is certain
				err = client.ErrCanceled.Withf("canceled while waiting for the lock %s", syntax.Quote(args[0])).WithOutcome(client.NotDone)
			}
			if err != nil {
				return nil, err
			}
			if !program.given() {
				return h.hold(ctx), nil
			}
			return nil, h.run(ctx, env, program, ttl)
		}
	},
	EndsBySignal: true,
}

// locked is the answer to `lock` without a program.
type locked struct {
	Key   print.Bytes `json:"key"`
	Token uint64      `json:"token"`
}

// Text implements print.Texter.
func (l locked) Text() string {
	return fmt.Sprintf("OK  locked as %s  token %d. Press Ctrl-C to release it.", syntax.Quote(string(l.Key)), l.Token)
}

// Plain implements print.Plainer.
func (l locked) Plain() string { return string(l.Key) }

// holder holds a lock until release is called.
type holder struct {
	locked
	name    string
	session *concurrency.Session
	mutex   *concurrency.Mutex
	// held ends when the lock is lost, with the reason as its cause, or when it is released.
	held context.Context
	lose context.CancelCauseFunc
	// release is unlock, for any number of calls.
	release func() error
}

var errLockKeyDeleted = errors.New("its key was deleted, or its lease has ended")

// acquire waits for a lock until ctx ends or the time of -wait is over.
func acquire(ctx context.Context, env *command.Env, name string, ttl, wait time.Duration) (*holder, error) {
	session, err := concurrency.NewSession(ctx, env.Client, ttl)
	if err != nil {
		return nil, err
	}
	mutex := concurrency.NewMutex(session, name)
	if err := (waiter{env, name, session, mutex}).lock(ctx, wait); err != nil {
		abandon(session)
		return nil, err
	}
	held := mutex.Held() // unlike Token, it has the token even if the session has just ended
	h := &holder{locked: locked{print.Bytes(held.Key), held.Number}, name: name, session: session, mutex: mutex}
	h.held, h.lose = context.WithCancelCause(context.Background())
	h.release = sync.OnceValue(h.unlock)
	go func() { h.lose(h.awaitLoss(env.Client)) }()
	go func() {
		<-session.Done()
		h.lose(session.Err())
	}()
	return h, nil
}

// abandon ends a session without a long wait for a cluster that may be out of reach.
func abandon(session *concurrency.Session) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = session.Close(ended) // it tries for 2 s; after an error, the lease ends by itself
}

// awaitLoss returns why the lock is lost, or nil when h.held has ended. It retries after other errors: while the
// cluster is out of reach, the session decides how long the lock lasts.
func (h *holder) awaitLoss(c *client.Client) error {
	for {
		err := h.watchKey(c)
		// A watch has no deadline, so it fails in these ways only if the cluster was replaced, as by a restore. The
		// session would notice that at its next renewal, which may be minutes away.
		replaced := errors.Is(err, client.ErrClusterMismatch) || errors.Is(err, client.ErrUntrusted)
		if replaced || err == errLockKeyDeleted {
			return err
		}
		if !wait.Sleep(h.held, 100*time.Millisecond) {
			return nil
		}
	}
}

// watchKey watches the key of the lock until it is deleted, which is errLockKeyDeleted, or until the watch fails.
func (h *holder) watchKey(c *client.Client) error {
	seen := h.Token
	if now, err := c.Get(h.held, string(h.Key)); err == nil { // the history may no longer reach back to the token
		if now.KV == nil || now.KV.CreateRevision != h.Token {
			return errLockKeyDeleted
		}
		seen = now.Revision
	}
	w, err := c.WatchKey(h.held, string(h.Key), client.FromRevision(seen+1), client.WithoutPuts())
	if err != nil {
		return err
	}
	for changes, err := range w.All() {
		if err != nil {
			return err
		}
		if len(changes.Changes) > 0 {
			return errLockKeyDeleted
		}
	}
	return nil
}

// unlock gives the lock to the next waiter. It returns an error if the lock was lost before.
func (h *holder) unlock() error {
	defer abandon(h.session)
	h.lose(nil)
	reason := context.Cause(h.held)
	if reason == context.Canceled {
		err := h.mutex.Unlock(context.Background()) // the client has a timeout
		switch {
		case errors.Is(err, concurrency.ErrNotLocked):
			reason = errLockKeyDeleted
		case errors.Is(err, concurrency.ErrSessionLost):
			reason = err
		default: // after any other error, the end of the lease releases the lock
			return nil
		}
	}
	return fmt.Errorf("lost the lock %s: %v", syntax.Quote(h.name), reason)
}

// hold shows the key, and keeps the lock until ctx ends.
func (h *holder) hold(ctx context.Context) print.Live[locked] {
	context.AfterFunc(ctx, func() { _ = h.release() }) // also if nobody reads the answer
	return func(yield func(locked, error) bool) {
		wanted := yield(h.locked, nil)
		if wanted {
			<-h.held.Done()
		}
		if err := h.release(); err != nil && wanted {
			yield(locked{}, err)
		}
	}
}

// run runs a program, and releases the lock when it and its descendants have ended.
func (h *holder) run(ctx context.Context, env *command.Env, p *program, ttl time.Duration) error {
	code, err := p.run(ctx, env, command.Program{
		In: env.In, Stop: h.held.Done(), LockTTL: ttl,
		Variables: []string{fmt.Sprint("KV_LOCK_TOKEN=", h.Token), "KV_LOCK_KEY=" + string(h.Key)},
	})
	if err := cmp.Or(h.release(), err); err != nil || code == 0 {
		return err
	}
	return &print.ScriptError{ExitCode: code, Text: exitText(env, code)}
}

// exitText tells a person at the prompt how a program has failed. Elsewhere the exit code does.
func exitText(env *command.Env, code int) string {
	if !env.Audience.Interactive() {
		return ""
	}
	return fmt.Sprintf("the program ended with exit code %d", code)
}
