package keys

import (
	"context"
	"fmt"
	"io"

	"kv/client"
	"kv/client/backup"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/keyfile"
)

// rescue saves the source of a revert or an undo in a file. Such a plan of several transactions can push its own source
// out of the history. If it is then interrupted, the keys that it has not put yet would be lost for good. All methods
// work on nil, which stands for a plan whose source is elsewhere.
type rescue struct {
	keys     client.Range
	revision uint64
	// isPartial: the plan takes back only some changes, so no restore of the range may finish it.
	isPartial bool
	file      string // "" unless the source is saved
}

func (s *rescue) isSaved() bool { return s != nil && s.file != "" }

// save writes the file, if the source may leave the history before the plan is done.
func (s *rescue) save(ctx context.Context, r *planRun) error {
	if s == nil || s.isSafe(ctx, r) {
		return nil
	}
	env := r.env
	pattern, write := "kv-revert-*.kv", func(w io.Writer) error {
		// The file has the whole range, and not only the differences, because a restore deletes what its file lacks.
		o := backup.Options{Keys: s.keys, Revision: s.revision, Progress: progress(env, "saved")}
		_, err := backup.Write(ctx, backup.Of(env.Client), w, o)
		return err
	}
	if s.isPartial {
		pattern, write = "kv-undo-*.jsonl", func(w io.Writer) error {
			return keyfile.Write(w, keyfile.JSONLines, permanentPuts(r.plan))
		}
	}
	file, err := env.Host.WriteTemp(pattern, write)
	if err == nil || ctx.Err() != nil {
		s.file = file
		return err
	}
	keys := r.written.ranges()[0]
	words, flags := []string{"backup", "old.kv"}, []string{"-rev", fmt.Sprint(s.revision)}
	if keys == client.Prefix(keys.From) {
		words = append(words, flagIf(keys.From != "", keys.From)...)
	} else {
		flags = append(flags, rangeWords(keys)...)
	}
	advice := "Nothing was changed. `" + command.PasteLine(env.LineStart, words, flags) + "` saves the old keys"
	if s.isPartial {
		advice += ". Run this again where kv can write to the temporary directory, which TMPDIR names."
	} else {
		advice += ", and `" + fileLine(env, "restore", "old.kv", "", nil) + "` then puts them back."
	}
	const text = "this %s is so large that it may push its source out of the history, and kv cannot save the source: %v"
	return kverr.Advise(fmt.Errorf(text, r.verb, err), advice)
}

// permanentPuts yields the values that a plan puts without a lease. An import would make any other permanent.
func permanentPuts(p *backup.Plan) keyfile.Records {
	return func(yield func(backup.Record, error) bool) {
		for d, err := range p.All() {
			isPermanent := d.Kind == backup.Put && d.Lease == 0 && d.Expires.IsZero()
			if (isPermanent || err != nil) && !yield(backup.Record{Key: d.Key, Value: d.Value}, err) {
				return
			}
		}
	}
}

// isSafe reports whether the history has the source, and room for all changes of the plan on top of what it holds.
func (s *rescue) isSafe(ctx context.Context, r *planRun) bool {
	ctx, cancel := context.WithTimeout(ctx, countWait)
	defer cancel()
	status, err := r.env.Client.Status(ctx, r.plan.Present.Member)
	switch {
	case err != nil || s.revision+1 < status.OldestRevision:
		return false
	case status.MaxHistoryChanges == 0:
		// etcd does not tell its limits, so only a shell with files takes the precaution.
		return r.env.Host == nil
	case status.HistoryChanges >= status.MaxHistoryChanges || status.HistoryBytes >= status.MaxHistoryBytes:
		return false
	}
	status.MaxHistoryChanges -= status.HistoryChanges
	status.MaxHistoryBytes -= status.HistoryBytes
	return r.plan.FitsHistory(status)
}

// line returns the command that reads the saved file.
func (s *rescue) line(env *command.Env, flags ...string) string {
	if s.isPartial {
		return fileLine(env, "import", s.file, "", flags)
	}
	return fileLine(env, "restore", s.file, "", flags)
}

// howToFinish is that of planRun.
func (s *rescue) howToFinish(r *planRun) string {
	const cleanUp = ". Delete that file afterwards"
	yes := flagIf(r.yes, "-y")
	if s.isPartial {
		return "`" + r.line(yes...) + "` finishes it. If the history has lost the old values by then, `" +
			s.line(r.env) + "` puts them back" + cleanUp
	}
	return "`" + s.line(r.env, yes...) + "` finishes it" + cleanUp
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
