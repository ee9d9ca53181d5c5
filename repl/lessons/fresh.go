package lessons

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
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

// outsideLoad are all keys but those of the command `load`.
var outsideLoad = []client.Range{{To: "load/"}, {From: "load0"}}

// written finds the keys that a lesson writes, also within a transaction.
var written = regexp.MustCompile(`\b(?:put|explain) +([^\s;'"]+)`)

// keys returns the keys that the commands of a lesson write.
func (l *lesson) keys() []string {
	statements := slices.Clone(l.prepare)
	for _, s := range l.steps {
		statements = append(statements, s.commands...)
	}
	var keys []string
	for _, st := range statements {
		for _, match := range written.FindAllStringSubmatch(st.Text, -1) {
			keys = append(keys, match[1])
		}
	}
	return keys
}

// mayReset reports whether a lesson may replace the cluster. It asks if that deletes keys other than the expendable
// ones, or if that is not known.
func mayReset(ctx context.Context, env *command.Env, expendable []string) bool {
	// Only a majority knows all keys. Whatever the answer is, the lesson ends these faults.
	_ = repairNodes(ctx, env.Playground)
	own, err := otherKeys(ctx, env.Client, expendable)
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

// otherKeys returns some of the keys that are neither known nor those of a load.
func otherKeys(ctx context.Context, c *client.Client, known []string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	var others []string
	for _, keys := range outsideLoad {
		found, err := c.List(ctx, "", client.Within(keys), client.KeysOnly(), client.Limit(len(known)+keysNamed+1))
		if err != nil {
			return nil, err
		}
		for kv, err := range found.All() {
			if err != nil {
				return nil, err
			}
			if !slices.Contains(known, kv.Key) {
				others = append(others, kv.Key)
			}
		}
	}
	return others, nil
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
