package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"kv/client"
	"kv/client/backup"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

// This file has what backup shares with export, and restore with import.

// progress returns a function that shows how many keys a step has done.
func progress(env *command.Env, done string) func(keys uint64) {
	return func(keys uint64) { showProgress(env, print.Count(keys, "key")+" "+done) }
}

func showProgress(env *command.Env, text string) {
	if env.Progress != nil {
		env.Progress(text)
	}
}

func endProgress(env *command.Env) { showProgress(env, "") }

// saving returns the options to save a range. For a stale read it chooses the member, which must have a
// leader or have applied its whole log: the last entries may be confirmed writes, which `kv recover` would keep.
func (r read) saving(ctx context.Context, env *command.Env, keys client.Range) (backup.Options, error) {
	o := backup.Options{Keys: keys, Read: backup.Read{Revision: r.revision, Stale: r.stale, At: r.at}}
	if !r.stale {
		return o, nil
	}
	s, err := env.Client.Status(ctx, r.at)
	if err == nil && s.Leader.Name == "" && s.AppliedIndex < s.LastLogIndex {
		err = fmt.Errorf("%s has no leader and has not applied the last %s of its log, so the file would lack keys; start more members, "+
			"or, if the others are lost for good, stop this one and run `kv recover` on its data directory",
			s.Member, print.Count(s.LastLogIndex-s.AppliedIndex, "entry"))
	}
	o.At = cmp.Or(o.At, s.Member)
	return o, err
}

// noteSaved remarks what saved keys may lack.
func noteSaved(env *command.Env, s backup.Summary) {
	if s.StaleAt != "" {
		env.Note("%s answered from its own state, which may be old.", s.StaleAt)
	}
	if s.Leased > 0 && !s.Full {
		env.Note("Skipped %s with a lease.", print.Count(s.Leased, "key"))
	}
}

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
	if p.IsImport() {
		return "import", "imported"
	}
	return "restore", "restored"
}

// apply executes a plan.
func apply(ctx context.Context, env *command.Env, p *backup.Plan) (backup.Result, error) {
	defer endProgress(env)
	c := env.Client
	if p.Changes() > 0 {
		c = unrecorded(env, p.Backup.Keys)
	}
	r, err := p.Apply(ctx, backup.Of(c), func(r backup.Result) { showProgress(env, howFar(p, r)) })
	if r.NotAdvanced != nil {
		env.Note("warning: revisions do not continue far above %d, that of the backup: %v. Restart the clients of the old cluster, "+
			"whose watches and expected revisions are no longer valid.", p.Backup.Revision, r.NotAdvanced)
	}
	return r, incomplete(p, r, err)
}

// howFar says how much of a plan is done.
func howFar(p *backup.Plan, r backup.Result) string {
	_, past := verbs(p)
	return fmt.Sprintf("%d of %s %s", r.Put+r.Delete, print.Count(p.Changes(), "key"), past)
}

// incomplete returns the error of a plan that was not executed as a whole.
func incomplete(p *backup.Plan, r backup.Result, err error) error {
	verb, _ := verbs(p)
	if err == nil && r.Changed > 0 {
		err = fmt.Errorf("other clients changed %s during the %s, such as %s", print.Count(r.Changed, "key"), verb, syntax.Quote(r.Named[0]))
	}
	if err == nil || r.Done() == 0 && r.Unknown == 0 {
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
		next = strings.TrimSpace(fmt.Sprintf("%s Once the cause is removed, the same command can %s the others.", print.Describe(err).Advice, verb))
	}
	return &command.PartialError{Err: err, Done: done + ". " + next}
}
