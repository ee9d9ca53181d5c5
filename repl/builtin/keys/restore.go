package keys

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"strings"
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
		"lease. With PREFIX, or from a backup of a prefix, it changes only keys with that prefix. A key returns\n" +
		"to its lease, or gets the time that it has left. Locks and elections are never restored. Of a full\n" +
		"backup, only the keys are restored; `kv init -from` restores all. If FILE is -, the backup comes from\n" +
		"standard input. FILE may also be the file that an interrupted `undo` or `revert` has named.\n" + planRules,
	Example: "restore users.kv -dry-run",
	MoreExamples: []string{
		"restore users.kv -y", "restore all.kv shop/ -dry-run -prev -exit-code",
		"restore all.kv user -as-is -if-rev 12",
	},
	New: func(f *flag.FlagSet) command.Run {
		var r restoring
		r.define(f, true)
		r.defineIfRev(f)
		defineAsIs(f, &r.asIs)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			r.env, r.file, r.prefix = env, args[0], command.First(args[1:])
			if err := r.check(); err != nil {
				return nil, err
			}
			if len(args) > 1 && r.prefix == "" {
				return nil, refuseEmptyPrefix("restore", fileLine(env, "restore", r.file, "", []string{"-dry-run"}))
			}
			plan, err := r.plan(ctx)
			if err != nil {
				return nil, err
			}
			if hasNoKeys(plan) && r.prefix != "" {
				return nil, command.NotFound("neither the backup nor the store has keys %s", which(plan.Keys))
			}
			r.noteOmissions(plan.Backup)
			run := restoreRun(env, r.planFlags, plan, "restore", describeBackup(plan))
			run.args, run.sourceFlags = args, flagIf(r.asIs, asIs)
			if plan.Backup.SavedPlan && strings.HasSuffix(plan.Keys.To, "\x00") { // as that of an undo does
				run.written = oneRange(enclosing(plan.Keys))
			}
			run.isPiped = isPipe(r.file)
			return run.run(ctx)
		}
	},
}

// restoring is one restore.
type restoring struct {
	planFlags
	env          *command.Env
	file, prefix string
	asIs         bool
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
	if endsInName(r.prefix) && !r.asIs {
		return nil, r.refusePrefix(ctx, file)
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
		line := fileLine(r.env, "restore", r.file, "", []string{"-dry-run"}) // the user has not asked for these keys
		return nil, kverr.Advise(err, "`"+line+"` shows what a restore of those would change.")
	}
	return plan, err
}

// refusePrefix refuses a prefix that ends within a name. The keys of the backup tell which separator is missing.
func (r restoring) refusePrefix(ctx context.Context, file *backup.Reader) error {
	inFile := make(map[string]bool)
	for k, err := range file.Keys() {
		if err == nil && strings.HasPrefix(k.Key, r.prefix) {
			inFile[r.prefix] = true
			inFile[k.Key[:min(len(k.Key), len(r.prefix)+1)]] = true
		}
	}
	inStore := storeHas(ctx, r.env, 0)
	hasKeys := func(prefix string) bool { return inFile[prefix] || inStore(prefix) }
	line := func(prefix string) string { return fileLine(r.env, "restore", r.file, prefix, r.words()) }
	return refuseCovering(r.prefix, hasKeys, line)
}

// hasNoKeys reports whether neither the source of a plan nor the store has a key in its range. Such a plan has no file
// to close.
func hasNoKeys(p *backup.Plan) bool { return p.Count+p.Delete+p.Leased == 0 }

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

// describeBackup says what the backup of a plan has.
func describeBackup(p *backup.Plan) string {
	b, count, within := p.Backup, p.Backup.Count, ""
	if b.SavedPlan {
		return fmt.Sprintf("To finish the undo or revert of %s:", b.Time.Format(time.RFC3339))
	}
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
	return text
}

// restoreRun returns the run of a plan that brings old keys back. source begins its summary.
func restoreRun(env *command.Env, flags planFlags, p *backup.Plan, verb, source string) *planRun {
	return &planRun{
		planFlags: flags, env: env, plan: p, verb: verb, asks: true,
		written: oneRange(p.Keys), reviewed: []client.Range{p.Keys},
		summary: fmt.Sprintf("%s %s to put, %d to delete, %d unchanged, %d skipped because of a lease.",
			source, words.Count(p.Put, "key"), p.Delete, p.Same, p.Leased),
		preview: func(r review) any { return r.preview(differenceOf, nil) },
		answer:  func(r backup.Result) any { return restoredOf(p, r) },
	}
}

// difference is a key that a restore changes.
type difference struct {
	Change   print.State `json:"change" csv:"1"`
	Key      print.Bytes `json:"key" csv:"2"`
	Value    print.Bytes `json:"value" csv:"3" print:"null"`
	Revision uint64      `json:"mod_revision" csv:"4" print:"null"` // of the key in the cluster
	reviewed
}

func differenceOf(d backup.Difference, common reviewed) difference {
	if d.Kind == backup.Delete {
		return difference{typeDelete, print.Bytes(d.Key), nil, d.ModRevision, common}
	}
	return difference{typePut, print.Bytes(d.Key), d.Value, d.ModRevision, common}
}

// AppendLine implements print.Liner.
func (d difference) AppendLine(line []byte, word print.AppendWord) []byte {
	return d.appendPlain(line, word, d.Change, d.Key, d.Value)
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
	planned
	undoable
	Conflicts uint64 `json:"conflicts" csv:"last"` // keys that `undo -partial` has left alone
}

func restoredOf(plan *backup.Plan, r backup.Result) restored {
	return restored{
		Put: r.Put, Deleted: r.Delete, written: writtenOf(r.Header), Unchanged: plan.Same,
		Skipped: plan.Leased, Expired: plan.Expired + r.Expired, Locks: plan.Backup.Locks, planned: plannedOf(plan),
		undoable: undoable{r.Transaction}, Conflicts: r.Changed,
	}
}

// Text implements print.Texter.
func (r restored) Text() string {
	text := fmt.Sprintf("OK  %s put  %d deleted  %d unchanged  %d skipped",
		words.Count(r.Put, "key"), r.Deleted, r.Unchanged, r.Skipped)
	if r.Expired > 0 {
		text += fmt.Sprintf("  %d expired", r.Expired)
	}
	if r.Conflicts > 0 {
		text += "  " + words.Count(r.Conflicts, "conflict")
	}
	return r.text(text + r.remark())
}
