package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"kv/client"
	"kv/client/backup"
	"kv/internal/words"
	"kv/node/playground"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	assessment "kv/repl/condition"
	"kv/repl/print"
	"kv/repl/syntax"
)

// This file has what backup shares with export, and restore with import.

// progress returns a function that shows how many keys a step has done.
func progress(env *command.Env, done string) func(keys uint64) {
	return func(keys uint64) { env.Progress(words.Count(keys, "key") + " " + done) }
}

// saving returns the options to save a range. For a stale read it chooses the member, which must have a leader or
// have applied all writes in its log: the last entries may be confirmed writes, which `kv recover` would keep.
func (r read) saving(ctx context.Context, env *command.Env, keys client.Range) (backup.Options, error) {
	o := backup.Options{Keys: keys, Read: backup.Read{Revision: r.revision, Stale: r.stale, At: r.at}}
	if !r.stale {
		return o, nil
	}
	s, err := env.Client.Status(ctx, r.at)
	o.At = cmp.Or(o.At, s.Member)
	if err != nil || s.Leader.Name != "" || s.AppliedIndex >= s.LastLogIndex {
		return o, err
	}
	revision, ok := revisionWithAllWrites(ctx, env.Client, o.At, s)
	if !ok {
		lastResort := "stop this one and run `kv recover` on its data directory"
		if s.ClusterName == playground.ClusterName {
			lastResort = "read what it has applied with `list -stale -at " + s.Member + "`"
		}
		return o, fmt.Errorf("%s has no leader and has not applied the last %s of its log, "+
			"so the file may lack keys; start more members, or, if the others are lost for good, %s",
			s.Member, words.Count(s.LastLogIndex-s.AppliedIndex, "entry"), lastResort)
	}
	// Without a revision, package backup would mistake a member that has just made a snapshot for a restarted member.
	o.Revision = cmp.Or(o.Revision, revision)
	return o, nil
}

// revisionWithAllWrites returns the revision of a member, if the member shows that none of its unapplied entries is a
// client's write. In a secured cluster, a member shows its log only to an admin.
func revisionWithAllWrites(ctx context.Context, c *client.Client, member string, s client.Status) (uint64, bool) {
	hasRestarted := assessment.Unapplied(s) > 0
	if hasRestarted || s.IsJoining() {
		return 0, false
	}
	log, err := c.Log(ctx, member, &kvv1.LogEntriesRequest{From: s.AppliedIndex + 1, To: s.LastLogIndex})
	showsAll := err == nil && uint64(len(log.GetEntries())) == s.LastLogIndex-s.AppliedIndex
	isWrite := func(e *kvv1.LogEntry) bool { return !e.GetHousekeeping() && e.GetSize() > 0 }
	if !showsAll || slices.ContainsFunc(log.GetEntries(), isWrite) {
		return 0, false
	}
	// s.Revision may lag behind s.AppliedIndex. The log's revision does not, unless the member has restarted meanwhile.
	return max(s.Revision, log.GetHeader().GetRevision()), true
}

// noteSaved remarks what saved keys may lack. why is the reason for which keys with a lease were left out.
func noteSaved(env *command.Env, s backup.Summary, why string) {
	if s.StaleAt != "" {
		env.Note("%s answered from its own state, which may be old.", s.StaleAt)
	}
	if s.Locks > 0 && !s.Full {
		env.Note("Skipped %s of locks and elections.", words.Count(s.Locks, "key"))
	}
	if n := expiryUnknown(s); n > 0 {
		env.Note("Skipped %s, because %s.", words.Count(n, "expiring key"), why)
	}
}

// expiryUnknown returns how many keys with a lease a file lacks, apart from those of locks and elections.
func expiryUnknown(s backup.Summary) uint64 { return s.LeftOut - min(s.Locks, s.LeftOut) }

// writeFile writes all of a file or nothing.
func writeFile(env *command.Env, name string, force bool, write func(io.Writer) error) error {
	err := env.Host.WriteFile(name, force, write)
	if errors.Is(err, fs.ErrExist) {
		err = fmt.Errorf("%w; -force replaces it", err)
	}
	return err
}

// verbs returns the words for what a plan does.
func verbs(p *backup.Plan) (present, past string) {
	switch {
	case p.IsImport():
		return "import", "imported"
	case p.IsRevert():
		return "revert", "reverted"
	}
	return "restore", "restored"
}

// apply executes a plan.
func apply(ctx context.Context, env *command.Env, p *backup.Plan) (backup.Result, error) {
	defer env.Progress("")
	c := env.Client
	if p.Changes() > 0 {
		c = unrecorded(env, p.Keys)
	}
	r, err := p.Apply(ctx, backup.Of(c), func(r backup.Result) { env.Progress(howFar(p, r)) })
	if r.NotAdvanced != nil {
		env.Note("warning: revisions do not continue far above %d, that of the backup: %v. "+
			"Restart the clients of the old cluster, whose watches and expected revisions are no longer valid.",
			p.Backup.Revision, r.NotAdvanced)
	}
	return r, incomplete(p, r, err)
}

// howFar says how much of a plan is done.
func howFar(p *backup.Plan, r backup.Result) string {
	_, past := verbs(p)
	return fmt.Sprintf("%d of %s %s", r.Put+r.Delete, words.Count(p.Changes(), "key"), past)
}

// incomplete returns the error of a plan that was not executed as a whole.
func incomplete(p *backup.Plan, r backup.Result, err error) error {
	verb, _ := verbs(p)
	if err == nil && r.Changed > 0 {
		err = fmt.Errorf("other clients changed %s during the %s, such as %s",
			words.Count(r.Changed, "key"), verb, syntax.Quote(r.Named[0]))
	}
	if err == nil || (r.Done() == 0 && r.Unknown == 0) {
		return err
	}
	done := howFar(p, r)
	if r.Unknown > 0 {
		done += fmt.Sprintf(", %d unknown", r.Unknown)
	}
	return partly(err, done, verb)
}

// partly returns the error of a command that stopped between two writes. done says how far it came.
func partly(err error, done, verb string) error {
	next := fmt.Sprintf("Run the command again to %s the others.", verb)
	if print.IsLasting(err) {
		next = strings.TrimSpace(fmt.Sprintf("%s Once the cause is removed, the same command can %s the others.",
			print.Describe(err).Advice, verb))
	}
	return &command.PartialError{Err: err, Done: done + ". " + next}
}
