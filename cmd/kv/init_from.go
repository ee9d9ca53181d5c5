package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"kv/client/backup"
	"kv/internal/words"
	"kv/node"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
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
	run.From = func(yield func(*kvv1.BackupPart, error) bool) {
		if r, err := backup.NewReader(io.NewSectionReader(file, 0, math.MaxInt64)); err != nil {
			yield(nil, err)
		} else {
			r.Parts()(yield)
		}
	}
	b, err := readSeed(file)
	if errors.Is(err, backup.ErrNotFull) {
		return nil, fmt.Errorf("%s: %w; run `kv init` without -from, and then `kv restore`", name, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	cluster, err := s.initialize(ctx, run, timeout)
	if err != nil {
		return nil, err
	}
	s.noteRestored(b, run.SecretFile != "", cluster.OtherCA)
	return initialized(ctx, run, cluster), nil
}

// seed is a full backup, with the numbers of keys and leases that a new cluster gets of it.
type seed struct {
	backup.Summary
	keys, leases, expired uint64
}

// readSeed checks a whole file.
func readSeed(file io.Reader) (s seed, _ error) {
	r, err := backup.NewReader(file)
	if err != nil {
		return s, err
	}
	for part, err := range r.Parts() {
		if err != nil {
			return s, err
		}
		s.keys += uint64(len(part.GetKvs()))
		s.leases += uint64(len(part.GetLeases()))
	}
	s.Summary = r.Summary()
	s.expired = s.Count - min(s.keys+s.Locks, s.Count)
	return s, nil
}

// noteRestored says what a restored cluster has, and what its operator must still do.
func (s streams) noteRestored(b seed, secured, otherCA bool) {
	out := s.remarks()
	fmt.Fprintf(out, "Restored %s, %s and %s, as cluster %s had them at %s.\n",
		words.Count(b.keys, "key"), words.Count(b.leases, "lease"), words.Count(b.Users, "user"),
		syntax.Quote(b.Cluster), b.Time.Format(time.RFC3339))
	if b.keys < b.Count {
		fmt.Fprintf(out, "Left out %s that expired since, and %s of locks and elections.\n",
			words.Count(b.expired, "key"), words.Count(b.Locks, "key"))
	}
	switch {
	case otherCA:
		fmt.Fprintln(out, "warning: this secret has another CA than the saved cluster, so no old credentials work. "+
			"Empty the nodes and begin again with the old secret or, if that is lost, give each user a new `kv token`.")
	case b.Users > 0 && secured:
		fmt.Fprintln(out, "warning: users who were removed since then are back, with their credentials; "+
			"check `kv user list`.")
	case b.Users > 0:
		fmt.Fprintln(out, "warning: this cluster is open, so the users' grants protect nothing.")
	}
	fmt.Fprintln(out, "warning: stop all members of the old cluster that still run: they accept the same clients.")
}
