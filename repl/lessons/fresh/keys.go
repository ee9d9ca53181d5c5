package fresh

import (
	"context"
	"crypto/sha256"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"kv/client"
	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

// keysNamed is how many of the user's keys a question names, and keyRunes how much of each.
const keysNamed, keyRunes = 3, 24

// loadKey matches the keys of the command `load`.
var loadKey = words.Regexp(`^load/[0-9a-f]{6}/[0-9]+$`)

// Owners tells the keys of lessons from those of the user. A key is a lesson's if it has a value that a command of a
// lesson has sent, and the user has not written it since. Any other key is the user's, except those of `load` and
// `arrange`.
type Owners struct {
	mu      sync.Mutex
	lessons map[string][][sha256.Size]byte // guarded by mu; the hashes of the values that lessons have sent
	// users are the keys that the user has written in this session. The nodes that still run may not have applied them.
	users map[string][sha256.Size]byte // guarded by mu; the hash of the last value
}

// OwnersOf returns the owners of the keys in a session.
func OwnersOf(env *command.Env) *Owners { return env.State.Owners.Get[Owners]() }

// Note notes a write of a lesson, or else of the user. A write may take effect even if it has not succeeded.
func (k *Owners) Note(w Write, byLesson bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.lessons == nil {
		k.lessons, k.users = make(map[string][][sha256.Size]byte), make(map[string][sha256.Size]byte)
	}
	key, happened := w.Keys.From, w.Succeeded && w.lasts
	switch {
	case w.deletes && happened && w.Keys != only(key):
		maps.DeleteFunc(k.users, func(key string, _ [sha256.Size]byte) bool { return w.Keys.Contains(key) })
	case happened && (byLesson || w.deletes):
		delete(k.users, key)
	case happened:
		k.users[key] = w.value
	}
	if byLesson && !w.deletes && !slices.Contains(k.lessons[key], w.value) {
		k.lessons[key] = append(k.lessons[key], w.value)
	}
}

// Adopt counts a key as a lesson's while it has a value, even if the user has written that value.
func (k *Owners) Adopt(key, value string) {
	hash := sha256.Sum256([]byte(value))
	k.Note(Write{Keys: only(key), value: hash}, true)
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.users[key] == hash {
		delete(k.users, key)
	}
}

// forget is for a cluster that was replaced.
func (k *Owners) forget() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.lessons, k.users = nil, nil
}

// IsLessons reports whether a key is a lesson's.
func (k *Owners) IsLessons(kv client.KeyValue) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	_, isUsers := k.users[kv.Key]
	return !isUsers && slices.Contains(k.lessons[kv.Key], sha256.Sum256(kv.Value))
}

var errNoNodeAnswers = errors.New("no node answers")

// UsersKeys returns the first keys of the user in some ranges, one more than a question names. It changes nothing, and
// needs no majority: it asks the node that has applied the most.
func (k *Owners) UsersKeys(ctx context.Context, env *command.Env, ranges ...client.Range) ([]string, error) {
	type survey struct {
		keys     []string
		revision uint64
	}
	arranged, _ := env.Playground.Arranged()
	ask := func(ctx context.Context, node string) (s survey, err error) {
		for _, r := range ranges {
			found, err := env.Client.List(ctx, "", client.Within(r), client.Stale(), client.At(node))
			if err != nil {
				return s, err
			}
			s.revision = found.Revision
			for kv, err := range found.All() {
				if err != nil {
					return s, err
				}
				isUsers := !k.IsLessons(kv) && !loadKey.MatchString(kv.Key) && !arranged.Stores(kv.Key, kv.Value)
				if isUsers && !slices.Contains(s.keys, kv.Key) {
					s.keys = append(s.keys, kv.Key)
				}
				if len(s.keys) > keysNamed {
					return s, nil
				}
			}
		}
		return s, nil
	}
	isDown := func(name string) bool { return env.Playground.Node(name) == nil }
	var newest *survey
	for _, answer := range command.AskMembers(ctx, slices.DeleteFunc(env.Playground.Names(), isDown), ask) {
		if answer.Err == nil && (newest == nil || answer.Value.revision > newest.revision) {
			newest = &answer.Value
		}
	}
	var keys []string
	if newest != nil {
		keys = newest.keys
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for key := range k.users {
		if slices.ContainsFunc(ranges, func(r client.Range) bool { return r.Contains(key) }) {
			keys = append(keys, key)
		}
	}
	if newest == nil && len(keys) == 0 {
		return nil, errNoNodeAnswers
	}
	slices.Sort(keys)
	return slices.Compact(keys), nil
}

// NameKeys names the first keys for a question.
func NameKeys(keys []string) string {
	var names []string
	for _, key := range keys[:min(len(keys), keysNamed)] {
		names = append(names, print.Visible(syntax.Quote(words.Shorten(key, keyRunes))))
	}
	if len(keys) > keysNamed {
		names = append(names, "…")
	}
	return strings.Join(names, ", ")
}
