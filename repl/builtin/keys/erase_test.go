//go:build slow

package keys_test

import (
	"testing"

	"kv/client"
	"kv/node"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

func TestEraseAsks(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	must(t, s, "put db/pw 1; put db/pw 2; put db/pw 3; put db/pw n3w; put db/user a; delete db/user")
	s.Env.Audience = command.Typed
	for line, want := range map[string]string{
		"erase db/pw": "Erase the 3 old values of db/pw for good? The present value stays.",
		"erase db/ -prefix": "Erase the 4 old values of the keys that begin with db/ for good? " +
			"The present values stay.",
		"erase db/wp -force": "The history has no old value of db/wp. Erase any that remain in the members' files? " +
			"The present value stays.",
	} {
		asked := ""
		transcript.PersonIn(s.Env).Confirms = func(question string) bool { asked = question; return false }
		if expectOutput(t, s, line, 0, "Nothing was changed."); asked != want {
			t.Errorf("%s asks %q", line, asked)
		}
	}
	must(t, s, "expect get db/pw -rev 2 == 1")
}

func TestEraseRefusesATypo(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	must(t, s, "put db/pw 1; put db/new 1; delete db/pw")
	expectOutput(t, s, "erase db/wp -y", print.ExitNotFound, "Check the spelling", "`erase db/wp -force -y`")
	expectOutput(t, s, "erase bd/ -prefix -y", print.ExitNotFound, "the keys that begin with bd/")
	must(t, s, "erase db/wp -force -y; erase db/new -y; erase db/pw -y; erase db/pw -y")
}

func TestEraseCostsOtherKeysNothingUnlessForced(t *testing.T) {
	withBusyFolder(t, func(t *testing.T, s *shop) {
		must(t, s.shell, "put prod/config/db good")
		owner := s.user("owner", client.Grants{Read: []string{""}, Write: []string{""}})
		expectOutput(t, s.shellOf(owner), "erase prod/config/db -y", print.ExitFailed, "is not an admin")
		expectOutput(t, s.shell, "erase prod/config/db -y", print.ExitFailed,
			"nothing was erased", `in "prod/metrics/"`, "`erase prod/config/db -force -y`")
		expectOutput(t, s.shell, "history prod/config/db", 0, "evil")
		expectOutput(t, s.shell, "erase prod/config/db -force -y", 0, "erased 1 old value", `in "prod/metrics/"`)
		expectOutput(t, s.shell, "history prod/config/db", 0, "good", "!evil")
	})
}

func TestEraseNeedsClusterVersion7(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1, func(c *node.Config) { c.MaxClusterVersion = kvv1.Version6 })
	expectOutput(t, s, "put k 1; put k 2; erase k -y", print.ExitFailed, "version 7", "-max-cluster-version")
	must(t, s, "expect get k -rev 2 == 1")
}
