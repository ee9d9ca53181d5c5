//go:build slow

package keys_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/client/concurrency"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/repl/print"
)

// inShop runs a test on a node with the default limits.
func inShop(t *testing.T, test func(t *testing.T, s *shop)) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) { test(t, openShop(t, func(*node.Config) {})) })
}

func TestUndoNamesKeysThatWereWrittenSince(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		must(t, s.shell, "put p/a old; put p/b old; put p/c old")
		must(t, s.shellOf(s.deploy), "txn 'put p/a bad; put p/b bad; delete p/c; put p/d bad -ttl 1s'")
		must(t, s.shellOf(s.user("pricing", client.Grants{Write: []string{"p/"}})), "put p/b fix; put p/e good")
		must(t, s.shell, "put p/c old")
		time.Sleep(2 * time.Second) // the end of a lease is nobody's write
		code, output := run(t, s.shell, "undo 5")
		const later = "1 key cannot be taken back, because of a later write: p/b at revision 6 by pricing"
		if code != print.ExitFailed || !strings.Contains(output, later) {
			t.Fatalf("exit code %d:\n%s", code, output)
		}
		s.expect("p/", map[string]string{"a": "bad", "b": "fix", "c": "old", "e": "good"}, "after the refusal")
		partial := advised(output)[0]
		expectRun(t, s.shell, partial+" -dry-run", print.ExitOK, later)
		expectRun(t, s.shell, partial+" -dry-run -exit-code", print.ExitFailed, "would change")
		expectOutput(t, s.shell, partial, print.ExitOK, later, "!already undone")
		expectRun(t, s.shell, partial, print.ExitFailed, later+"; the rest is already undone") // it has undone no key
		expectRun(t, s.shell, partial+" -dry-run -exit-code", print.ExitNoAnswer, later)
		expectOutput(t, s.shell, "undo ''", print.ExitUsage, "history PREFIX -prefix", "!learn")
		s.expect("p/", map[string]string{"a": "old", "b": "fix", "c": "old", "e": "good"}, "with -partial")
	})
}

func TestUndoRefusesLeasesAndLocks(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		ctx := t.Context()
		session := orPanic(concurrency.NewSession(ctx, s.admin, time.Hour))
		lock := concurrency.NewMutex(session, "job")
		orPanic(0, lock.Lock(ctx))
		orPanic(0, lock.Unlock(ctx))
		must(t, s.shell, fmt.Sprint("put p/short v -ttl 1s; put p/held v -lease ", session.Lease()))
		time.Sleep(2 * time.Second)
		orPanic(0, session.Close(ctx))
		for revision, what := range map[int]string{2: "a lock", 3: "an unlock", 6: "an expiry", 7: "a revocation"} {
			if code, output := run(t, s.shell, fmt.Sprint("undo ", revision)); code != print.ExitUsage {
				t.Errorf("the undo of %s has exit code %d:\n%s", what, code, output)
			}
		}
	})
}

func TestRevertByTakesBackTheLastRunOfAUser(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		deploy, other := s.shellOf(s.deploy), s.shellOf(s.user("pricing", client.Grants{Write: []string{"p/"}}))
		must(t, s.shell, "put p/twice old; put p/between old; put p/later old; put p/deleted old; put p/expires old")
		must(t, deploy, "put p/twice 1; put p/between 1; put p/later 1; delete p/deleted; put p/expires 1 -ttl 1s")
		must(t, other, "put p/between good; put p/later good; put p/own good")
		must(t, deploy, "put p/twice 2; put p/between 2; put p/created 2 -ttl 1h")
		time.Sleep(2 * time.Second)
		code, output := run(t, s.shell, "revert p/ 6 -prefix -by deploy")
		if code != print.ExitUnknown || !strings.Contains(output, "p/later at revision 13 by pricing") {
			t.Errorf("exit code %d:\n%s", code, output)
		}
		s.expect("p/", map[string]string{
			"twice": "old", "between": "good", "later": "good", "own": "good", "deleted": "old", "expires": "old",
		}, "after the revert")
		if code, output := run(t, s.shell, "revert p/ 6 -prefix -by deplyo"); code != print.ExitNotFound {
			t.Errorf("for a user without changes, the exit code is %d:\n%s", code, output)
		}
	})
}

