package keys

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"iter"
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"kv/client"
	"kv/client/backup"
	"kv/proto/kverr"
	"kv/repl/command"

	"kv/internal/words"
	"kv/repl/print"
	"kv/repl/syntax"
)

var copyCommand = &command.Command{
	Name: "copy", Aliases: []string{"cp"}, Args: "FROM TO", Help: "Copy a key, or all keys with a prefix.", Writes: true,
	More: "A copy has the lease of its source. Nothing is written if a target exists with another value or lease,\n" +
		"unless -force is given. What fits in a transaction is atomic: by default 128 keys, or 64 with leases.\n" +
		"A larger copy can be repeated after an interruption, since equal keys count as done.",
	Example:      "copy config/ staging/ -prefix",
	MoreExamples: []string{"copy greeting motto -force -dry-run"},
	Translate:    checkSeparator,
	New:          transferring{verb: "copy", past: "copied"}.define,
}

var move = &command.Command{
	Name: "move", Aliases: []string{"mv", "rename"}, Args: "FROM TO", Help: "Rename a key, or all keys with a prefix.", Writes: true,
	More: "Keys keep their leases. Nothing is written if a target exists with another value or lease, unless\n" +
		"-force is given. What fits in a transaction is atomic: by default 63 keys. In a larger move, each key\n" +
		"is always in one of the two places, and the command can be repeated after an interruption. No write\n" +
		"of another client is lost: the command fails if that leaves keys in FROM.",
	Example:      "move user/ people/ -prefix",
	MoreExamples: []string{"move greeting motto -force -dry-run"},
	Translate:    checkSeparator,
	New:          transferring{Transfer: backup.Transfer{Move: true}, verb: "move", past: "moved"}.define,
}

// transferring is a copy or a move.
type transferring struct {
	backup.Transfer
	verb, past    string
	force, dryRun bool
}

func (t transferring) define(f *flag.FlagSet) command.Run {
	f.BoolVar(&t.Prefix, "prefix", false, t.verb+" all keys that begin with FROM, and replace that with TO")
	f.BoolVar(&t.force, "force", false, "overwrite keys that differ")
	f.BoolVar(&t.dryRun, "dry-run", false, "only show what would be "+t.past)
	return t.run
}

func (t *transferring) run(ctx context.Context, env *command.Env, args []string) (any, error) {
	t.From, t.To = args[0], args[1]
	plan, err := backup.NewTransferPlan(ctx, backup.Of(env.Client), t.Transfer, progress(env, "compared"))
	env.Progress("")
	if err != nil {
		return nil, err
	}
	if plan.Leased > 0 && plan.Backup.Count == 0 {
		return nil, command.Misuse("the keys of locks and elections cannot be %s or overwritten", t.past)
	}
	if plan.Leased > 0 {
		env.Note("Skipped %s of locks and elections.", words.Count(plan.Leased, "key"))
	}
	if plan.Backup.Count == 0 {
		return nil, notFound(ctx, env, t.From, t.Prefix)
	}
	losesKeys := t.Move
	if plan.Put > plan.Added {
		losesKeys = t.force // otherwise the plan is refused
	}
	check := checkUndo(ctx, env, plan, losesKeys)
	if t.dryRun {
		env.Note("%s to add, %d to overwrite, %d equal.",
			words.Count(plan.Added, "key"), plan.Put-plan.Added, plan.Same+plan.Delete)
		return t.preview(plan), nil
	}
	defer plan.Close() // an error concerns a temporary file that was deleted already
	if err := t.refuseOverwriting(plan); err != nil {
		return nil, err
	}
	return t.apply(ctx, env, plan, check)
}

// notFound returns the error for a key, or a prefix, that has no keys.
func notFound(ctx context.Context, env *command.Env, name string, isPrefix bool) error {
	if isPrefix {
		return command.NotFound("no key begins with %s", syntax.Quote(name))
	}
	if below, err := countKeys(ctx, env, client.Prefix(name), read{}); err == nil && below.Count > 0 {
		return command.NotFound("key not found; for the %s with this prefix, add -prefix",
			words.Count(below.Count, "key"))
	}
	return errKeyNotFound
}

// checkSeparator refuses a / that does not mean what it does for files, unless -- stands before the arguments.
func checkSeparator(f *flag.FlagSet) func(*command.Call) error {
	return func(c *command.Call) error {
		if len(c.Args) != 2 || slices.Contains(c.Words, "--") {
			return nil
		}
		const otherwise = ". If you mean that, write -- before FROM"
		from, to, isPrefix := c.Args[0], c.Args[1], f.Lookup("prefix").Value.String() == "true"
		switch {
		case isPrefix && strings.HasSuffix(from, "/") && endsInName(to):
			return command.Misuse("%s would become %s; write %s as TO"+otherwise,
				syntax.Quote(from+"x"), syntax.Quote(to+"x"), command.PasteWord(to+"/"))
		case isPrefix && strings.HasSuffix(to, "/") && endsInName(from):
			return command.Misuse("%s would become %s; write %s as FROM"+otherwise,
				syntax.Quote(from+"/x"), syntax.Quote(to+"/x"), command.PasteWord(from+"/"))
		case !isPrefix && strings.HasSuffix(to, "/") && endsInName(from):
			return command.Misuse("%s would be the new key, not its folder; write %s as TO"+otherwise,
				syntax.Quote(to), command.PasteWord(to+path.Base(from)))
		}
		return nil
	}
}

