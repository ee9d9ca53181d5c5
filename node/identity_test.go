package node_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kv/internal/pki"
	"kv/node"
	"kv/node/auth"
)

// The key decides the server ID. With another key, the log and the vote of n1 would count for another member.
func TestMemberDoesNotStartWithAnotherKey(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{secured: true}, func(s *site) {
		s.kill("n1")
		s.must(os.WriteFile(filepath.Join(s.dir("n1"), auth.KeyFile), pki.EncodeKey(pki.NewKey()), 0o600))
		n, err := node.Open(s.config("n1"))
		if err == nil {
			n.Kill()
			s.Fatal("n1 has started with its old log under a new server ID")
		}
		if !strings.Contains(err.Error(), "is not the key of this member") {
			s.Errorf("n1 is refused for another reason: %v", err)
		}
	})
}
