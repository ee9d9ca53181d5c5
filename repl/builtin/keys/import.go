package keys

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"strings"
	"unicode"

	"kv/client"
	"kv/client/backup"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/keyfile"

	"kv/internal/words"
	"kv/repl/print"
	"kv/repl/session"
	"kv/repl/syntax"
)

var importCommand = &command.Command{
	Name: "import", Args: "FILE [PREFIX]", Help: "Put the keys of a file, or the files of a folder.", Writes: true,
	More: "Reads JSON, JSON Lines, YAML, TOML, CSV, .env, .properties, and the output of `list -o json`, `consul\n" +
		"kv export` and `etcdctl get -w json`. PREFIX is put before each key, and nested names are joined with\n" +
		"/. Values are stored as they are written. CSV needs a header such as key,value, or -key-field. In a\n" +
		"folder, each file that is not hidden is a key. Nothing is written if the file has an error. Up to\n" +
		"128 changes and 4 MiB are one transaction. If FILE is -, the keys come from standard input.\n\n" +
		"Nothing is deleted without -prune. With it, a person is asked first, and keys with a lease are spared.",
	Example: "import config.yaml app/ -dry-run",
	MoreExamples: []string{
		"import users.csv users/ -key-field id", "import application.yml prod/ -document 2", "import prices.txt -format csv -encoding windows-1252",
		"import listed.json copy/ -drop-lease", "import config.yaml app/ -prune -y",
	},
	New: func(f *flag.FlagSet) command.Run {
		var file importFile
		command.OneOf(f, &file.Format, "format", keyfile.ReadFormats, "read `FORMAT`: %s")
		command.Value(f, &file.KeyField, "key-field", "store each row or object as JSON, under the value of its field `NAME`", parseField)
		command.Value(f, &file.Document, "document", "read document `N` of several in YAML; the first is 1",
			command.Nonzero(command.Uint[uint64]))
		command.Value(f, &file.Encoding, "encoding", "`NAME` of an encoding other than UTF-8, such as windows-1252",
			keyfile.ParseEncoding)
		f.BoolVar(&file.DropLease, "drop-lease", false, "store keys for ever that have a lease or a TTL in the file")
		prune := f.Bool("prune", false, "also delete the keys with PREFIX that the file lacks")
		var flags planFlags
		flags.define(f)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			file.Name, file.prefix = args[0], command.First(args[1:])
			if *prune {
				if err := file.checkPrune(env, f); err != nil {
					return nil, err
				}
			}
			plan, err := file.plan(ctx, env, *prune)
			if err != nil {
				return nil, file.explain(env, f, err)
			}
			if *prune {
				return flags.run(ctx, env, plan, func(r backup.Result) any { return importedOf(plan, r) })
			}
			check := checkUndo(ctx, env, plan, plan.Changes() > plan.Added)
			if flags.dryRun {
				env.Note("%s to add, %d to change, %d unchanged, %d skipped because of a lease.",
					words.Count(plan.Added, "key"), plan.Put-plan.Added, plan.Same, plan.Leased)
				return additions(plan), nil
			}
			defer plan.Close() // an error concerns a temporary file that was deleted already
			if plan.Leased > 0 {
				env.Note("Skipped %s of locks and elections.", words.Count(plan.Leased, "key"))
			}
			r, err := apply(ctx, env, plan)
			if plan.Put > plan.Added && r.Put > 0 && session.IsAsked(env) {
				check.noteOverwritten(ctx, env, enclosing(plan.Keys))
			}
			return importedOf(plan, r), err
		}
	},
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
	prefix string
}

// plan compares the file with the keys of the cluster.
func (f importFile) plan(ctx context.Context, env *command.Env, prune bool) (*backup.Plan, error) {
	in, err := open(ctx, env, f.Name)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	what, records := "file", keyfile.Read(in, f.Options, noteOf(env))
	if isFolder(in) {
		if f != (importFile{Options: keyfile.Options{Name: f.Name}, prefix: f.prefix}) {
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
	store, records, compared := backup.Of(env.Client), f.withPrefix(env, records), progress(env, "compared")
	if prune {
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

// withPrefix puts the prefix before each key, and shows the progress.
func (f importFile) withPrefix(env *command.Env, records keyfile.Records) keyfile.Records {
	return func(yield func(backup.Record, error) bool) {
		read, n := progress(env, "read"), uint64(0)
		for r, err := range records {
			if n++; n == 1 && err == nil && runTogether(f.prefix, r.Key) {
				env.Note("PREFIX does not end with /, so the first key is %s.", syntax.Quote(brief(f.prefix+r.Key, longValue)))
			}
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

// runTogether reports whether no separator stands between a prefix and a key.
func runTogether(prefix, key string) bool {
	isWord := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	return strings.TrimRightFunc(prefix, isWord) != prefix && strings.TrimLeftFunc(key, isWord) != key
}

// addition is a key that an import adds, changes or deletes.
type addition struct {
	Change print.State `json:"change"`
	Key    print.Bytes `json:"key"`
	Value  print.Bytes `json:"value" print:"null"`
}

// additions yields what the plan of an import changes, and closes it.
func additions(p *backup.Plan) iter.Seq2[addition, error] {
	return func(yield func(addition, error) bool) {
		defer p.Close()
		for d, err := range p.All() {
			next := addition{print.State{Word: "change", Mood: print.Warning}, print.Bytes(d.Key), d.Value}
			if d.ModRevision == 0 {
				next.Change = print.State{Word: "add", Mood: print.Good}
			}
			if d.Kind == backup.Delete {
				next.Change, next.Value = typeDelete, nil
			}
			if !yield(next, err) {
				return
			}
		}
	}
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
}

func importedOf(p *backup.Plan, r backup.Result) imported {
	return imported{p.Added, p.Put - p.Added, p.Same, p.Leased, r.Revision, r.Leader.Name, r.Delete}
}

// Text implements print.Texter.
func (i imported) Text() string {
	text := fmt.Sprintf("OK  %s added  %d changed  %d unchanged", words.Count(i.Added, "key"), i.Changed, i.Unchanged)
	if i.Deleted > 0 {
		text += fmt.Sprintf("  %d deleted", i.Deleted)
	}
	return written{Revision: i.Revision, Leader: i.Leader}.text(text)
}

// Plain implements print.Plainer.
func (i imported) Plain() string { return fmt.Sprint(i.Revision) }
