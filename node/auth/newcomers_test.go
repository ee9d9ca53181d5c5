//go:build slow

package auth

import (
	"testing"
	"testing/synctest"
	"time"

	"kv/internal/pki"
)

// n1 knows n2, and hears from the others that n3 has joined. Then n2 and n3 are removed.
func TestCacheOfNewcomersKeepsNoRemovedMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		known, voters := []string{"n1@key", "n2@key"}, []string{"n1@key", "n2@key", "n3@key"}
		cfg := Config{
			Members:    func() []string { return known },
			AskMembers: func() ([]string, error) { return voters, nil },
		}
		var cache newcomers
		accepts := func(name string) bool {
			return cache.check(cfg, Peer{Kind: pki.Member, Name: name, key: "key"}) == nil
		}
		if !accepts("n3") {
			t.Fatal("a member that has just joined is refused")
		}
		known, voters = []string{"n1@key"}, []string{"n1@key"}
		if accepts("n2") {
			t.Error("a member is still accepted although its removal is known")
		}
		time.Sleep(time.Second)
		if accepts("n3") {
			t.Error("a newcomer is still accepted a second after its removal")
		}
	})
}
