package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"

	"kv/client/backup"
	"kv/cmd/kv/internal/target"
	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/print"
)

var migrate = &command.Command{
	Name: "migrate", Args: "ETCD_ADDRESS…", Help: "Copy the data of an etcd cluster into a new kv cluster.",
	More: "Stop the programs that write to etcd first. migrate copies one revision with its leases, and verifies\n" +
		"the copy. It fails if etcd has changed meanwhile, other than by expiring leases, and can be repeated.\n" +
		"The new cluster continues far above etcd's revision, so that old watchers are told to read again.\n" +
		"The new cluster must have no other data. etcd is only read; its history, users and roles are not copied.",
	Example: "kv migrate localhost:2379 -addr localhost:8080",
	MoreExamples: []string{
		"kv migrate localhost:2379 -cacert ca.crt -cert app.crt -key app.key -user root",
		"kv migrate localhost:2379 -credentials admin.pem -timeout 1m",
	},
	New: func(f *flag.FlagSet) command.Run {
		from, to := target.Target{Foreign: true}, target.Target{Waits: true}
		var o options
		to.DefineAddr(f, "copy to")
		to.DefineCredentials(f)
		from.DefineEtcd(f)
		o.defineTimeout(f)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			var err error
			if from.Addr, err = target.Arguments(args); err != nil {
				return nil, err
			}
			source, err := from.During(ctx).Dial(o.timeout, streams{err: os.Stderr}.remarks())
			if err != nil {
				return nil, err
			}
			defer source.Close()
			destination, err := to.During(ctx).Dial(o.timeout, streams{err: os.Stderr}.remarks())
			if err != nil {
				return nil, err
			}
			defer destination.Close()
			ctx, stop := signal.NotifyContext(ctx, os.Interrupt)
			defer stop()
			defer env.Progress("")
			r, err := backup.Migrate(ctx, source, destination, func(step string, keys uint64) {
				env.Progress(words.Count(keys, "key") + " " + step)
			})
			return migrated(r), migrationError(r, err)
		}
	},
}

// migrationError says what state the target is in, and how to go on.
func migrationError(r backup.Migrated, err error) error {
	switch {
	case errors.Is(err, backup.ErrTargetInUse):
		return fmt.Errorf("%w; migrate needs a new cluster, as from `kv node -bootstrap` on an empty directory", err)
	case errors.Is(err, backup.ErrSourceChanged):
		return &print.PartialError{Err: err,
			Done: "Do not use the copy yet. Stop the programs that write to etcd, and run the command again."}
	case r.Started && print.IsLasting(err):
		return &print.PartialError{Err: err, Done: "Do not use the copy yet. " +
			"Once the cause is removed, the same command finishes it. " + print.Describe(err).Advice}
	case err != nil && r.Started:
		return &print.PartialError{Err: err, Done: "Do not use the copy yet. Run the command again to finish it."}
	}
	return err
}

// migrated is the answer of `kv migrate`.
type migrated struct {
	Keys           uint64 `json:"keys"`
	Leases         uint64 `json:"leases"`
	SourceRevision uint64 `json:"source_revision"`
	Revision       uint64 `json:"revision"`
	Started        bool   `json:"changed"`
}

// Text implements print.Texter.
func (m migrated) Text() string {
	done := "copied and verified"
	if !m.Started {
		done = "are there already"
	}
	return fmt.Sprintf("OK  %s and %s of revision %d %s  revision %d", words.Count(m.Keys, "key"),
		words.Count(m.Leases, "lease"), m.SourceRevision, done, m.Revision)
}

// Plain implements print.Plainer.
func (m migrated) Plain() string { return fmt.Sprint(m.Keys) }
