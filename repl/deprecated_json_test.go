package repl

import (
	"bytes"
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/playground"
	"kv/node/testsched"
	"kv/repl/internal/shelltest/transcript"
	"kv/repl/print"
)

// conflicts matches the fields of e01555d, as COMMAND/PATH, that have another form since b749f9c; see
// docs/upgrade/upgrade-protocol-1.md.
var conflicts = regexp.MustCompile(`^(txn/results\[\]\.found|health/facts\.serves|timeline/members\[\]|load/errors|why/events\[\]|learn/state)`)

// addTypes adds the JSON type of each field of a value under its path, such as results[].key.
func addTypes(types map[string][]string, path string, v any) {
	kind := "null"
	switch v := v.(type) {
	case map[string]any:
		kind = "object"
		for name, field := range v {
			addTypes(types, strings.TrimPrefix(path+"."+name, "."), field)
		}
	case []any:
		kind = "array"
		for _, element := range v {
			addTypes(types, path+"[]", element)
		}
	case string:
		kind = "string"
	case float64:
		kind = "number"
	case bool:
		kind = "bool"
	}
	types[path] = append(types[path], kind)
}

// awaitApplied waits until all nodes have applied what one of them has.
func awaitApplied(t *testing.T, c *playground.Cluster) {
	var applied []uint64
	for end := time.Now().Add(time.Minute); len(slices.Compact(applied)) != 1; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the nodes do not apply the same entries")
		}
		applied = nil
		for _, name := range c.Names() {
			_, index := c.Node(name).Hash()
			applied = append(applied, index)
		}
	}
}

// TestFieldsOfOldRelease: each field that e01555d printed is there, with its type. Which values are null depends on the run.
func TestFieldsOfOldRelease(t *testing.T) {
	testsched.Virtual(t, testFieldsOfOldRelease)
}

func testFieldsOfOldRelease(t *testing.T) {
	recorded, err := os.ReadFile("testdata/fields-e01555d.golden")
	if err != nil {
		t.Fatal(err)
	}
	s := transcript.Start(t, Commands, 3)
	if err := s.Set("dir", t.TempDir()); err != nil {
		t.Fatal(err)
	}
	s.Out.Format, s.Err.Format = print.JSONLines, print.JSONLines
	for _, record := range strings.Split(string(recorded), "\n> ")[1:] {
		line, fields, _ := strings.Cut(record, "\n")
		var out bytes.Buffer
		s.Out.Out, s.Err.Out = &out, &out
		if strings.Contains(line, "-stale") || strings.Contains(line, "@all") { // a later check would find an old value
			awaitApplied(t, s.Env.Playground)
		}
		// An answer may not be there yet: a member lags, a message is not sent, an election runs.
		for end := time.Now().Add(30 * time.Second); ; time.Sleep(10 * time.Millisecond) {
			code, _ := s.Run(t.Context(), line)
			answered := code == print.ExitOK && out.Len() > 0
			if answered || strings.TrimSpace(fields) == "" || strings.Contains(fields, "exit_code:") || time.Now().After(end) {
				break
			}
			out.Reset()
		}
		types := make(map[string][]string)
		for text := range strings.Lines(out.String()) {
			var v any
			if json.Unmarshal([]byte(text), &v) == nil { // the others are remarks
				addTypes(types, "", v)
			}
		}
		for field := range strings.FieldsSeq(fields) {
			path, want, _ := strings.Cut(field, ":")
			list, _, inList := strings.Cut(path, "[].")
			switch {
			case conflicts.MatchString(strings.Fields(line)[0] + "/" + path):
			case types[path] == nil && inList && types[list] != nil && types[list+"[]"] == nil: // empty in this run
			case types[path] == nil:
				t.Errorf("%s: %s is missing in\n%.500s", line, path, &out)
			case want != "null" && slices.ContainsFunc(types[path], func(got string) bool { return got != "null" && !strings.Contains(want, got) }):
				t.Errorf("%s: %s is %v, want %s", line, path, types[path], want)
			}
		}
	}
}
