package keys

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"iter"
	"time"

	"kv/client"
	"kv/client/backup"
	"kv/internal/words"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/keyfile"
	"kv/repl/print"
	"kv/repl/syntax"
)

var restore = &command.Command{
	Name: "restore", Args: "FILE [PREFIX]", Help: "Load keys from a backup.", Writes: true,
	More: "Puts the keys that differ from the backup, and deletes those that are not in it, unless they have a\n" +
		"lease. With PREFIX, or from a backup of a prefix, it changes only keys with that prefix. A key with a\n" +
		"lease gets the time that it has left, or keeps the lease that it has now. Locks and elections are never\n" +
		"restored. Each transaction makes up to 64 changes, so other clients may see a part of a larger restore.\n" +
		"Of a full backup, only the keys are restored; `kv init -from` restores all. If FILE is -, the backup\n" +
		"comes from standard input.",
	Example:      "restore users.kv -dry-run",
	MoreExamples: []string{"restore users.kv -y", "restore all.kv shop/"},
	New: func(f *flag.FlagSet) command.Run {
		var flags planFlags
		flags.define(f)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			r := restoring{env: env, flags: flags, file: args[0], prefix: command.First(args[1:])}
			if len(args) > 1 && r.prefix == "" {
				err := command.Misuse("PREFIX is empty")
				return nil, kverr.Advise(err, "To restore all keys of the backup, write `"+r.line("")+"`.")
			}
			if err := checkFolder(r.prefix, r.line); err != nil {
				return nil, err
			}
			plan, err := r.plan(ctx)
			if err != nil {
				return nil, err
			}
			r.noteOmissions(plan.Backup)
			return flags.run(ctx, env, plan, func(r backup.Result) any { return restoredOf(plan, r) })
		}
	},
}

// restoring is one restore.
type restoring struct {
	env          *command.Env
	flags        planFlags
	file, prefix string
}

// line returns the command with another prefix, or without one.
func (r restoring) line(prefix string) string {
	return fileLine(r.env, "restore", r.file, prefix, r.flags.words())
}

// plan compares the backup with the keys of the cluster.
func (r restoring) plan(ctx context.Context) (*backup.Plan, error) {
	in, err := open(ctx, r.env, r.file)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	defer r.env.Progress("")
	var head firstBytes
	file, err := backup.NewReader(io.TeeReader(in, &head))
	if errors.Is(err, backup.ErrNoBackup) && keyfile.Recognizes(r.file, head) {
		line := fileLine(r.env, "import", r.file, r.prefix, nil)
		err = fmt.Errorf("%w; `%s` puts its keys", err, line)
	}
	if err != nil {
		return nil, err
	}
	saved := file.Head().Keys
	keys := saved
	if r.prefix != "" {
		keys = client.Prefix(r.prefix)
	}
	plan, err := backup.NewRangePlan(ctx, backup.Of(r.env.Client), file, keys, progress(r.env, "compared"))
	if errors.Is(err, backup.ErrNotCovered) {
		err = command.Misuse("the backup has only the keys %s, so it does not cover %s",
			which(saved), syntax.Quote(r.prefix))
		r.flags = planFlags{dryRun: true} // these are not the keys that the user has asked for
		return nil, kverr.Advise(err, "`"+r.line("")+"` shows what a restore of those would change.")
	}
	return plan, err
}

// noteOmissions says what a restore does not bring back.
func (r restoring) noteOmissions(b backup.Summary) {
	if b.Full && r.prefix == "" {
		r.env.Note("This restores only keys. The full backup also has the limits, %s and %s; "+
			"`kv init -from` makes a new cluster of all.", words.Count(b.Users, "user"), words.Count(b.Leases, "lease"))
	}
	if b.Locks > 0 {
		r.env.Note("Locks and elections are never restored. They had %s at the time of the backup.",
			words.Count(b.Locks, "key"))
	}
	if n := expiryUnknown(b); n > 0 {
		r.env.Note("The backup lacks %s, which a restore cannot bring back.", words.Count(n, "expiring key"))
	}
}

