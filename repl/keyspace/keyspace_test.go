//go:build slow

package keyspace_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"kv/client"
	"kv/client/etcdtest"
	"kv/node/nodetest/testsched"
	"kv/repl/keyspace"
	"kv/repl/shelltest/transcript"
)

// fill puts keys of all shapes, with many in one folder, and returns them in order.
func fill(t *testing.T, c *client.Client, many int) []string {
	t.Helper()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	var keys []string
	for range 600 {
		key := ""
		for range 1 + random.IntN(6) {
			key += []string{"a", "b", "/", "/", ":", "\x00", "\xff"}[random.IntN(7)]
		}
		keys = append(keys, key)
	}
	for i := range many {
		keys = append(keys, fmt.Sprint("users/", 1000+i))
	}
	slices.Sort(keys)
	keys = slices.Compact(keys)
	for some := range slices.Chunk(keys, 100) {
		var txn client.Txn
		for _, key := range some {
			txn.Then = append(txn.Then, client.OpPut(key, []byte("v")))
		}
		if _, err := c.Txn(t.Context(), txn); err != nil {
			t.Fatal(err)
		}
	}
	return keys
}

// model is Tree on a sorted list.
func model(keys []string, prefix, separator string, level, depth int) (entries []keyspace.Entry) {
	for _, key := range keys {
		rest, ok := strings.CutPrefix(key, prefix)
		if !ok {
			continue
		}
		_, below, isFolder := strings.Cut(strings.TrimPrefix(rest, separator), separator)
		switch name, last := key[:len(key)-len(below)], len(entries)-1; {
		case !isFolder:
			entries = append(entries, keyspace.Entry{Name: key, Depth: level})
		case last >= 0 && entries[last].Name == name:
			entries[last].Keys++
		default:
			entries = append(entries, keyspace.Entry{Name: name, Keys: 1, Depth: level})
		}
	}
	var all []keyspace.Entry
	for _, e := range entries {
		if all = append(all, e); e.Keys > 0 && level < depth {
			all = append(all, model(keys, e.Name, separator, level+1, depth)...)
		}
	}
	return all
}

// checkTree also writes a key during each walk, which must not show.
func checkTree(t *testing.T, c *client.Client, keys []string) {
	for _, prefix := range []string{"", "a", "/", "\xff", "users/", "none"} {
		for _, separator := range []string{"/", "//", "\xff", "0"} {
			for _, depth := range []int{1, 3} {
				var got []keyspace.Entry
				for e, err := range (&keyspace.Cursor{Client: c}).Tree(t.Context(), prefix, separator, depth) {
					if err == nil && len(got) == 0 {
						_, err = c.Put(t.Context(), "users/later", nil)
					}
					if err != nil {
						t.Fatal(err)
					}
					got = append(got, e)
				}
				if want := model(keys, prefix, separator, 1, depth); !slices.Equal(got, want) {
					t.Errorf("tree %q with %q and depth %d: %d entries differ from the %d of the model", prefix, separator, depth, len(got), len(want))
				}
				if _, err := c.Delete(t.Context(), "users/later"); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
}

func shared(texts []string) string {
	if len(texts) == 0 {
		return "(none)"
	}
	return keyspace.Shared(texts[0], texts[len(texts)-1])
}

// checkComplete: Tab inserts what all keys share, up to the end of the segment.
func checkComplete(t *testing.T, c *client.Client, keys []string) {
	for _, part := range []string{"", "a", "a/", "/", "\xff", "u", "users/", "users/1", "users/20", "users/1000", "none"} {
		segment := part[:strings.LastIndex(part, "/")+1]
		var all []string
		for _, e := range model(keys, segment, "/", 1, 1) {
			if strings.HasPrefix(e.Name, part) {
				all = append(all, e.Name)
			}
		}
		for _, most := range []int{2, 100} {
			got, err := keyspace.Complete(t.Context(), c, part, most)
			invented := slices.ContainsFunc(got, func(name string) bool { return !slices.Contains(all, name) })
			if err != nil || invented || len(got) > most || shared(got) != shared(all) {
				t.Errorf("%q is completed with %q, %v; want some of %d that share %q", part, got, err, len(all), shared(all))
			}
			if !c.IsEtcd(t.Context()) && len(got) != min(most, len(all)) { // in virtual time, no cluster is slow
				t.Errorf("%q has %d of %d candidates", part, len(got), len(all))
			}
		}
	}
}

func TestTreeAndComplete(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := transcript.Start(t, nil, 1).Env.Client
		keys := fill(t, c, 1100)
		checkTree(t, c, keys)
		checkComplete(t, c, keys)
	})
}

// TestTreeAndCompleteOnEtcd has enough keys for the cursor to narrow its requests.
func TestTreeAndCompleteOnEtcd(t *testing.T) {
	t.Parallel()
	c, err := client.Dial(etcdtest.Start(t, 1, nil).Addresses, client.WithEtcd("", ""))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	keys := fill(t, c, 25_000)
	checkTree(t, c, keys)
	checkComplete(t, c, keys)
}

func TestCursorSkipsNoKeyBetweenTwoPages(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := transcript.Start(t, nil, 1).Env.Client
		want := []string{"a", "a\x00", "a1", "a1/x", "a\xff", "b"}
		for _, key := range want {
			if _, err := c.Put(t.Context(), key, nil); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		cursor := keyspace.Cursor{Client: c}
		for !cursor.Done() && len(got) <= len(want) {
			page, err := cursor.Next(t.Context(), 1)
			if err != nil {
				t.Fatal(err)
			}
			for _, kv := range page {
				got = append(got, kv.Key)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("the pages must have each key once: got %q, want %q", got, want)
		}
	})
}

func TestCancel(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := transcript.Start(t, nil, 1).Env.Client
		fill(t, c, 0)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var last error
		for _, last = range (&keyspace.Cursor{Client: c}).Tree(ctx, "", "|", 1) {
			cancel()
		}
		if last == nil {
			t.Error("a canceled walk ends as if it were complete")
		}
	})
}

