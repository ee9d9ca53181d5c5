//go:build slow

package keys_test

import (
	"strings"
	"testing"

	"kv/node"
	"kv/repl/shelltest/transcript"
)

// TestRestoreIntoOldCluster: a cluster whose version is too low to raise its revision gets the keys, with one warning.
func TestRestoreIntoOldCluster(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1, func(c *node.Config) { c.MaxClusterVersion = 2 })
	text := must(t, s, "restore testdata/other.kv")
	if !strings.Contains(text, "revision 2 ") || !strings.Contains(text, "warning: revisions do not continue far above 900") || value(t, s, "xylophone") != "blue" {
		t.Error(text)
	}
	if text := must(t, s, "delete xylophone; restore testdata/other.kv"); !strings.Contains(text, "has had keys before") {
		t.Errorf("a cluster in use: %s", text)
	}
}
