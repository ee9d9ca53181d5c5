//go:build slow

package keys_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/transcript"
	"kv/repl/syntax"
)

// pruneFormats write a key with its value in each format, after the first line of the file.
var pruneFormats = map[string]struct{ first, line, last string }{
	"json":       {"{", "%q: %q,\n", `"LAST": "0"}`},
	"jsonl":      {"", `{"key":%q,"value":%q}` + "\n", `{"key":"LAST","value":"0"}`},
	"yaml":       {"", "%s: %q\n", "LAST: 0"},
	"toml":       {"", "%s = %q\n", "LAST = 0"},
	"csv":        {"key,value\n", "%s,%s\n", "LAST,0"},
	"env":        {"", "%s=%s\n", "LAST=0"},
	"properties": {"", "%s=%s\n", "LAST=0"},
	"folder":     {},
}

// After `import -prune`, `export` gives the keys of the file, whatever the prefix had before. Other prefixes and the
// keys with a lease that the file lacks stay, and a second run changes nothing.
func TestPruneThenExport(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	testsched.Virtual(t, func(t *testing.T) {
		random, s := rand.New(rand.NewPCG(seed, 0)), transcript.Start(t, table, 1)
		must(t, s, "put app 1; put app0 1; put apple/K1 1")
		for _, format := range slices.Sorted(maps.Keys(pruneFormats)) {
			for _, most := range []int{4, 200} {
				leased := map[string]bool{}
				for range random.IntN(most) {
					key, ttl := fmt.Sprint("K", random.IntN(most)), []string{"", "", "-ttl 1h"}[random.IntN(3)]
					must(t, s, fmt.Sprintf("put app/%s %d %s", key, random.IntN(3), ttl))
					leased[key] = ttl != ""
				}
				want := map[string]string{"LAST": "0"}
				for range random.IntN(most) {
					want[fmt.Sprint("K", random.IntN(most))] = fmt.Sprint(random.IntN(3))
				}
				line := "import " + syntax.Quote(writeKeys(t, format, want)) + " app/ -prune -y -o plain"
				must(t, s, line)
				exported := filepath.Join(t.TempDir(), "out.json")
				must(t, s, "export "+syntax.Quote(exported)+" app/ -expiring skip")
				var got map[string]string
				text, _ := os.ReadFile(exported)
				if err := json.Unmarshal(text, &got); err != nil || !maps.Equal(got, want) {
					t.Fatalf("%s: %v\n%v\ninstead of\n%v", format, err, got, want)
				}
				for key, isLeased := range leased {
					if isLeased {
						value(t, s, "app/"+key)
					}
				}
				again := must(t, s, line+" -dry-run")
				if !strings.HasPrefix(again, "0 keys to add, 0 to change, 0 to delete") {
					t.Fatalf("%s: a second run would do this: %s", format, again)
				}
			}
		}
		must(t, s, "get app; get app0; get apple/K1")
	})
}

// writeKeys returns the name of a file or a folder with keys, among them LAST.
func writeKeys(t *testing.T, format string, keys map[string]string) string {
	dir, f := t.TempDir(), pruneFormats[format]
	write := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	text := f.first
	for key, value := range keys {
		if format == "folder" {
			write(key, value)
		} else if key != "LAST" {
			text += fmt.Sprintf(f.line, key, value)
		}
	}
	if format == "folder" {
		return dir
	}
	return write("keys."+format, text+f.last+"\n")
}
