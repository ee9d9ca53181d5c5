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
	"kv/repl/internal/data/keyfile"
	"kv/repl/print"
)

var exportCommand = &command.Command{
	Name: "export", Args: "FILE [PREFIX]", Help: "Write keys to a JSON, YAML, CSV or .env file.",
	More: "The file has all keys as of one revision, or those that begin with PREFIX, without it. `import FILE\n" +
		"PREFIX` gives them the same values again. If the format cannot hold a key, nothing is written; JSON\n" +
		"Lines and CSV hold any. Keys with a lease are skipped. If FILE is -, JSON Lines go to standard output.\n" +
		"With -nested, keys are divided at each /, and names 0, 1, 2 and so on make a list. Values stay strings.",
	Example:      "export app.env app/",
	MoreExamples: []string{"export - app/ -format yaml -rev 12", "export app.json app/ -nested", "export all.json -force -stale -at n2"},
	New: func(f *flag.FlagSet) command.Run {
		var r read
		r.define(f)
		var given keyfile.Format
		command.OneOf(f, &given, "format", keyfile.WriteFormats, "write the file as %s, whatever its name")
		nested := f.Bool("nested", false, "write JSON or YAML as a tree")
		force := f.Bool("force", false, "replace an existing file")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			name, prefix := args[0], command.First(args[1:])
			format, err := exportFormat(name, given, *nested)
			if err != nil {
				return nil, err
			}
			encode := keyfile.Write
			if *nested {
				encode = keyfile.WriteNested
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
				if err := encode(w, format, withoutPrefix(ctx, keys, prefix), noteOf(env)); err != nil {
					return err
				}
				saved = keys.Summary
				noteSaved(env, saved)
				return nil
			}
			if name == "-" {
				return print.Stream(write), nil
			}
			err = writeFile(env, name, *force, write)
			return exported{name, format, saved.Count, saved.Leased, saved.Revision}, err
		}
	},
	Overwrites: true,
}

// exportFormat returns the format that was given, or else that of the file's name.
func exportFormat(name string, given keyfile.Format, nested bool) (keyfile.Format, error) {
	const advice = "end it with .json, .jsonl, .yaml, .csv or .env, or give -format"
	format := cmp.Or(given, keyfile.FormatOf(name))
	switch {
	case format == "" && name == "-" && nested:
		return keyfile.JSON, nil
	case format == "" && name == "-":
		return keyfile.JSONLines, nil
	case format == "":
		return "", command.Misuse("the name %q does not tell the format; %s", name, advice)
	case !format.Writable():
		return "", command.Misuse("the name %q stands for a format that is only imported; %s", name, advice)
	case nested && !format.Nestable():
		return "", command.Misuse("-nested is for json and yaml, not %s", format)
	}
	return format, nil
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

// Destination lets package print keep this answer out of the data.
func (e exported) Destination() string { return e.File }
