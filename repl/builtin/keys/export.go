package keys

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"kv/client"
	"kv/client/backup"
	"kv/internal/safefile"
	"kv/internal/words"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/keyfile"
	"kv/repl/print"
	"kv/repl/syntax"
)

var exportCommand = &command.Command{
	Name: "export", Args: "FILE [PREFIX]", Help: "Write keys to a JSON, YAML, CSV, .env or shell file.",
	More: "The file has all keys as of one revision, or those that begin with PREFIX, without it. `import FILE\n" +
		"PREFIX` gives them the same values again. If the format cannot hold a key, nothing is written; JSON\n" +
		"Lines and CSV hold any. If FILE is -, JSON Lines go to standard output. The file cannot hold an expiry,\n" +
		"so keys that were put with -ttl need -expiring. Locks and keys with a granted lease are skipped.\n" +
		"With -nested, keys are divided at each /, and names 0, 1, 2 and so on make a list. Values stay strings.\n" +
		"Only you can read a new file. With -force, the file keeps its owner and group. It also keeps its\n" +
		"permissions, unless all users could read it; then only its owner can.",
	Example: "export app.env app/",
	MoreExamples: []string{
		"export - app/ -format yaml -rev 12", "export app.json app/ -nested -expiring skip",
		"export all.json -force -stale -at n2", "export - app -as-is",
	},
	New: func(f *flag.FlagSet) command.Run {
		var r read
		r.define(f)
		var given keyfile.Format
		command.OneOf(f, &given, "format", keyfile.WriteFormats, "write the file as %s, whatever its name")
		nested := f.Bool("nested", false, "write JSON or YAML as a tree")
		force := f.Bool("force", false, "replace an existing file")
		var expiring string
		command.OneOf(f, &expiring, "expiring", "skip|include", "`WHAT` to do with keys that were put with -ttl: %s")
		var isAsIs bool
		defineAsIs(f, &isAsIs)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			name, prefix := args[0], command.First(args[1:])
			format, err := exportFormat(name, given, *nested)
			if err != nil {
				return nil, err
			}
			if len(args) > 1 && prefix == "" {
				return nil, refuseEmptyPrefix("export", "")
			}
			if err := r.resolve(ctx, env, client.Prefix(prefix)); err != nil {
				return nil, err
			}
			keyFlags := slices.Concat(r.words(), flagIf(isAsIs, asIs), flagIf(expiring != "", "-expiring", expiring))
			fileFlags := slices.Concat(
				flagIf(given != "", "-format", string(given)), flagIf(*nested, "-nested"), flagIf(*force, "-force"))
			line := func(prefix string, more ...string) string {
				return fileLine(env, "export", name, prefix, slices.Concat(fileFlags, keyFlags, more))
			}
			if endsInName(prefix) && !isAsIs {
				return nil, r.refuseExport(ctx, env, prefix, func(prefix string) string { return line(prefix) })
			}
			var saved backup.Summary
			write := func(w io.Writer) error {
				if err := safefile.KeepOwner(w); err != nil {
					return err
				}
				o, err := r.saving(ctx, env, client.Prefix(prefix))
				if err != nil {
					return err
				}
				o.Progress, o.Expiring = progress(env, "read"), expiringChoices[expiring]
				keys, err := backup.NewCopy(ctx, backup.Of(env.Client), o)
				env.Progress("")
				if _, isExpiring := errors.AsType[*backup.ExpiringError](err); isExpiring {
					err = command.Misuse("%v. Skip such keys, or include them as permanent ones:", err)
					skip, include := line(prefix, "-expiring", "skip"), line(prefix, "-expiring", "include")
					return refusal(err, []string{skip, include})
				}
				if err != nil {
					return err
				}
				defer keys.Close() // an error concerns a temporary file that was deleted already
				if keys.Summary.Count == 0 && name != "-" && isRegular(env, name) {
					return errNothingToExport(env, name, prefix)
				}
				records := withoutPrefix(ctx, keys, prefix)
				if *nested {
					err = keyfile.WriteNested(w, format, records, noteOf(env))
				} else {
					err = keyfile.Write(w, format, records)
				}
				if err != nil {
					return offerFormats(env, name, prefix, keyFlags, err)
				}
				saved = keys.Summary
				noteSaved(env, saved, "only a backup holds an expiry")
				return nil
			}
			if name == "-" {
				return print.Stream(write), nil
			}
			err = writeFile(env, name, *force, write)
			return exported{name, format, saved.Count, saved.LeftOut, saved.Revision}, err
		}
	},
	Overwrites: true,
	Secret:     func(line *command.Parsed) bool { return command.First(line.Args) == "-" },
}

