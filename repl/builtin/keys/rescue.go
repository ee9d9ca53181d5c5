package keys

import (
	"context"
	"fmt"
	"io"

	"kv/client"
	"kv/client/backup"
	"kv/proto/kverr"
	"kv/repl/command"
)

// rescue saves the source of a revert in a file. A revert of several transactions can push its own source out of the
// history. If it is then interrupted, the keys that it has not put yet would be lost for good. All methods work on nil,
// which stands for a plan whose source is elsewhere.
type rescue struct {
	keys     client.Range
	revision uint64
	file     string // "" unless the source is saved
}

func (s *rescue) isSaved() bool { return s != nil && s.file != "" }

// save writes the file, if the source may leave the history before the plan is done.
func (s *rescue) save(ctx context.Context, r *planRun) error {
	if s == nil || s.isSafe(ctx, r) {
		return nil
	}
	env := r.env
	// The file has the whole range, and not only the differences, because a restore deletes what its file lacks.
	o := backup.Options{Keys: s.keys, Read: backup.Read{Revision: s.revision}, Progress: progress(env, "saved")}
	file, err := env.Host.WriteTemp("kv-revert-*.kv", func(w io.Writer) error {
		_, err := backup.Write(ctx, backup.Of(env.Client), w, o)
		return err
	})
	if err == nil || ctx.Err() != nil {
		s.file = file
		return err
	}
	words, flags := []string{"backup", "old.kv"}, []string{"-rev", fmt.Sprint(s.revision)}
	if s.keys == client.Prefix(s.keys.From) {
		words = append(words, flagIf(s.keys.From != "", s.keys.From)...)
	} else {
		flags = append(flags, rangeWords(s.keys)...)
	}
	const text = "so large a %s may push its source out of the history, and kv cannot save the source first: %v"
	return kverr.Advise(fmt.Errorf(text, r.verb, err), fmt.Sprintf("Nothing was changed. Save the source with `%s`, then run `%s`.",
		command.PasteLine(env.LineStart, words, flags), fileLine(env, "restore", "old.kv", "", nil)))
}

// isSafe reports whether the history has the source, and room for all changes of the plan on top of what it holds.
func (s *rescue) isSafe(ctx context.Context, r *planRun) bool {
	ctx, cancel := context.WithTimeout(ctx, countWait)
	defer cancel()
	status, err := r.env.Client.Status(ctx, r.plan.Present.Member)
	switch {
	case err != nil || s.revision+1 < status.OldestRevision:
		return false
	case status.MaxHistoryChanges == 0: // etcd does not tell its limits, so only a shell with files takes the precaution
		return r.env.IsGuest()
	case status.HistoryChanges >= status.MaxHistoryChanges || status.HistoryBytes >= status.MaxHistoryBytes:
		return false
	}
	status.MaxHistoryChanges -= status.HistoryChanges
	status.MaxHistoryBytes -= status.HistoryBytes
	return r.plan.FitsHistory(status)
}

// howToFinish is that of planRun.
func (s *rescue) howToFinish(r *planRun) string {
	return "`" + fileLine(r.env, "restore", s.file, "", flagIf(r.yes, "-y")) + "` finishes it"
}

// remove deletes the file after success.
func (s *rescue) remove(env *command.Env) {
	if !s.isSaved() {
		return
	}
	if err := env.Host.Remove(s.file); err != nil {
		env.Note("warning: a file with the old keys is left: %v", err)
	}
	s.file = ""
}
