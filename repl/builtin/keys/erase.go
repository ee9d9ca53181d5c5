package keys

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"

	"kv/client"
	"kv/internal/words"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/keyspace"
	"kv/repl/syntax"
)

var erase = &command.Command{
	Name: "erase", Args: "KEY", Help: "Erase the old values of a key or a prefix for good.", Writes: true,
	More: "Present values stay, so replace or delete a leaked secret first. A revision that wrote an erased key can\n" +
		"no longer be undone. Only an admin may erase, and a script needs -y. A script gets the number of erased\n" +
		"values. Each member then removes the values from its files, and `health` says when all have done so.\n" +
		"Backups, copies under other keys, the names of keys, and lines that you have typed in a shell remain.",
	Example:      "erase db/password",
	MoreExamples: []string{"erase secrets/ -prefix -y", "erase tmp -prefix -as-is -force"},
	NotOnEtcd:    "`compact` discards the past of all keys, and `etcdctl defrag` rewrites the database",
	New: func(f *flag.FlagSet) command.Run {
		var e erasing
		f.BoolVar(&e.prefix, "prefix", false, "erase the old values of all keys that begin with KEY")
		f.BoolVar(&e.force, "force", false, "erase even if other keys then lose changes, or KEY is unknown")
		f.BoolVar(&e.yes, "y", false, "do not ask")
		defineAsIs(f, &e.asIs)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			e.key = args[0]
			answer, err := e.run(ctx, env)
			if errors.Is(err, client.ErrWouldLose) {
				err = kverr.Advise(err, "Those keys would keep their present values, but lose some of their past. "+
					"To erase anyway, write `"+e.line(env, e.key, "-force")+"`.")
			}
			return answer, err
		}
	},
}

// erasing is one run of `erase`.
type erasing struct {
	key                      string
	prefix, force, yes, asIs bool
}

func (e erasing) run(ctx context.Context, env *command.Env) (any, error) {
	if err := e.checkSlips(ctx, env); err != nil {
		return nil, err
	}
	if !e.force && e.isUnknown(ctx, env) {
		return nil, e.refuseUnknown(ctx, env)
	}
	if !e.yes {
		question, err := e.question(ctx, env)
		if err != nil || !env.Confirm(question) {
			return command.Unchanged, err
		}
	}
	r, err := e.call(ctx, env, false)
	if err != nil {
		return nil, err
	}
	if r.LostChanges > 0 {
		env.Note("The archive has dropped %s.", words.LostChanges(r.LostChanges, r.LostFolders, r.Folders))
	}
	if r.Values == 0 {
		env.Note("The history had no old value of %s. If a present value has leaked, replace it, and erase again.",
			e.subject())
	}
	env.Note("Each member now removes the old values from its files. `%shealth` says when all have.", env.LineStart)
	return erased{Values: r.Values, Lost: r.LostChanges, written: writtenOf(r.Header)}, nil
}

// checkSlips refuses a line that would erase more or less than its author has probably meant.
func (e erasing) checkSlips(ctx context.Context, env *command.Env) error {
	switch {
	case e.asIs && !e.prefix:
		return command.Misuse("%s needs -prefix", asIs)
	case !e.yes && !env.Audience.IsAsked():
		return command.Misuse("an erasure cannot be undone, so a script must add -y")
	case e.prefix && e.key == "" && !e.asIs: // as after a variable that is not set
		const text = "the prefix is empty, so this would erase the past of all keys. If you mean that, add %s"
		return command.Misuse(text, asIs)
	case !e.prefix:
		return e.checkKey(ctx, env)
	case e.asIs || !endsInName(e.key):
		return nil
	}
	separator, other, err := folderAndOther(ctx, env, e.key)
	if err != nil || other == "" {
		return err
	}
	return refuseFolderAndOther(e.key, separator, other, e.line(env, e.key+separator))
}

