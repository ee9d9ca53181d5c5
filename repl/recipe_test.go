//go:build slow

package repl

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

// The manual's check runs this recipe only on a new store, whose history is not old enough to be compacted.
func TestRecipeRemovesNamesFromIdleStore(t *testing.T) {
	page, err := os.ReadFile("../docs/use/undo.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := regexp.MustCompile(`(?s)outlives the history.*?<<'END'\r?\n(.*?)END`).FindSubmatch(page)
	if recipe == nil {
		t.Fatal("the page has no such recipe")
	}
	testsched.Virtual(t, func(t *testing.T) {
		const age = 10 * time.Second
		const name = "patients/ada"
		var dirs sync.Map // the data directory of each member
		s := transcript.Start(t, Commands, 3, func(c *node.Config) {
			c.HistoryAge = age
			dirs.Store(c.Name, c.DataDir)
		})
		var out strings.Builder
		s.Out.Out, s.Err.Out = &out, &out
		typeLine := func(line string, pause time.Duration) {
			if code, _ := s.Run(t.Context(), line); code != print.ExitOK {
				t.Fatalf("%s: exit code %d\n%s", line, code, &out)
			}
			time.Sleep(pause)
		}
		expectName := func(when string, want bool) {
			for _, member := range []string{"n1", "n2", "n3"} {
				dir, _ := dirs.Load(member)
				snapshot := newestSnapshot(t, s.Env.Client, member, dir.(string))
				if got := bytes.Contains(snapshot, []byte(name)); got != want {
					t.Errorf("%s, the snapshot of %s has the deleted key's name: %t, want %t", when, member, got, want)
				}
			}
		}
		typeLine("put "+name+" 1; delete "+name, 2*age)
		typeLine("snapshot n1; snapshot n2; snapshot n3", 0)
		expectName("before the recipe", true)
		for line := range strings.Lines(string(recipe[1])) {
			typeLine(strings.TrimSpace(line), time.Second)
		}
		expectName("after the recipe", false)
	})
}

// newestSnapshot returns the state in the newest snapshot of a member, whose data directory is dir.
func newestSnapshot(t *testing.T, c *client.Client, member, dir string) []byte {
	t.Helper()
	status, err := c.Status(t.Context(), member)
	if err != nil {
		t.Fatal(err)
	}
	newest := fmt.Sprintf("*-%d-*", status.LastSnapshotIndex)
	files, _ := filepath.Glob(filepath.Join(dir, "snapshots", newest, "state.bin"))
	if len(files) != 1 {
		t.Fatalf("the newest snapshot of %s has the files %q", member, files)
	}
	state, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	return state
}
