package keys

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"unicode/utf8"

	"kv/client"
	"kv/client/backup"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/keyfile"

	"kv/internal/words"
	"kv/repl/print"
	"kv/repl/syntax"
)

var importCommand = &command.Command{
	Name: "import", Args: "FILE [PREFIX]", Help: "Put the keys of a file, or the files of a folder.", Writes: true,
	More: "Reads JSON, JSON Lines, YAML, TOML, CSV, .env, .properties, and the output of `list -o json`, `consul\n" +
		"kv export` and `etcdctl get -w json`. PREFIX is put before each key, and nested names are joined with\n" +
		"/. Values are stored as they are written. CSV needs a header such as key,value, or -key-field. In a\n" +
		"folder, each file that is not hidden is a key. Nothing is written if the file has an error. If FILE\n" +
		"is -, the keys come from standard input.\n\n" +
		"Nothing is deleted without -prune. With it, a person is asked first, and keys with a lease are spared.\n" +
		planRules,
	Example: "import config.yaml app/ -dry-run",
	MoreExamples: []string{
		"import users.csv users/ -key-field id", "import application.yml prod/ -document 2",
		"import prices.txt -format csv -encoding windows-1252",
		"import listed.json copy/ -drop-lease", "import config.yaml app/ -prune -dry-run -prev -exit-code",
		"import config.yaml app/ -prune -if-rev 12 -y", "import config.yaml old -as-is",
	},
	New: func(f *flag.FlagSet) command.Run {
		var file importFile
		command.OneOf(f, &file.Format, "format", keyfile.ReadFormats, "read `FORMAT`: %s")
		command.Value(f, &file.KeyField, "key-field",
			"store each row or object as JSON, under the value of its field `NAME`", parseField)
		command.Value(f, &file.Document, "document", "read document `N` of several in YAML; the first is 1",
			command.Nonzero(command.Uint[uint64]))
		command.Value(f, &file.Encoding, "encoding", "`NAME` of an encoding other than UTF-8, such as windows-1252",
			keyfile.ParseEncoding)
		f.BoolVar(&file.DropLease, "drop-lease", false, "store keys for ever that have a lease or a TTL in the file")
		f.BoolVar(&file.prune, "prune", false, "also delete the keys with PREFIX that the file lacks")
		defineAsIs(f, &file.asIs)
		file.flags.define(f, true)
		file.flags.defineIfRev(f)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			file.Name, file.prefix = args[0], command.First(args[1:])
			if err := file.check(ctx, env, len(args) > 1); err != nil {
				return nil, err
			}
			plan, err := file.plan(ctx, env)
			if err != nil {
				return nil, file.explain(env, err)
			}
			return file.run(ctx, env, plan)
		}
	},
}

// run runs the plan of the import.
func (f importFile) run(ctx context.Context, env *command.Env, p *backup.Plan) (any, error) {
	keys, deletions := enclosing(p.Keys), ""
	if f.prune {
		keys, deletions = p.Keys, fmt.Sprintf(" %d to delete,", p.Delete)
	}
	run := &planRun{
		planFlags: f.flags, env: env, plan: p, verb: "import",
		args: append([]string{f.Name}, flagIf(f.prefix != "", f.prefix)...), sourceFlags: f.sourceFlags(nil),
		written: oneRange(keys), reviewed: []client.Range{client.Prefix(f.prefix)},
		asks: f.prune, isPiped: isPipe(f.Name),
		summary: fmt.Sprintf("%s to add, %d to change,%s %d unchanged, %d skipped because of a lease.",
			words.Count(p.Added, "key"), p.Put-p.Added, deletions, p.Same, p.Leased),
		preview: func(r review) any { return r.preview(additionOf, nil) },
		answer:  func(r backup.Result) any { return importedOf(p, r) },
	}
	replacesAll := p.Delete > 0 && p.Same == 0 && p.Put == p.Added
	if replacesAll && !f.flags.yes && !f.flags.dryRun && !env.Audience.IsAsked() {
		_ = p.Close() // an error concerns a temporary file that was deleted already
		err := command.Misuse("the source has none of the present keys %s, so -prune would delete all %d",
			which(p.Keys), p.Delete)
		return nil, kverr.Advise(err, "`"+run.line("-dry-run")+"` shows what would change. If you mean that, add -y.")
	}
	if p.Leased > 0 && !f.prune && !f.flags.dryRun {
		env.Note("Skipped %s of locks and elections.", words.Count(p.Leased, "key"))
	}
	return run.run(ctx)
}

func parseField(name string) (string, error) {
	if name == "" {
		return "", errors.New("not the name of a field or column")
	}
	return name, nil
}

// importFile is a file or a folder to import.
type importFile struct {
	keyfile.Options
	prefix      string
	prune, asIs bool
	flags       planFlags
}

