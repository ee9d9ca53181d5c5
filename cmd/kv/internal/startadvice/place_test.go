//go:build slow

package startadvice

import (
	"path/filepath"
	"testing"
)

func TestDirectoryThatEndsWithASeparator(t *testing.T) {
	t.Parallel()
	for like, want := range map[string]string{"data/node2/": "data/node3", "data/": "data3"} {
		like, want = filepath.FromSlash(like), filepath.FromSlash(want)
		if got := numbered(2, like).DataDir; got != want {
			t.Errorf("the third directory like %s is %s, want %s", like, got, want)
		}
	}
}
