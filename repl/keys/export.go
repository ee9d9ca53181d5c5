package keys

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"

	"kv/client"
	"kv/client/backup"
	"kv/repl/command"
	"kv/repl/internal/keyfile"
	"kv/repl/print"
)

var exportCommand = &command.Command{
	Name: "export", Args: "FILE [PREFIX]", Help: "Write keys to a JSON, YAML, CSV or .env file.",
	More: "The file has all keys as of one revision, or those that begin with PREFIX, without it. `import FILE\n" +
		"PREFIX` gives them the same values again. If the format cannot hold a key, nothing is written; JSON\n" +
		"Lines and CSV hold any. Keys with a lease are skipped. If FILE is -, JSON Lines go to standard output.",
	Example:      "export app.env app/",
	MoreExamples: []string{"export - app/ -format yaml -rev 12", "export all.json -force -stale -at n2"},
	New: func(f *flag.FlagSet) command.Run {
		var r read
		r.define(f)
		var given keyfile.Format
		command.OneOf(f, &given, "format", keyfile.Formats, "write the file as %s, whatever its name")
		force := f.Bool("force", false, "replace an existing file")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			name, prefix := args[0], command.First(args[1:])
			format := cmp.Or(given, keyfile.FormatOf(name))
			if format == "" && name != "-" {
				return nil, command.Misuse("the name %q does not tell the format; end it with .json, .jsonl, .yaml, .csv or .env, or give -format", name)
			}
			var saved backup.Summary
			write := func(w io.Writer) error {
				o, err := r.saving(ctx, env, client.Prefix(prefix))
				if err != nil {
					return err
				}
				o.Progress = progress(env, "read")
				keys, err := backup.NewCopy(ctx, backup.Of(env.Client), o)
				endProgress(env)
				if err != nil {
					return err
				}
				defer keys.Close() // an error concerns a temporary file that was deleted already
				if err := keyfile.Write(w, cmp.Or(format, keyfile.JSONLines), withoutPrefix(ctx, keys, prefix)); err != nil {
					return err
				}
				saved = keys.Summary
				noteSaved(env, saved)
				return nil
			}
			if name == "-" {
				return print.Stream(write), nil
			}
			err := writeFile(env, name, *force, write)
			return exported{name, format, saved.Count, saved.Leased, saved.Revision}, err
		}
	},
}

// withoutPrefix yields keys without the prefix that they all have, until ctx ends.
func withoutPrefix(ctx context.Context, keys *backup.Copy, prefix string) keyfile.Records {
	return func(yield func(backup.Record, error) bool) {
		for r, err := range keys.All() {
			if err = cmp.Or(err, ctx.Err()); err != nil {
				yield(backup.Record{}, err)
				return
			}
			if r.Key = r.Key[len(prefix):]; !yield(r, nil) {
				return
			}
		}
	}
}

// exported is the answer to an export.
type exported struct {
	File     string         `json:"file"`
	Format   keyfile.Format `json:"format"`
	Keys     uint64         `json:"keys"`
	Skipped  uint64         `json:"skipped"` // keys with a lease
	Revision uint64         `json:"revision"`
}

// Text implements print.Texter.
func (e exported) Text() string {
	return fmt.Sprintf("OK  %s exported  revision %d", print.Count(e.Keys, "key"), e.Revision)
}

// Plain implements print.Plainer.
func (e exported) Plain() string { return fmt.Sprint(e.Keys) }
