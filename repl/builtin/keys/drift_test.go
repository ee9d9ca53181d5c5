//go:build slow

package keys_test

import (
	"os"
	"path/filepath"
	"testing"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/repl/print"
	"kv/repl/syntax"
)

func TestExitCode1OfAComparisonMeansADifference(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := openShop(t, func(*node.Config) {})
		stranger := s.shellOf(s.user("stranger", client.Grants{Read: []string{"x/"}, Write: []string{"x/"}}))
		must(t, s.shell, "put p/a 1; put s/a 1")
		export, backup := s.saved("export", "f.json", ""), s.saved("backup", "f.kv", "")
		must(t, s.shell, "put p/a 2")
		const check = " -dry-run -exit-code"
		for _, line := range []string{
			"import " + export + " p/" + check, "restore " + backup + check, "revert p/ 3 -prefix" + check,
			"undo 4" + check, "copy s/ p/ -prefix -force" + check, "move s/ p/ -prefix -force" + check,
			"compare s/ p/ -prefix", "compare p/ -rev 3",
		} {
			expectOutput(t, s.shell, line, print.ExitFailed, "!error")
			expectOutput(t, stranger, line, print.ExitNoAnswer, "may not")
			expectOutput(t, stranger, line+" -o json", print.ExitNoAnswer, `"exit_code":7`)
			must(t, stranger, "expect "+line+" fails with undecided")
		}

		broken := filepath.Join(t.TempDir(), "broken.yaml")
		orPanic(0, os.WriteFile(broken, []byte("a: [1"), 0o600))
		expectOutput(t, s.shell, "import "+syntax.Quote(broken)+" p/"+check, print.ExitNoAnswer, "line 1")
		expectOutput(t, s.shell, "import missing.yaml p/"+check, print.ExitNoAnswer, "missing.yaml")
		expectOutput(t, s.shell, "import "+export+" p/ -if-rev 3"+check, print.ExitNoAnswer, "after revision 3")
		expectOutput(t, s.shell, "import missing.yaml p/ -dry-run", print.ExitFailed, "missing.yaml")
		expectOutput(t, s.shell, "revert none/ 3 -prefix"+check, print.ExitNotFound)
		expectOutput(t, s.shell, "undo x"+check, print.ExitUsage)
	})
}
