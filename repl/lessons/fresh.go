package lessons

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"kv/client"
	"kv/repl/command"
	"kv/repl/internal/slowmotion"
	"kv/repl/print"
	"kv/repl/syntax"
)

const (
	// listTimeout bounds the search for a person's keys. It is longer than an election.
	listTimeout = 5 * time.Second
	// keysNamed is how many of these keys the question names, and keyRunes how much of each.
	keysNamed, keyRunes = 3, 24
)

// loadKey matches the keys of the command `load`.
var loadKey = regexp.MustCompile(`^load/[0-9a-f]{6}/`)

// written finds the keys and values that a lesson writes, also within a transaction.
var written = regexp.MustCompile(`\b(?:put|explain) +([^\s;'"]+) +([^\s;'"]+)`)

// lessonValues returns the values that the lessons of the program write, by key. "" stands for any value, if a lesson
// takes it from a variable.
var lessonValues = sync.OnceValue(func() map[string][]string {
	values := make(map[string][]string)
	for _, l := range all() {
		for _, match := range written.FindAllStringSubmatch(l.text, -1) {
			key, value := match[1], match[2]
			if strings.HasPrefix(value, "$") {
				value = ""
			}
			values[key] = append(values[key], value)
		}
	}
	return values
})

// isExpendable reports whether a key has a value that `load` or a lesson writes. Any other key is the user's own.
func isExpendable(kv client.KeyValue) bool {
	values := lessonValues()[kv.Key]
	return loadKey.MatchString(kv.Key) || slices.Contains(values, string(kv.Value)) || slices.Contains(values, "")
}

// mayReset reports whether a lesson may replace the cluster. It asks if that deletes keys of the user, or if that
// is not known.
func mayReset(ctx context.Context, env *command.Env) bool {
	// Only a majority knows all keys. Whatever the answer is, the lesson ends these faults.
	_ = repairNodes(ctx, env.Playground)
	own, err := ownKeys(ctx, env.Client)
	const offer = "Lessons start on an empty cluster. "
	switch {
	case ctx.Err() != nil:
		return false
	case err != nil:
		return env.Confirm(offer + "This one does not answer. Delete its keys?")
	case len(own) == 0:
		return true
	}
	return env.Confirm(offer + "Delete your keys (" + nameKeys(own) + ")?")
}

// ownKeys returns the first keys that are not expendable, one more than a question names.
func ownKeys(ctx context.Context, c *client.Client) (own []string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	found, err := c.List(ctx, "")
	if err != nil {
		return nil, err
	}
	for kv, err := range found.All() {
		if err != nil {
			return nil, err
		}
		if !isExpendable(kv) {
			own = append(own, kv.Key)
		}
		if len(own) > keysNamed {
			break
		}
	}
	return own, nil
}

// nameKeys names the first keys for a question.
func nameKeys(keys []string) string {
	var names []string
	for _, key := range keys[:min(len(keys), keysNamed)] {
		if runes := []rune(key); len(runes) > keyRunes {
			key = string(runes[:keyRunes]) + "…"
		}
		names = append(names, print.Visible(syntax.Quote(key)))
	}
	if len(keys) > keysNamed {
		names = append(names, "…")
	}
	return strings.Join(names, ", ")
}

// calmDown ends what the session runs in the background. From then on, env has the session's own client.
func calmDown(ctx context.Context, env *command.Env) {
	motion := slowmotion.Of(env)
	env.Client = motion.Original(env.Client)
	motion.Close()
	_, _ = env.Playground.Release()  // the clients of a load wait for their last answers
	_, _ = env.Ask(ctx, "load stop") // fails if none is running
}

// reset replaces the cluster by an empty one. Ctrl-C does not interrupt it, which would leave half a cluster.
func reset(ctx context.Context, env *command.Env, size int) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), repairTimeout)
	defer cancel()
	err := env.Playground.Reset(ctx, size)
	env.Client.Reconnect()
	if err != nil {
		return fmt.Errorf("start a new cluster: %w", err)
	}
	return repair(ctx, env, size) // it finds all well, once the client has reached the nodes
}
