package keys

import (
	"context"
	"errors"
	"strings"

	"kv/client"
	"kv/repl/command"
	"kv/repl/keyspace"

	"kv/internal/words"
	assessment "kv/repl/condition"
	"kv/repl/syntax"
	"kv/repl/waiting"
)

// This file says what an answer leaves out, and where the keys are that a person has not found.

// noteMore remarks that a limit cut a list short.
func noteMore(env *command.Env, elements string) {
	if env.Screen {
		env.Note("There are more %s. `-limit 0` shows all.", elements)
	}
}

// noteRest remarks how many keys of a range a limit has left out.
func noteRest(ctx context.Context, env *command.Env, c *keyspace.Cursor, keys client.Range, shown uint64) {
	if !env.Screen {
		return
	}
	if all, err := c.Count(ctx, keys); err != nil {
		env.Note("There may be more keys. `-limit 0` shows all.")
	} else {
		noteLeftOut(env, all-shown)
	}
}

func noteLeftOut(env *command.Env, keys uint64) {
	switch {
	case keys == 1:
		env.Note("There is 1 more key. `-limit 0` shows all.")
	case keys > 1:
		env.Note("There are %d more keys. `-limit 0` shows all.", keys)
	}
}

// noteSearch names `find` to a person whose key or prefix has found nothing, and looks like a pattern. Package script
// explains a * at the end.
func noteSearch(env *command.Env, word string) {
	if !env.Screen || !strings.ContainsAny(strings.TrimRight(word, "*"), "*?") {
		return
	}
	env.Note("* and ? are ordinary characters here. To search for keys, write `%sfind %s`.",
		env.LineStart, command.PasteArgument(word))
}

// noteBelow names the keys below a key that does not exist.
func noteBelow(ctx context.Context, env *command.Env, key string, r read) {
	if !env.Screen {
		return
	}
	folder := strings.TrimSuffix(key, keyspace.Separator) + keyspace.Separator
	below, err := env.Client.List(ctx, folder, r.options(client.KeysOnly(), client.WithCount(), client.Limit(mostNamed))...)
	if err != nil { // the key is not found all the same
		return
	}
	var names []string
	for kv, err := range below.All() {
		if err == nil {
			names = append(names, kv.Key)
		}
	}
	if len(names) == 0 {
		noteSearch(env, key)
		return
	}
	env.Note("%s is a folder with %s: %s. See `%stree %s` or `%[4]slist %[5]s`.", command.PasteWord(folder),
		words.Count(below.Count, "key"), enumerate(names, below.More()), env.LineStart, command.PasteArgument(folder))
}

// mostNamed is how many keys of a folder a note names.
const mostNamed = 3

// enumerate returns keys as a part of a sentence.
func enumerate(keys []string, more bool) string {
	var words []string
	for _, key := range keys {
		words = append(words, syntax.Quote(key))
	}
	if more {
		words = append(words, "others")
	}
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " and " + words[last]
}

// explainDenied returns err. If it denies a read, a note tells a person what they may read.
func explainDenied(ctx context.Context, env *command.Env, err error) error {
	if !env.Screen || !errors.Is(err, client.ErrPermissionDenied) {
		return err
	}
	if prefixes := keyspace.Readable(ctx, env.Client, client.Range{}); prefixes != nil {
		env.Note("You may read the keys that begin with %s. Try `%slist %s` or `%[2]stree`.",
			enumerate(prefixes, false), env.LineStart, command.PasteArgument(prefixes[0]))
	}
	return err
}

// noteConfined remarks that a cursor has left out keys that the user may not read. A script gets this, too.
func noteConfined(env *command.Env, c *keyspace.Cursor) {
	if prefixes := c.Granted(); prefixes != nil {
		env.Note("This covers only what you may read: %s.", enumerate(prefixes, false))
	}
}

// noteUnapplied tells a person if the member that has answered a stale read has not applied its log since it started.
// Its keys would otherwise seem to be lost.
func noteUnapplied(ctx context.Context, env *command.Env, h client.Header) {
	if !env.Screen || !waiting.Attended(ctx) || h.Leader.Name != "" || env.Client.IsEtcd(ctx) {
		return
	}
	status, err := env.Client.Status(ctx, h.Member)
	if err != nil || assessment.Unapplied(status) == 0 {
		return
	}
	env.Note("%s has not applied the last %s of its log yet, so keys may be missing until it has a leader.",
		h.Member, words.Count(assessment.Unapplied(status), "entry"))
}
