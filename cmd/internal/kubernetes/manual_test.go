//go:build kubernetes && linux

package kubernetes

import (
	"os"
	"strings"
	"sync"
	"testing"
)

// manual has the blocks of commands in docs/operate/kubernetes.md.
type manual struct {
	blocks map[string][]string // by the heading above them
	used   sync.Map            // of place
}

// place is that of a block: the nth below a heading, counted from 1.
type place struct {
	heading string
	n       int
}

func readManual(t *testing.T) *manual {
	m := &manual{blocks: map[string][]string{}}
	page, err := os.ReadFile(repository + "/docs/operate/kubernetes.md")
	must(t, err)
	m.addBlocks(string(page))
	return m
}

func (m *manual) addBlocks(page string) {
	heading := ""
	for i, part := range strings.Split(page, "\n```") {
		if inBlock := i%2 == 1; inBlock {
			_, commands, _ := strings.Cut(part, "\n")
			m.blocks[heading] = append(m.blocks[heading], commands)
			continue
		}
		for line := range strings.Lines(part) {
			if strings.HasPrefix(line, "#") {
				heading = strings.Trim(line, "# \n")
			}
		}
	}
}

func (m *manual) block(t *testing.T, heading string, n int) string {
	t.Helper()
	if n > len(m.blocks[heading]) {
		t.Fatalf("the manual has no block %d below %q", n, heading)
	}
	m.used.Store(place{heading, n}, true)
	return m.blocks[heading][n-1]
}

// checkAllUsed fails for each block that the test has not run.
func (m *manual) checkAllUsed(t *testing.T) {
	for heading, blocks := range m.blocks {
		for i := range blocks {
			if _, used := m.used.Load(place{heading, i + 1}); !used {
				t.Errorf("block %d below %q was not run", i+1, heading)
			}
		}
	}
}