func TestFolderHistoryShowsWhoDidWhat(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		must(t, s.shell, "put p/a 1; put p/b 1")
		time.Sleep(time.Hour)
		must(t, s.shellOf(s.deploy), "txn 'put p/c 2; delete p/b; put p/a 2; put q/a 2'")
		must(t, s.shell, "put p/c 3")
		for flags, want := range map[string]string{
			"":         "put 5 p/c 3|put 4 p/a 2|delete 4 p/b|put 4 p/c 2|put 3 p/b 1|put 2 p/a 1|",
			"-limit 2": "put 5 p/c 3|put 4 p/a 2|delete 4 p/b|put 4 p/c 2|",
			"-since 10m": "put 5 p/c 3|put 4 p/a 2|delete 4 p/b|put 4 p/c 2|" +
				"10 min ago, the store was at revision 3.|",
			"-by deploy":           "put 4 p/a 2|delete 4 p/b|put 4 p/c 2|",
			"-since 9h -by deploy": "put 4 p/a 2|delete 4 p/b|put 4 p/c 2|",
		} {
			got := must(t, s.shell, "history p/ -prefix -o plain "+flags)
			if got = strings.NewReplacer("\t", " ", "\n", "|").Replace(got); got != want {
				t.Errorf("with %q: %s, want %s", flags, got, want)
			}
		}
		for line, want := range map[string]string{
			"history p/ -prefix":          "deploy    put 2 keys, deleted 1, and 1 key outside the prefix\n",
			"compare p/b -rev 3":          "delete  p/b  by deploy  1\n",
			"compare p/b -rev 3 -o plain": "delete  p/b  1\n@@ by deploy @@\n",
			"compare p/b -rev 3 -o json":  `"modified_by":"deploy"}`,
		} {
			if _, output := run(t, s.shell, line); !strings.Contains(output, want) {
				t.Errorf("%s lacks %q:\n%s", line, want, output)
			}
		}
		compacted := must(t, s.shell, "compact 5; history p/ -prefix")
		if !strings.Contains(compacted, "Older changes are gone") {
			t.Errorf("after a compaction:\n%s", compacted)
		}
	})
}

func TestUserWithoutAGrantLearnsNothing(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		must(t, s.shell, "put p/a 1; txn 'put p/a 2; put secret/name hidden'; put secret/name hidden2")
		own := []string{"p/"}
		writer := s.shellOf(s.user("writer", client.Grants{Read: own, Write: own}))
		reader := s.shellOf(s.user("reader", client.Grants{Read: []string{""}, Write: own}))
		for _, line := range []string{
			"undo 3", "undo 3 -partial", "undo 3 -dry-run -prev", "undo 4", "history '' -prefix",
			"history secret/ -prefix", "revert '' 2 -prefix -by deploy -y", "history secret/", "compare -rev 2",
		} {
			code, output := run(t, writer, line)
			if code == print.ExitOK || strings.Contains(output, "name") || strings.Contains(output, "hidden") {
				t.Errorf("%s has exit code %d:\n%s", line, code, output)
			}
		}
		if output := must(t, writer, "history p/ -prefix"); strings.Contains(output, "2 keys") {
			t.Errorf("the history counts a key of another folder:\n%s", output)
		}
		if code, output := run(t, reader, "undo 3"); code != print.ExitFailed || s.revision() != 4 {
			t.Errorf("for a user who may not write each key, the exit code is %d:\n%s", code, output)
		}
	})
}

// The key is overwritten a moment after its first deadline, which its owner has moved.
func TestUndoDoesNotTakeARenewedKeyForExpired(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		must(t, s.shell, "put p/a good -ttl 4s")
		time.Sleep(3 * time.Second)
		orPanic(s.admin.KeepAlive(t.Context(), orPanic(s.admin.Get(t.Context(), "p/a")).KV.Lease))
		time.Sleep(1500 * time.Millisecond)
		must(t, s.shell, "put p/a bad")
		if code, output := run(t, s.shell, "undo 3"); code != print.ExitFailed || !strings.Contains(output, "p/a") {
			t.Errorf("exit code %d:\n%s", code, output)
		}
		s.expect("p/", map[string]string{"a": "bad"}, "after the undo")
	})
}

func TestCopyOfAKeyWithTheLeaseOfAnotherUserGetsItsTimeLeft(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		grants := client.Grants{Read: []string{"p/"}, Write: []string{"p/"}}
		must(t, s.shellOf(s.user("ann", grants)), "put p/a/ttl v -ttl 5m; put p/a/plain v")
		time.Sleep(2 * time.Minute)
		bob := s.shellOf(s.user("bob", grants))
		must(t, bob, "copy p/a/ p/b/ -prefix")
		want := map[string]string{"b/ttl": "v 3m", "b/plain": "v", "a/ttl": "v 3m", "a/plain": "v"}
		s.expect("p/", want, "afterwards")
		if code, output := run(t, bob, "copy p/b/ q/ -prefix"); code == print.ExitOK {
			t.Errorf("a user without a grant has copied keys:\n%s", output)
		}
	})
}

// Whoever may write any key can grant a lease with the ID that an old version had.
func TestOldVersionJoinsNoLaterLeaseWithTheSameID(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"revert p/a 2", "revert p/ 2 -prefix", "undo 3", "restore FILE"} {
		testsched.Virtual(t, func(t *testing.T) {
			s := openShop(t, func(*node.Config) {})
			must(t, s.shell, "lease grant 1h -id 7; put p/a secret -lease 7")
			line = strings.Replace(line, "FILE", s.saved("backup", "f.kv", ""), 1)
			must(t, s.shell, "delete p/a; lease revoke 7")
			bob := s.user("bob", client.Grants{Write: []string{"bob/"}})
			orPanic(bob.GrantID(t.Context(), 7, 1000*time.Hour))
			_, output := run(t, s.shell, line)
			if keys := orPanic(bob.LeaseInfo(t.Context(), 7)).Keys; len(keys) > 0 {
				t.Errorf("%s has attached %q to the lease of another user:\n%s", line, keys, output)
			}
		})
	}
}
