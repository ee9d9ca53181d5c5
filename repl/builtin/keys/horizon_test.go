//go:build slow

package keys_test

import (
	"testing"
	"time"

	"kv/client"
	"kv/client/mirror"
	"kv/repl/print"
	"kv/repl/script"
)

func grantsOf(prefixes ...string) client.Grants {
	return client.Grants{Read: prefixes, Write: prefixes}
}

// removeSecrets makes the revisions 2 to 6 in the middle of two minutes. Each of the last two removes a secret.
func removeSecrets(t *testing.T, s *shop) {
	time.Sleep(time.Minute)
	must(t, s.shell, "put team/root SECRET; put team/db SECRET; put team/kept old; delete team/root; put team/db clean")
	time.Sleep(time.Minute)
}

// The lines that need a version from before revision 6.
var readsOfASecret = []string{
	"get team/root -rev 2", "get team/db -rev 5", "list team/ -rev 5", "tree team/ -rev 5", "export - team/ -rev 5",
	"revert team/root 2 -y", "revert team/db 3 -y", "revert team/ 5 -prefix -y", "undo 5 -y", "undo 6 -y",
	"undo 6 -dry-run -prev", "watch team/ -from-rev 2 -count 1", "get team/db -rev 90s",
	"history team/ -prefix -since 90s",
}

func TestShellShowsNoValueBeforeAGrant(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		removeSecrets(t, s)
		expectNoSecret(t, s, s.shellOf(s.user("new", grantsOf("team/"))), "An admin can read further back")
	})
}

func TestShellShowsNoValueBeforeACompaction(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		removeSecrets(t, s)
		must(t, s.shell, "compact 6 -y")
		expectOutput(t, s.shell, "undo 6 -y", print.ExitFailed, "Only a backup", "!revert")
		expectNoSecret(t, s, s.shell, "!admin")
	})
}

// expectNoSecret tries a shell whose past begins at revision 6. hint is a part for expectOutput.
func expectNoSecret(t *testing.T, s *shop, shell *script.Session, hint string) {
	for _, line := range readsOfASecret {
		expectOutput(t, shell, line, print.ExitFailed, hint, "!SECRET")
	}
	expectOutput(t, shell, "compare team/ -rev 5", print.ExitNoAnswer, hint, "!SECRET")
	expectOutput(t, shell, "history team/root", print.ExitNotFound, "!SECRET")
	expectOutput(t, shell, "history team/ -prefix -o plain", print.ExitOK, hint, "!SECRET")
	expectOutput(t, shell, "watch team/ -from-rev 6 -count 1 -prev -o json", print.ExitOK, "clean", "!SECRET")
	clean := map[string]string{"db": "clean", "kept": "old"}
	s.expect("team/", clean, "after the refusals")

	// Each version that `history` lists can be reverted, and each later write can be undone.
	must(t, shell, "txn 'put team/db bad; put team/kept bad'")
	expectOutput(t, shell, "history team/db", print.ExitOK, "clean", "!SECRET")
	expectOutput(t, shell, "history team/kept", print.ExitOK, "old")
	for _, line := range []string{"undo 7", "revert team/ 6 -prefix", "revert team/db 6; revert team/kept 4"} {
		must(t, shell, line)
		s.expect("team/", clean, "after "+line)
		must(t, shell, "delete team/ -prefix -y")
	}
}

// The archive has the past of a quiet folder, but a new user does not get it.
func TestNewGrantOpensNoArchive(t *testing.T) {
	withBusyFolder(t, func(t *testing.T, s *shop) {
		shell := s.shellOf(s.user("new", grantsOf("prod/config/")))
		expectOutput(t, s.shell, "list prod/config/ -rev 2", print.ExitOK, "evil")
		for _, line := range []string{"list prod/config/ -rev 2", "undo 2 -y", "revert prod/config/ 1 -prefix -y"} {
			expectOutput(t, shell, line, print.ExitFailed, "before your grant")
		}
	})
}

// A user reads the present keys right after the grant. Copies of them, lists at their revision and undos outlast a
// change of the grants.
func TestChangedGrantKeepsThePast(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		removeSecrets(t, s)
		ctx, user := t.Context(), s.user("new", grantsOf("team/"))
		shell, local := s.shellOf(user), orPanic(mirror.Open(ctx, user, client.Prefix("team/")))
		defer local.Close()
		expectOutput(t, shell, "export - team/; put team/db own", print.ExitOK, "clean", "old")
		for _, grants := range []client.Grants{grantsOf("team/", "other/"), grantsOf(""), grantsOf("team/")} {
			orPanic(0, s.admin.SetGrants(ctx, "new", grants))
			orPanic(local.Wait(ctx, orPanic(s.admin.Put(ctx, "team/kept", []byte("new"))).Revision))
			expectOutput(t, shell, "list team/ -rev 6; undo 7 -dry-run", print.ExitOK, "clean", "old")
			expectOutput(t, shell, "list team/ -rev 5", print.ExitFailed, "before your grant")
		}
	})
}
