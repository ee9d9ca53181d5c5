//go:build slow

package fresh

import (
	"testing"
)

// TestKeyAmongLoad: below the prefix of a load, only the names that a load uses are not the user's.
func TestKeyAmongLoad(t *testing.T) {
	for key, want := range map[string]bool{"load/abcdef/07": false, "load/abcdef/mine": true, "load/abcdef/7/a": true} {
		if got := !loadKey.MatchString(key); got != want {
			t.Errorf("%s is the user's: %t", key, got)
		}
	}
}
