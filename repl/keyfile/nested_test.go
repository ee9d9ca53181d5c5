package keyfile_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/keyfile"
)

var nestable = []keyfile.Format{keyfile.JSON, keyfile.YAML}

func TestNested(t *testing.T) {
	t.Parallel()
	keys := map[string]string{"a": "1", "a-b": "2", "a/b/c": "3", "db/hosts/0/name": "x", "db/hosts/0/port": "007", "db/hosts/1": "[]", "gap/1": "no"}
	for format, want := range map[keyfile.Format]string{
		keyfile.JSON: `{
  "a": "1",
  "a-b": "2",
  "a/b": {
    "c": "3"
  },
  "db": {
    "hosts": [
      {
        "name": "x",
        "port": "007"
      },
      []
    ]
  },
  "gap": {
    "1": "no"
  }
}
`,
		keyfile.YAML: `"a": "1"
"a-b": "2"
"a/b":
  "c": "3"
"db":
  "hosts":
    - "name": "x"
      "port": "007"
    - []
"gap":
  "1": "no"
`,
	} {
		got, notes, err := writer(keyfile.WriteNested).file(format, keys)
		if err != nil || got != want || !strings.HasPrefix(notes, `Key "a" has a value and keys below it`) {
			t.Errorf("%s: %v, %s\n%s", format, err, notes, got)
		}
	}
}

func TestNestedRoundTrip(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	long := map[string]string{strings.Repeat("a/", 300): "[]", strings.Repeat("b", 4094) + "/c/d": "{}", strings.Repeat("e", 4096): "[]"}
	for i := range 12 {
		long[fmt.Sprint("list/", i)] = fmt.Sprint(i)
	}
	names := []string{"", "0", "1", "01", "a", "a-", "<<", "key", "value", strings.Repeat("k", 1030)}
	random := rand.New(rand.NewPCG(1, 0))
	for _, format := range nestable {
		if !roundTrip(t, keyfile.WriteNested, format, long) {
			t.Errorf("%s does not hold long keys", format)
		}
		for range 300 {
			keys := map[string]string{}
			for range random.IntN(8) {
				key := names[random.IntN(len(names))]
				for range random.IntN(4) {
					key += "/" + names[random.IntN(len(names))]
				}
				keys[key] = strings.ToValidUTF8(randomText(random), "{}")
			}
			roundTrip(t, keyfile.WriteNested, format, keys)
		}
	}
	if roundTrip(t, keyfile.WriteNested, keyfile.JSON, map[string]string{"header/revision": "1", "kvs/0/key": "YQ=="}) {
		t.Error("a tree is written like the output of etcdctl")
	}
}

func FuzzNested(f *testing.F) {
	f.Add("a", "a/0", "a/1/b", "[]")
	f.Add("/", "header/raft_term", "\xff/", "\n")
	f.Fuzz(func(t *testing.T, k1, k2, k3, value string) {
		for _, format := range nestable {
			roundTrip(t, keyfile.WriteNested, format, map[string]string{k1: value, k2: k1, k3: value})
		}
	})
}