// firstBytes keeps the beginning of what is written to it.
type firstBytes []byte

// Write implements io.Writer.
func (f *firstBytes) Write(p []byte) (int, error) {
	const most = 4 << 10
	*f = append(*f, p[:min(len(p), most-len(*f))]...)
	return len(p), nil
}

// summary says what a restore, a revert or an import changes.
func summary(p *backup.Plan) string {
	b, within := p.Backup, ""
	if p.IsImport() {
		return fmt.Sprintf("%s to add, %d to change, %d to delete, %d unchanged, %d skipped because of a lease.",
			words.Count(p.Added, "key"), p.Put-p.Added, p.Delete, p.Same, p.Leased)
	}
	changes := fmt.Sprintf(" %s to put, %d to delete, %d unchanged, %d skipped because of a lease.",
		words.Count(p.Put, "key"), p.Delete, p.Same, p.Leased)
	if p.IsRevert() {
		return fmt.Sprintf("Back to revision %d:", b.Revision) + changes
	}
	count := b.Count
	if p.Keys != b.Keys {
		count, within = p.Count, " with the prefix "+syntax.Quote(p.Keys.From)
	}
	text := fmt.Sprintf("The backup has %s%s of cluster %s at revision %d, from %s.",
		words.Count(count, "key"), within, syntax.Quote(b.Cluster), b.Revision, b.Time.Format(time.RFC3339))
	if b.ClusterID != p.Present.ClusterID {
		text += " This is another cluster."
	}
	if p.Expired > 0 {
		text += fmt.Sprintf(" %s expired since.", words.Count(p.Expired, "key"))
	}
	return text + changes
}

// difference is a key that a restore changes.
type difference struct {
	Change   print.State `json:"change" csv:"1"`
	Key      print.Bytes `json:"key" csv:"2"`
	Value    print.Bytes `json:"value" csv:"3" print:"null"`
	Revision uint64      `json:"mod_revision" csv:"4" print:"null" head:"-"` // of the key in the cluster
}

// differences yields what a plan changes, and closes it.
func differences(p *backup.Plan) iter.Seq2[difference, error] {
	return func(yield func(difference, error) bool) {
		defer p.Close()
		for d, err := range p.All() {
			next := difference{typePut, print.Bytes(d.Key), d.Value, d.ModRevision}
			if d.Kind == backup.Delete {
				next.Change, next.Value = typeDelete, nil
			}
			if !yield(next, err) || err != nil {
				return
			}
		}
	}
}

// restored is the answer to a restore, or to a revert of several keys.
type restored struct {
	Put       uint64 `json:"put" csv:"1"`
	Deleted   uint64 `json:"deleted" csv:"2"`
	Unchanged uint64 `json:"same" csv:"3"`
	Skipped   uint64 `json:"left_alone" csv:"4"` // keys with a lease
	written
	timed
	Expired uint64 `json:"expired"` // keys of the backup
	Locks   uint64 `json:"locks"`   // keys of locks and elections in the whole backup
}

func restoredOf(plan *backup.Plan, r backup.Result) restored {
	return restored{
		Put: r.Put, Deleted: r.Delete, written: writtenOf(r.Header), Unchanged: plan.Same,
		Skipped: plan.Leased, Expired: plan.Expired + r.Expired, Locks: plan.Backup.Locks,
	}
}

// Text implements print.Texter.
func (r restored) Text() string {
	text := fmt.Sprintf("OK  %s put  %d deleted  %d unchanged  %d skipped",
		words.Count(r.Put, "key"), r.Deleted, r.Unchanged, r.Skipped)
	if r.Expired > 0 {
		text += fmt.Sprintf("  %d expired", r.Expired)
	}
	return r.text(text)
}