// plan compares the file with the keys of the cluster.
func (f importFile) plan(ctx context.Context, env *command.Env) (*backup.Plan, error) {
	in, err := open(ctx, env, f.Name)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	options := f.Options
	options.Whole = f.prune
	what, records := "file", keyfile.Read(in, options, noteOf(env))
	if isFolder(in) {
		if f.Options != (keyfile.Options{Name: f.Name}) {
			return nil, command.Misuse("the files of a folder are stored as they are, so " +
				"-format, -encoding, -key-field, -document and -drop-lease do not apply")
		}
		folder, err := env.Host.OpenFolder(f.Name)
		if err != nil {
			return nil, err
		}
		defer folder.Close()
		what, records = "folder", keyfile.ReadFolder(folder, noteOf(env))
	}
	defer env.Progress("")
	store, records, compared := backup.Of(env.Client), f.withPrefix(ctx, env, records), progress(env, "compared")
	if f.prune {
		plan, err := backup.NewPrunePlan(ctx, store, records, client.Prefix(f.prefix), compared)
		if errors.Is(err, backup.ErrNoKeys) {
			line := command.PasteLine(env.LineStart, []string{"delete", f.prefix}, []string{"-prefix"})
			err = command.Misuse("the %s has no keys, so -prune would delete all keys with the prefix", what)
			return nil, kverr.Advise(err, "If you want that, write `"+line+"`.")
		}
		return plan, err
	}
	plan, err := backup.NewImportPlan(ctx, store, records, compared)
	if err == nil && plan.Backup.Count == 0 {
		env.Note("The %s has no keys.", what)
	}
	return plan, err
}

func isFolder(in io.Reader) bool {
	file, ok := in.(fs.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.IsDir()
}

// noteOf returns the function that takes the remarks of package keyfile.
func noteOf(env *command.Env) func(string) {
	return func(text string) { env.Note("%s", text) }
}

// withPrefix puts the prefix before each key, and shows the progress. It refuses a key that would run into the prefix.
func (f importFile) withPrefix(ctx context.Context, env *command.Env, records keyfile.Records) keyfile.Records {
	needsSeparator := endsInName(f.prefix) && !f.asIs
	return func(yield func(backup.Record, error) bool) {
		read, n := progress(env, "read"), uint64(0)
		for r, err := range records {
			if first, _ := utf8.DecodeRuneInString(r.Key); err == nil && needsSeparator && isOfName(first) {
				why := "a key would be " + syntax.Quote(brief(f.prefix+r.Key, longKey))
				err = refusePrefix(f.prefix, why, storeHas(ctx, env, 0), f.lineWith(env))
			}
			n++
			if n%1000 == 0 {
				read(n)
			}
			r.Key = f.prefix + r.Key
			if r.List != "" {
				r.List = r.Key[:len(f.prefix)+len(r.List)]
			}
			if !yield(r, err) {
				return
			}
		}
	}
}

// addition is a key that an import adds, changes or deletes.
type addition struct {
	Change print.State `json:"change"`
	Key    print.Bytes `json:"key"`
	Value  print.Bytes `json:"value" print:"null"`
	reviewed
}

func additionOf(d backup.Difference, common reviewed) addition {
	return addition{common.shown[0].Change, print.Bytes(d.Key), d.Value, common}
}

// AppendLine implements print.Liner.
func (a addition) AppendLine(line []byte, word print.AppendWord) []byte {
	return a.appendPlain(line, word, a.Change, a.Key, a.Value)
}

// imported is the answer to an import.
type imported struct {
	Added     uint64 `json:"added"`
	Changed   uint64 `json:"changed"`
	Unchanged uint64 `json:"unchanged"`
	Skipped   uint64 `json:"skipped"` // keys with a lease
	Revision  uint64 `json:"revision"`
	Leader    string `json:"leader"`
	Deleted   uint64 `json:"deleted"`
	planned
	undoable
}

func importedOf(p *backup.Plan, r backup.Result) imported {
	return imported{
		Added: p.Added, Changed: p.Put - p.Added, Unchanged: p.Same, Skipped: p.Leased, Deleted: r.Delete,
		Revision: r.Revision, Leader: r.Leader.Name, planned: plannedOf(p), undoable: undoable{r.Transaction},
	}
}

// Text implements print.Texter.
func (i imported) Text() string {
	text := fmt.Sprintf("OK  %s added  %d changed  %d unchanged", words.Count(i.Added, "key"), i.Changed, i.Unchanged)
	if i.Deleted > 0 {
		text += fmt.Sprintf("  %d deleted", i.Deleted)
	}
	return written{Revision: i.Revision, Leader: i.Leader}.text(text + i.remark())
}
