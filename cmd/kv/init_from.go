package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"time"

	"kv/client/backup"
	"kv/node"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

// initializeFrom runs `kv init -from`. It checks the whole file before it calls a node.
func (s streams) initializeFrom(ctx context.Context, run node.Init, timeout time.Duration, name string) (any, error) {
	if name == "" || name == "-" {
		return nil, command.Misuse("-from needs the name of a file, which is read more than once")
	}
	file, err := new(command.Host).OpenRegular(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	b, err := backup.Verify(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if !b.Full {
		return nil, fmt.Errorf("%s: %w; run `kv init` without -from, and then `kv restore`", name, backup.ErrNotFull)
	}
	run.From = func(yield func(*kvv1.BackupPart, error) bool) {
		if r, err := backup.NewReader(io.NewSectionReader(file, 0, math.MaxInt64)); err != nil {
			yield(nil, err)
		} else {
			r.Parts()(yield)
		}
	}
	result, err := s.initialize(ctx, run, timeout)
	if err == nil {
		s.noteRestored(b, run.SecretFile != "")
	}
	return result, err
}

// noteRestored says what a restored cluster has, and what its operator must still do.
func (s streams) noteRestored(b backup.Summary, secured bool) {
	fmt.Fprintf(s.err, "Restored %s, %s and %s, as cluster %s had them at %s.\n",
		print.Count(b.Count, "key"), print.Count(b.Leases, "lease"), print.Count(b.Users, "user"), syntax.Quote(b.Cluster), b.Time.Format(time.RFC3339))
	switch {
	case b.Users > 0 && secured:
		fmt.Fprintln(s.err, "warning: users who were removed since then are back; check `kv user list`. Their credentials work if the CA is the old one.")
	case b.Users > 0:
		fmt.Fprintln(s.err, "warning: this cluster is open, so the users' grants protect nothing.")
	}
	fmt.Fprintln(s.err, "warning: stop all members of the old cluster that still run: they accept the same clients.")
}