// checkKey refuses the name of a folder without -prefix. That line would succeed, and leave all secrets in the folder.
func (e erasing) checkKey(ctx context.Context, env *command.Env) error {
	own, err := e.call(ctx, env, true)
	if err != nil || own.Values > 0 {
		return err
	}
	folder := e
	folder.prefix, folder.force = true, true
	if endsInName(e.key) {
		folder.key += keyspace.Separator
	}
	inside, err := folder.call(ctx, env, true)
	if err != nil || inside.Values == 0 {
		return err
	}
	if present, err := env.Client.Get(ctx, e.key); err != nil || present.KV != nil {
		return err
	}
	refusal := command.Misuse("%s is no key, but a folder", syntax.Quote(e.key))
	return kverr.Advise(refusal, "For its keys, write `"+e.line(env, folder.key, "-prefix")+"`.")
}

// isUnknown reports whether the keys do not exist, have no change in the history, and were not erased before. After an
// error it reports false, so that the erasure itself says what is wrong.
func (e erasing) isUnknown(ctx context.Context, env *command.Env) bool {
	keys := client.Range{From: e.key, To: e.key + "\x00"}
	if e.prefix {
		keys = client.Prefix(e.key)
	}
	present, err := env.Client.List(ctx, "", client.Within(keys), client.Limit(1), client.KeysOnly())
	if err != nil {
		return false
	}
	for range present.All() {
		return false
	}
	past, err := env.Client.RangeHistory(ctx, keys, client.WithGaps(), client.Limit(1), client.KeysOnly())
	if err != nil {
		return false
	}
	for range past.All() {
		return false
	}
	return !slices.ContainsFunc(past.Losses, func(loss client.Loss) bool { return loss.IsErased })
}

// refuseUnknown returns the error for keys that are unknown, so that a typo does not look like success.
func (e erasing) refuseUnknown(ctx context.Context, env *command.Env) error {
	if _, err := e.call(ctx, env, true); err != nil { // then -force would not help, as for a user who is no admin
		return err
	}
	const text = "nothing is known of %s, neither now nor in the history. Check the spelling. " +
		"If the history has lost the values, or their put has failed, `%s` removes them from the members' files"
	return command.NotFound(text, e.subject(), e.line(env, e.key, "-force"))
}

func (e erasing) question(ctx context.Context, env *command.Env) (string, error) {
	r, err := e.call(ctx, env, true)
	if err != nil {
		return "", err
	}
	stays := "The present value stays."
	if e.prefix {
		stays = "The present values stay."
	}
	question := fmt.Sprintf("Erase the %s of %s for good? %s", words.Count(r.Values, "old value"), e.subject(), stays)
	if r.Values == 0 {
		const text = "The history has no old value of %s. Erase any that remain in the members' files? %s"
		question = fmt.Sprintf(text, e.subject(), stays)
	}
	if r.LostChanges > 0 {
		question = "This drops " + words.LostChanges(r.LostChanges, r.LostFolders, r.Folders) + ". " + question
	}
	return question, nil
}

func (e erasing) call(ctx context.Context, env *command.Env, isDryRun bool) (client.EraseResult, error) {
	options := client.EraseOptions{Force: e.force, DryRun: isDryRun}
	if e.prefix {
		return env.Client.EraseRange(ctx, client.Prefix(e.key), options)
	}
	return env.Client.Erase(ctx, e.key, options)
}

func (e erasing) subject() string {
	switch {
	case !e.prefix:
		return syntax.Quote(brief(e.key, longKey))
	case e.key == "":
		return "all keys"
	}
	return "the keys " + which(client.Prefix(e.key))
}

// line returns this command for another key, with more flags.
func (e erasing) line(env *command.Env, key string, flags ...string) string {
	for name, isSet := range map[string]bool{"-prefix": e.prefix, "-force": e.force, "-y": e.yes, asIs: e.asIs} {
		if isSet {
			flags = append(flags, name)
		}
	}
	slices.Sort(flags)
	return command.PasteLine(env.LineStart, []string{"erase", key}, flags)
}

// erased is the answer to an erasure.
type erased struct {
	Values uint64 `json:"erased_values" csv:"1"`
	Lost   uint64 `json:"lost_changes" csv:"2"`
	written
	timed
}

// Text implements print.Texter.
func (e erased) Text() string { return e.text("erased " + words.Count(e.Values, "old value")) }

// Plain implements print.Plainer.
func (e erased) Plain() string { return fmt.Sprint(e.Values) }