func TestPatterns(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		compile         func(string) (keyspace.Pattern, error)
		pattern, prefix string
		yes, no         []string
	}{
		{keyspace.Glob, "db", "", []string{"db", "a/db/b"}, []string{"DB", "d/b"}},
		{keyspace.Glob, "config/*/db", "config/", []string{"config/a/db", "config/a/\n/db"}, []string{"config/db", "config/a/db2", "x/config/a/db"}},
		{keyspace.Glob, "a.?", "a.", []string{"a.ö", "a.\xff"}, []string{"abc", "a.", "a.bc"}},
		{keyspace.Glob, "k[a-c][!0-9]", "k", []string{"kbx"}, []string{"kdx", "kb1"}},
		{keyspace.Glob, `[]a\-z]\*`, "", []string{"]*", "-*"}, []string{"b*", "ab"}},
		{keyspace.Glob, "\xff*\xfe", "\xff", []string{"\xffa\xfe"}, []string{"\xffa\xfd", "\xfe\xfe"}},
		{keyspace.Regexp, `^user/\d+$`, "user/", []string{"user/12"}, []string{"user/a"}},
		{keyspace.Regexp, `^ab?`, "a", []string{"a"}, []string{"ba"}},
		{keyspace.Regexp, `^a|b`, "", []string{"cb"}, []string{"ca"}},
		{keyspace.Regexp, `(?i)^a`, "", []string{"A"}, []string{"b"}},
		{keyspace.Regexp, `(?m)^a`, "", []string{"b\na"}, []string{"ba"}},
	} {
		p, err := c.compile(c.pattern)
		if err != nil || p.Prefix != c.prefix {
			t.Fatalf("%q has the prefix %q, %v; want %q", c.pattern, p.Prefix, err, c.prefix)
		}
		for _, text := range slices.Concat(c.yes, c.no) {
			if got := p.Index(text) >= 0; got != slices.Contains(c.yes, text) {
				t.Errorf("%q matches %q: %t", c.pattern, text, got)
			}
		}
	}
	for _, glob := range []string{"a[", "[z-a]"} {
		if _, err := keyspace.Glob(glob); err == nil {
			t.Errorf("%q is accepted", glob)
		}
	}
}

// FuzzPattern: the prefix loses no match, and a glob without sets matches what package path does.
func FuzzPattern(f *testing.F) {
	f.Add("a*[b-c]?", "axbz")
	f.Add(`^a\x{fffd}`, "a\xff")
	f.Add("\xff\\*?", "\xff*a")
	f.Add(`a\**`, "a*b")
	f.Fuzz(func(t *testing.T, pattern, text string) {
		for _, compile := range []func(string) (keyspace.Pattern, error){keyspace.Glob, keyspace.Regexp} {
			if p, err := compile(pattern); err == nil && p.Index(text) >= 0 && !strings.HasPrefix(text, p.Prefix) {
				t.Errorf("%q matches %q, which lacks its prefix %q", pattern, text, p.Prefix)
			}
		}
		other := strings.ContainsFunc(pattern+text, func(r rune) bool { return r > '~' || r == '/' || r == '[' })
		want, invalid := path.Match(pattern, text)
		if p, err := keyspace.Glob(pattern); err == nil && invalid == nil && !other && strings.ContainsAny(pattern, "*?") && (p.Index(text) >= 0) != want {
			t.Errorf("%q matches %q: %t", pattern, text, !want)
		}
	})
}
