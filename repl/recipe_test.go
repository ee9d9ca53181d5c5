package repl

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"kv/node"
	"kv/node/testsched"
	"kv/repl/internal/shelltest/transcript"
	"kv/repl/print"
)

// The manual's check runs this recipe only on a new store, whose history is not old enough to be compacted.
func TestRecipeRemovesNamesFromIdleStore(t *testing.T) {
	page, err := os.ReadFile("../docs/use/keys.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := regexp.MustCompile(`(?s)outlives the history.*?<<'END'\r?\n(.*?)END`).FindSubmatch(page)
	if recipe == nil {
		t.Fatal("the page has no such recipe")
	}
	testsched.Virtual(t, func(t *testing.T) {
		const age = 10 * time.Second
		s := transcript.Start(t, Commands, 3, func(c *node.Config) { c.HistoryAge = age })
		var out strings.Builder
		s.Out.Out, s.Err.Out = &out, &out
		typeLine := func(line string, pause time.Duration) {
			if code, _ := s.Run(t.Context(), line); code != print.ExitOK {
				t.Fatalf("%s: exit code %d\n%s", line, code, &out)
			}
			time.Sleep(pause)
		}
		typeLine("put secret 1; delete secret", 2*age)
		for line := range strings.Lines(string(recipe[1])) {
			typeLine(strings.TrimSpace(line), time.Second)
		}
	})
}
