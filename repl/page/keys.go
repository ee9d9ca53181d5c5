package page

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"kv/client"
	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/keyspace"
)

const (
	mostKeys = 12
	// sortedKeys is the number of keys up to which the newest ones are looked for; of more, the top of the tree is shown.
	sortedKeys = 1000
	// valueTimeout is how long the values of the other members wait for one that does not answer.
	valueTimeout = 500 * time.Millisecond
	mostAsked    = 32 // members whose values one request reads
)

// generated are the prefixes of the keys that `chaos` and `load` write, sorted.
var generated = []string{"chaos/", "load/"}

// keyList is what the page shows of the keys.
type keyList struct {
	Keys     []shownKey `json:"keys"` // without those of Groups
	Groups   []keyGroup `json:"groups"`
	KeyCount uint64     `json:"key_count"`
	Unlisted bool       `json:"unlisted"` // the keys are not known
}

func noKeys() keyList { return keyList{Keys: []shownKey{}, Groups: []keyGroup{}} }

func unlistedKeys() keyList { return keyList{Keys: []shownKey{}, Groups: []keyGroup{}, Unlisted: true} }

type shownKey struct {
	Bytes []byte `json:"bytes"` // the whole key
	Key   string `json:"key"`
	Value string `json:"value"`
}

// keyGroup stands for the keys of a folder.
type keyGroup struct {
	Bytes []byte `json:"bytes"` // the whole prefix
	Count uint64 `json:"count"`
}

// listKeys reads the keys to show from the own state of a member, which has about total keys. It lists, because the
// page counts gets as the reads of users.
func listKeys(ctx context.Context, c *client.Client, member string, total uint64) (keyList, error) {
	shown, err := newestKeys(ctx, c, member, total)
	if errors.Is(err, errManyKeys) || errors.Is(err, client.ErrPermissionDenied) {
		return topOfTree(ctx, c, member, total)
	}
	return shown, err
}

var errManyKeys = errors.New("too many keys to sort")

// topOfTree returns the first keys and folders that the user may read. Without a total it counts their keys.
func topOfTree(ctx context.Context, c *client.Client, member string, total uint64) (keyList, error) {
	shown := noKeys()
	cursor := keyspace.Cursor{Client: c, Stale: true, At: member, WithinGrants: true}
	for e, err := range cursor.Tree(ctx, "", keyspace.Separator, 1) {
		if err != nil {
			return shown, err
		}
		if len(shown.Keys)+len(shown.Groups) == mostKeys {
			break
		}
		if e.Keys > 0 {
			shown.Groups = append(shown.Groups, keyGroup{[]byte(e.Name), e.Keys})
			continue
		}
		own, err := readOwn(ctx, c, member, e.Name)
		if err != nil {
			return shown, err
		}
		shown.Keys = append(shown.Keys, shownKey{[]byte(e.Name), shorten(e.Name), shorten(string(own.Value))})
	}
	var err error
	if total == 0 {
		total, err = cursor.Count(ctx, client.Range{})
	}
	shown.KeyCount = total
	return shown, err
}

// newestKeys returns the keys that were changed last, and the folders of generated keys.
func newestKeys(ctx context.Context, c *client.Client, member string, total uint64) (keyList, error) {
	list := func(keys client.Range, more ...client.ReadOption) (*client.Listing, error) {
		return c.List(ctx, "", append(more, client.Within(keys), client.Stale(), client.At(member))...)
	}
	shown := noKeys()
	others := []client.Range{{}} // the ranges around the generated prefixes
	for _, prefix := range generated {
		keys := client.Prefix(prefix)
		others[len(others)-1].To = keys.From
		others = append(others, client.Range{From: keys.To})
		counted, err := list(keys, client.CountOnly())
		if err != nil {
			return keyList{}, err
		}
		if counted.Count > 0 {
			shown.Groups = append(shown.Groups, keyGroup{[]byte(prefix), counted.Count})
			shown.KeyCount += counted.Count
		}
	}
	if total > shown.KeyCount+sortedKeys {
		return keyList{}, errManyKeys
	}
	var found []client.KeyValue
	for _, keys := range others {
		l, err := list(keys, client.Limit(mostKeys), client.Sorted(client.SortByModRevision), client.Reverse())
		if err != nil {
			return keyList{}, err
		}
		for kv, err := range l.All() {
			if err != nil {
				return keyList{}, err
			}
			found = append(found, kv)
		}
	}
	slices.SortStableFunc(found, func(a, b client.KeyValue) int { return cmp.Compare(b.ModRevision, a.ModRevision) })
	for _, kv := range found[:min(len(found), mostKeys)] {
		shown.Keys = append(shown.Keys, shownKey{[]byte(kv.Key), shorten(kv.Key), shorten(string(kv.Value))})
	}
	shown.KeyCount = total
	return shown, nil
}

// ownValue is a key in the state of one member.
type ownValue struct {
	Value  []byte `json:"value,omitzero"`
	Exists bool   `json:"exists"`
	// Old: a member that has applied more has another version of the key.
	Old bool `json:"old"`

	revision, changed uint64 // of the member, and of the key
}

// values answers with the own values of a key, by member. Members that do not answer are left out.
func (s *server) values(w http.ResponseWriter, r *http.Request) {
	var req struct {
		Key     []byte   `json:"key"`
		Members []string `json:"members"`
	}
	if !read(w, r, &req) {
		return
	}
	if len(req.Members) > mostAsked {
		http.Error(w, "the request names too many members", http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), valueTimeout)
	defer cancel()
	answers := command.AskMembers(ctx, req.Members, func(ctx context.Context, member string) (ownValue, error) {
		return readOwn(ctx, s.env.Client, member, string(req.Key))
	})
	var newest ownValue
	for _, a := range answers {
		if a.Err == nil && a.Value.revision > newest.revision {
			newest = a.Value
		}
	}
	values := make(map[string]ownValue)
	for _, a := range answers {
		if a.Err == nil {
			a.Value.Old = a.Value.changed != newest.changed
			values[a.Member] = a.Value
		}
	}
	write(w, values)
}

// readOwn reads what `get KEY -stale -at MEMBER` does, as a list for the reason of listKeys.
func readOwn(ctx context.Context, c *client.Client, member, key string) (ownValue, error) {
	l, err := c.List(ctx, "", client.Within(client.Range{From: key, To: key + "\x00"}), client.Stale(), client.At(member))
	if err != nil {
		return ownValue{}, err
	}
	own := ownValue{revision: l.Revision}
	for kv, err := range l.All() {
		if err != nil {
			return ownValue{}, err
		}
		own.Value, own.Exists, own.changed = kv.Value, true, kv.ModRevision
	}
	return own, nil
}

// shorten returns the beginning of a text, without bytes that are not UTF-8.
func shorten(text string) string {
	const most = 60
	return words.Shorten(strings.ToValidUTF8(text[:min(len(text), 4*most)], "\ufffd"), most)
}
