package keys

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"kv/client"
	"kv/proto/kverr"
	"kv/repl/command"

	"kv/repl/syntax"
)

// A person who reverts a key wants something back, and may not expect to lose anything. So the question says what
// would be lost.

// confirmRevert reports whether to give a key the value that it had at a revision. It asks a person if that would
// delete the key, or if a typed number is a version of the key and none of its revisions: `get` shows both.
func confirmRevert(ctx context.Context, env *command.Env, key string, revision uint64, isTyped bool) (bool, error) {
	if !env.Audience.IsAsked() || revision == 0 { // Revert refuses 0
		return true, nil
	}
	then, err := env.Client.Get(ctx, key, client.AtRevision(revision))
	switch {
	case errors.Is(err, client.ErrCompacted): // Revert takes such a revision only if that revision wrote the key
		return true, nil
	case err != nil:
		return false, err
	case then.KV != nil && then.KV.ModRevision == revision:
		return true, nil
	}
	now, err := env.Client.Get(ctx, key)
	if err != nil {
		return false, err
	}
	name := syntax.Quote(brief(key, longKey))
	var advice string
	if isTyped {
		advice, _ = versionAdvice(ctx, env, key, revision)
	}
	ask := func(fact, action string) bool {
		return env.Confirm(strings.TrimSpace(fact+" "+advice) + " " + action)
	}
	switch {
	case then.KV == nil && now.KV != nil:
		return ask(fmt.Sprintf("%s did not exist at revision %d.", name, revision), "Delete "+name+"?"), nil
	case advice == "":
		return true, nil
	case then.KV == nil: // nothing is lost, but nothing comes back either
		env.Note("%s", advice)
		return true, nil
	}
	fact := fmt.Sprintf("At revision %d, %s had version %d.", revision, name, then.KV.Version)
	return ask(fact, fmt.Sprintf("Restore version %d?", then.KV.Version)), nil
}

// adviseOnRevert adds advice to the error of a revert. If the revision is compacted, the person may have meant a
// version. It never advises the present version: that write would bring nothing back, and could push an older value out
// of the history.
func adviseOnRevert(ctx context.Context, env *command.Env, key string, revision uint64, err error) error {
	if errors.Is(err, client.ErrLeaseNotFound) {
		return refuseEndedLease(ctx, env, key, revision, err)
	}
	if errors.Is(err, client.ErrInvalid) && revision != 0 { // the key of a lock
		refusal := command.Misuse("%s", kverr.From(err).Text)
		return kverr.Advise(refusal, "A program that has lost its lock must take it again, as with `lock`.")
	}
	if !errors.Is(err, client.ErrCompacted) || !env.Audience.IsAsked() {
		return err
	}
	advice, isPresent := versionAdvice(ctx, env, key, revision)
	if isPresent {
		return err
	}
	return kverr.Advise(err, advice)
}

// versionAdvice says how to restore the newest version of a key that has a number, and whether the key still has that
// version. The advice is "" if none is found.
func versionAdvice(ctx context.Context, env *command.Env, key string, number uint64) (_ string, isPresent bool) {
	ctx, cancel := context.WithTimeout(ctx, countWait)
	defer cancel()
	h, err := env.Client.History(ctx, key)
	if err != nil {
		return "", false
	}
	isPresent = true
	for c, err := range h.All() {
		if err != nil || c.KV.ModRevision <= number { // a version is lower than its revision
			break
		}
		if !c.Deleted && c.KV.Version == number {
			const advice = "Version %d has revision %d; to restore it, write `%srevert %s %[2]d`."
			return fmt.Sprintf(advice, number, c.KV.ModRevision, env.LineStart, command.PasteArgument(key)), isPresent
		}
		isPresent = false
	}
	return "", false
}