// refuseExport returns the error for a prefix that ends within a name. line returns the export of another prefix.
func (r read) refuseExport(ctx context.Context, env *command.Env, prefix string, line func(string) string) error {
	hasKeys := storeHas(ctx, env, r.revision)
	if separatorAfter(prefix, hasKeys) == "" {
		ctx, cancel := context.WithTimeout(ctx, countWait)
		defer cancel()
		if found, err := countKeys(ctx, env, only(prefix), read{revision: r.revision}); err == nil && found.Count > 0 {
			get := command.PasteLine(env.LineStart, []string{"get", prefix}, r.words())
			refusal := command.Misuse("%s is a key, and not a folder", syntax.Quote(prefix))
			return kverr.Advise(refusal, "`"+get+"` prints its value. To export all keys that begin with "+
				syntax.Quote(prefix)+", add "+asIs+".")
		}
	}
	return refuseCovering(prefix, hasKeys, line)
}

// expiringChoices are the values of -expiring. Without the flag, an export refuses such keys.
var expiringChoices = map[string]backup.Expiring{"skip": backup.SkipExpiring, "include": backup.IncludeExpiring}

// words returns the flags of a read, with a revision in place of a time.
func (r read) words() []string {
	return slices.Concat(
		flagIf(r.revision != 0, "-rev", fmt.Sprint(r.revision)), flagIf(r.at != "", "-at", r.at),
		flagIf(r.stale, "-stale"))
}

// exportFormat returns the format that was given, or else that of the file's name.
func exportFormat(name string, given keyfile.Format, nested bool) (keyfile.Format, error) {
	const advice = "end it with .json, .jsonl, .yaml, .csv, .env or .sh, or give -format"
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

// isRegular reports whether a regular file with a name exists.
func isRegular(env *command.Env, name string) bool {
	file, err := env.Host.OpenRegular(name)
	if err == nil {
		file.Close()
	}
	return err == nil || errors.Is(err, fs.ErrPermission)
}

func errNothingToExport(env *command.Env, name, prefix string) error {
	err := command.Misuse("no key without a lease begins with %s, so %s is not replaced", syntax.Quote(prefix), name)
	return kverr.Advise(err, "`"+env.LineStart+"tree` shows the prefixes that exist.")
}

// offerFormats turns the error about a key that a format cannot hold into a refusal, which shows the exports that can.
func offerFormats(env *command.Env, name, prefix string, flags []string, err error) error {
	needs, found := errors.AsType[*keyfile.FlagError](err)
	if !found {
		return err
	}
	var lines []string
	for _, choice := range needs.Choices {
		format, other := strings.Fields(choice), name
		if keyfile.FormatOf(name) != "" { // programs would take the file for what its name says
			other, format = strings.TrimSuffix(name, filepath.Ext(name))+"."+format[1], nil
		}
		lines = append(lines, fileLine(env, "export", other, prefix, append(format, flags...)))
	}
	return refusal(err, lines)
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
	return fmt.Sprintf("OK  %s exported  revision %d", words.Count(e.Keys, "key"), e.Revision)
}

// Plain implements print.Plainer.
func (e exported) Plain() string { return fmt.Sprint(e.Keys) }

// Destination lets package print keep this answer out of the data.
func (e exported) Destination() string { return e.File }
