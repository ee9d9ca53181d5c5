//go:build slow

package keys_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/repl/print"
	"kv/repl/script"
)

// writer returns the shell of a new user who may read and write p/.
func (s *shop) writer(name string) *script.Session {
	return s.shellOf(s.user(name, client.Grants{Read: []string{"p/"}, Write: []string{"p/"}}))
}

// expectRun runs a line, which must end with an exit code and print a text.
func expectRun(t *testing.T, shell *script.Session, line string, wantCode int, wantText string) (output string) {
	t.Helper()
	code, output := run(t, shell, line)
	if code != wantCode || !strings.Contains(output, wantText) {
		t.Errorf("%s has exit code %d, want %d and %q:\n%s", line, code, wantCode, wantText, output)
	}
	return output
}

func TestDeploysAreUndoneOneByOne(t *testing.T) {
	t.Parallel()
	for name, lines := range map[string][]string{
		"undo":       {"undo 7", "undo 6", "undo 5"},
		"revert -by": {"revert p/ 6 -prefix -by ann", "revert p/ 5 -prefix -by ann", "revert p/ 4 -prefix -by ann"},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(t *testing.T, s *shop) {
				must(t, s.shell, "put p/plain 0; put p/ttl 0 -ttl 1h; put p/short 0")
				ann := s.writer("ann")
				for n := 1; n <= 3; n++ {
					const deploy = "txn 'put p/plain %d; put p/ttl %[1]d -ttl 1h; put p/short %[1]d -ttl 1m'"
					must(t, ann, fmt.Sprintf(deploy, n))
				}
				time.Sleep(10 * time.Minute)
				for i, line := range lines {
					must(t, s.shell, line)
					want := map[string]string{"plain": fmt.Sprint(2 - i), "ttl": fmt.Sprint(2-i, " 50m")}
					if i == 2 {
						want["short"] = "0"
					}
					s.expect("p/", want, "after "+line)
					expectRun(t, s.shell, line, print.ExitOK, "already undone")
				}
			})
		})
	}
}

func TestUndoLeavesTheSameValueOfAThirdUser(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		ann, bob, carol := s.writer("ann"), s.writer("bob"), s.writer("carol")
		must(t, ann, "put p/flag on")
		must(t, bob, "put p/flag off")
		must(t, carol, "put p/flag on")
		for _, line := range []string{"undo 2", "revert p/ 1 -prefix -by ann"} {
			expectRun(t, ann, line, print.ExitFailed, "p/flag at revision 4 by carol")
		}
		must(t, carol, "undo 2 -dry-run") // the caller may replace her own write
		must(t, ann, "put p/flag on")
		must(t, bob, "undo 2") // and anybody that of the author
		s.expect("p/", map[string]string{}, "at the end")
	})
}

// After the first run, the key has the value that Ann's second write gave it.
func TestSecondRevertByChangesNothing(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		ann, bob := s.writer("ann"), s.writer("bob")
		for i, value := range []string{"a", "b", "x", "a", "b", "c"} {
			must(t, []*script.Session{bob, ann}[i%2], "put p/k "+value)
		}
		for range 2 {
			must(t, s.shell, "revert p/ 2 -prefix -by ann")
			s.expect("p/", map[string]string{"k": "a"}, "after the revert")
		}
	})
}

// takingBack are the two lines that take back revision 3, which the user eve has made.
var takingBack = []string{"undo 3", "revert p/ 2 -prefix -by eve"}

func TestUndoDeletesAKeyWhoseOldStateHasExpired(t *testing.T) {
	t.Parallel()
	for _, line := range takingBack {
		t.Run(line, func(t *testing.T) {
			inShop(t, func(t *testing.T, s *shop) {
				must(t, s.shell, "put p/k good -ttl 2s")
				must(t, s.writer("eve"), "put p/k bad -ttl 720h")
				time.Sleep(3 * time.Second)
				expectRun(t, s.shell, line, print.ExitOK, "would have expired by now. An undo deletes such a key.")
				s.expect("p/", map[string]string{}, "afterwards")
			})
		})
	}
}

func TestUndoReturnsAKeyToItsLeaseOrNamesIt(t *testing.T) {
	t.Parallel()
	for _, line := range takingBack {
		t.Run(line, func(t *testing.T) {
			inShop(t, func(t *testing.T, s *shop) {
				ann := s.writer("ann")
				must(t, s.writer("bob"), "lease grant 1h -id 7; put p/k good -lease 7")
				must(t, s.writer("eve"), "lease grant 1h -id 8; txn 'put p/k bad -lease 8; put p/other bad'")
				expectRun(t, ann, line+" -dry-run", print.ExitFailed, "another user: p/k")
				expectRun(t, ann, line, print.ExitUnknown, "another user: p/k")
				s.expect("p/", map[string]string{"k": "bad lease 8"}, "after Ann's undo")
				must(t, s.shell, line)
				s.expect("p/", map[string]string{"k": "good lease 7"}, "after the admin's undo")
			})
		})
	}
}

func TestKeyStaysWithTheLeaseThatItsOwnerRenews(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		ann := s.writer("ann")
		must(t, s.writer("bob"), "lease grant 1h -id 7; put p/a/granted v -lease 7; put p/a/ttl v -ttl 5m")
		want := s.keys("p/")
		for _, line := range []string{"move p/a/ p/b/ -prefix", "move p/a/granted p/b", "move p/a/ttl p/b -dry-run"} {
			expectRun(t, ann, line, print.ExitFailed, "lease of another user: p/a/")
		}
		s.expect("p/", want, "after the refusals")

		lease := orPanic(s.admin.Get(t.Context(), "p/a/ttl")).KV.Lease
		must(t, s.shell, "move p/a/ p/b/ -prefix")
		for range 2 {
			time.Sleep(4 * time.Minute)
			orPanic(s.admin.KeepAlive(t.Context(), lease))
		}
		must(t, s.shell, "undo 4")
		s.expect("p/", want, "after the undo of a move")

		must(t, ann, "delete p/a/granted")
		expectRun(t, ann, "undo 6 -partial", print.ExitFailed, "lease of another user: p/a/granted")
	})
}

func TestEndOfALeaseIsNeitherBlamedNorUndone(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		bob := s.writer("bob")
		must(t, s.shell, "put p/k 1; put p/k 2")
		must(t, bob, "put p/k x -ttl 2s")
		time.Sleep(3 * time.Second)
		expectRun(t, s.shell, "undo 3", print.ExitFailed, "later write: p/k before its lease ended at revision 5")
		must(t, bob, "lease grant 1h -id 7; put p/held v -lease 7; lease revoke 7")
		expectRun(t, s.shell, "revert p/ 6 -prefix -by bob", print.ExitOK, "1 old value whose lease has ended")
	})
}