// endsInName reports whether a key ends with a letter or a digit, and so with no separator.
func endsInName(key string) bool {
	last, _ := utf8.DecodeLastRuneInString(key)
	return unicode.IsLetter(last) || unicode.IsDigit(last)
}

// refuseOverwriting returns an error if the plan overwrites a key without -force.
func (t *transferring) refuseOverwriting(p *backup.Plan) error {
	if t.force || p.Put == p.Added {
		return nil
	}
	for d, err := range p.All() {
		if err != nil {
			return err
		}
		if d.Kind != backup.Put || d.ModRevision == 0 {
			continue
		}
		text := syntax.Quote(brief(d.Key, longValue)) + " exists with another value or lease"
		if others := p.Put - p.Added - 1; others > 0 {
			text += ", as well as " + words.Count(others, "other key")
		}
		return kverr.Advise(client.ErrConflict.Withf("%s", text),
			"`compare` with the same arguments shows the differences, and -force overwrites.")
	}
	return nil
}

// apply executes a plan.
func (t *transferring) apply(ctx context.Context, env *command.Env, p *backup.Plan, check undoCheck) (any, error) {
	defer env.Progress("")
	written := []client.Range{rangeOf(t.To, t.Prefix)}
	if t.Move {
		written = slices.Insert(written, 0, p.Backup.Keys) // an undo brings the source back before it drops the target
	}
	howFar := func(r backup.Result) string {
		return fmt.Sprintf("%d of %s %s", r.Put+r.Delete, words.Count(p.Changes(), "key"), t.past)
	}
	r, err := p.Apply(ctx, backup.Of(unrecorded(env, written...)), func(r backup.Result) { env.Progress(howFar(r)) })
	if p.Put > p.Added && r.Put > 0 {
		check.noteOverwritten(ctx, env, written...)
	}
	if err == nil && r.Changed > 0 {
		err = client.ErrConflict.Withf("other clients wrote %s during the %s, such as %s",
			words.Count(r.Changed, "key"), t.verb, syntax.Quote(r.Named[0]))
	}
	switch nothing := r.Put+r.Delete == 0; {
	case err == nil && nothing && p.Same == 0: // another client was faster, or the lease has ended
		return nil, notFound(ctx, env, t.From, t.Prefix)
	case err == nil:
		return transferred{Keys: r.Put + r.Delete, Unchanged: p.Same, Atomic: p.Atomic(), written: writtenOf(r.Header), past: t.past}, nil
	case nothing && r.Unknown == 0 && errors.Is(err, client.ErrConflict):
		return nil, kverr.Advise(err, "Run the command again.")
	case nothing && (r.Unknown == 0 || p.Atomic()):
		return nil, err
	case r.Unknown > 0:
		return nil, partly(err, fmt.Sprintf("%s, %d unknown", howFar(r), r.Unknown), t.verb)
	}
	return nil, partly(err, howFar(r), t.verb)
}

// rangeOf returns the range of a key or a prefix.
func rangeOf(name string, isPrefix bool) client.Range {
	if isPrefix {
		return client.Prefix(name)
	}
	return only(name)
}

// plannedKey is a key that a copy or a move would write or delete.
type plannedKey struct {
	Change print.State `json:"change"` // of the target: add, overwrite or equal
	From   print.Bytes `json:"from"`
	To     print.Bytes `json:"to"`
}

// preview yields what a plan changes, and closes it. It ends with a verdict if the command would refuse the plan.
func (t *transferring) preview(p *backup.Plan) iter.Seq2[plannedKey, error] {
	return func(yield func(plannedKey, error) bool) {
		defer p.Close()
		for d, err := range p.All() {
			next := plannedKey{print.State{Word: "overwrite", Mood: print.Warning}, print.Bytes(t.From + strings.TrimPrefix(d.Key, t.To)), print.Bytes(d.Key)}
			switch {
			case d.Kind == backup.Delete:
				next.Change = print.State{Word: "equal"}
			case d.ModRevision == 0:
				next.Change = print.State{Word: "add", Mood: print.Good}
			}
			if !yield(next, err) || err != nil {
				return
			}
		}
		if !t.force && p.Put > p.Added {
			yield(plannedKey{}, &command.VerdictError{Text: fmt.Sprintf("To overwrite %s, add -force.",
				words.Count(p.Put-p.Added, "key"))})
		}
	}
}

// transferred is the answer to a copy or a move.
type transferred struct {
	Keys      uint64 `json:"keys" csv:"1"`
	Unchanged uint64 `json:"unchanged" csv:"2"` // keys that a copy found equal
	Atomic    bool   `json:"atomic" csv:"3"`
	written
	timed
	past string
}

// Text implements print.Texter.
func (t transferred) Text() string {
	text := "OK  " + words.Count(t.Keys, "key") + " " + t.past
	if t.Unchanged > 0 {
		text += fmt.Sprintf("  %d unchanged", t.Unchanged)
	}
	if !t.Atomic {
		text += "  not atomic"
	}
	return t.text(text)
}
