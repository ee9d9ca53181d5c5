//go:build slow

package keys_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/client/concurrency"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/repl/print"
	"kv/repl/syntax"
)

// These tests try each rule of a plan with each command in planCommands. A new command adds a row there.

func (s *shop) expect(prefix string, want map[string]string, when string) {
	s.t.Helper()
	got, all := s.keys(prefix), maps.Clone(want)
	maps.Copy(all, got)
	var wrong []string
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if got[key] != want[key] {
			wrong = append(wrong, fmt.Sprintf("%s%s is %q, want %q", prefix, key, got[key], want[key]))
		}
	}
	if len(wrong) > 0 {
		s.t.Errorf("%s, %d keys are wrong:\n%s", when, len(wrong), strings.Join(wrong[:min(len(wrong), 10)], "\n"))
	}
}

func (s *shop) revision() uint64 { return orPanic(s.admin.Get(s.t.Context(), "any")).Revision }

// afterPlan says what a key is after a plan, by its kinds in the source and in the store. The source has the value old
// and the lease 1, and the store has the value new and the lease 2.
func afterPlan(c planCommand, source, store string) string {
	present := map[string]string{"plain": "new", "ttl": "new 2m", "granted": "new lease 2"}[store]
	if c.undoes && store != "absent" { // a lease that the accident has given to a key does not protect it
		store = "plain"
	}
	switch {
	case source == "plain":
		return "old"
	case (source == "ttl" || source == "granted") && store == "granted":
		return "old lease 2"
	case source == "ttl":
		return "old 60m"
	case source == "granted":
		return "old lease 1"
	case c.prunes && store == "plain":
		return ""
	}
	return present
}

// Each kind of key in the source meets each kind in the store. Then the printed undo line brings the values back.
func TestPlanGivesEachKeyItsValueAndExpiry(t *testing.T) {
	forEachPlan(t, func(t *testing.T, s *shop, c planCommand, isAtomic bool) {
		ctx := t.Context()
		first, second := orPanic(s.admin.Grant(ctx, time.Hour)).ID, orPanic(s.admin.Grant(ctx, time.Hour)).ID
		sources := map[string]client.WriteOption{
			"absent": nil, "plain": client.WithLease(0), "ttl": client.WithTTL(time.Hour),
			"granted": client.WithLease(first), "expired": client.WithTTL(5 * time.Second),
		}
		stored := map[string]client.WriteOption{
			"absent": nil, "plain": client.WithLease(0), "ttl": client.WithTTL(2 * time.Minute),
			"granted": client.WithLease(second),
		}
		var source, damage []client.Op
		want := withFillers(map[string]string{})
		for then, old := range sources {
			for now, bad := range stored {
				name := then + "," + now
				if c.onlyPlain && then != "absent" && then != "plain" {
					continue
				}
				if old != nil {
					source = append(source, client.OpPut(c.folder()+name, []byte("old"), old))
				}
				if bad == nil {
					damage = append(damage, client.OpDelete("p/"+name))
				} else {
					damage = append(damage, client.OpPut("p/"+name, []byte("new"), bad))
				}
				if after := afterPlan(c, then, now); after != "" {
					want[name] = after
				}
			}
		}
		session := orPanic(concurrency.NewSession(ctx, s.admin, time.Hour))
		defer session.Close(ctx)
		lock := concurrency.NewMutex(session, c.folder()+"job")
		orPanic(0, lock.Lock(ctx))
		line, _ := s.accident(c, source, damage)
		time.Sleep(6 * time.Second)
		before, revision := s.keys("p/"), s.revision()
		for key, text := range before {
			if strings.HasPrefix(key, "job/") {
				want[key] = text
			}
		}

		code, text := run(t, s.shell, line+" -dry-run -exit-code")
		if code != print.ExitFailed || s.revision() != revision {
			t.Errorf("a dry run with changes has exit code %d:\n%s", code, text)
		}
		output := must(t, s.shell, line)
		s.expect("p/", want, "after the plan")
		warnings := strings.Count(output, "not atomic")
		if isAtomic != (s.revision() == revision+1) || isAtomic != (warnings < 2) {
			t.Errorf("the plan has made %d revisions, and says:\n%s", s.revision()-revision, output)
		}
		if !orPanic(s.admin.Txn(ctx, client.Txn{If: []client.Compare{lock.Held()}})).Succeeded {
			t.Error("the lock was lost")
		}
		if c.name != "move" {
			must(t, s.shell, line+" -dry-run -exit-code")
		}

		_, undo, found := strings.CutLast(output, "To undo")
		isOneLine := strings.HasPrefix(undo, ": `undo ")
		if !found || isOneLine != isAtomic {
			t.Fatalf("the way to undo is wrong:\n%s", output)
		}
		for _, line := range advised(undo) {
			must(t, s.shell, line)
		}
		for key, text := range s.keys("p/") {
			value, _, isLeased := strings.Cut(text, " ")
			isSpared := !isAtomic && isLeased && before[key] == "" // the note says so
			if old, _, _ := strings.Cut(before[key], " "); value != old && !isSpared {
				t.Errorf("after the undo, p/%s is %q, want %q", key, text, before[key])
			}
		}
		if after := s.keys("p/"); len(after) < len(before) {
			t.Errorf("the undo has left %d of %d keys", len(after), len(before))
		}
	})
}

// badDeploy is an accident that changes the key a, and creates the key b.
func (s *shop) badDeploy(c planCommand) (line string, revision uint64, repaired map[string]string) {
	source := []client.Op{client.OpPut(c.folder()+"a", []byte("old")), client.OpPut(c.folder()+"same", []byte("old"))}
	damage := []client.Op{client.OpPut("p/a", []byte("bad")), client.OpPut("p/b", []byte("bad"))}
	if c.source != "" {
		damage = append(damage, client.OpPut("p/same", []byte("old")))
	}
	repaired = withFillers(map[string]string{"a": "old", "same": "old"})
	if !c.prunes {
		repaired["b"] = "bad"
	}
	line, revision = s.accident(c, source, damage)
	return line, revision, repaired
}

// Another client writes a key between the comparison and the first transaction.
func TestPlanNeverOverwritesAnotherWriter(t *testing.T) {
	forEachPlan(t, func(t *testing.T, s *shop, c planCommand, isAtomic bool) {
		line, _, want := s.badDeploy(c)
		wantCode := print.ExitUnknown
		if c.allOrNothing && isAtomic {
			want, wantCode = s.keys("p/"), print.ExitFailed
		}
		want["a"] = "fix"
		s.atWrite(1, func() { orPanic(s.admin.Put(t.Context(), "p/a", []byte("fix"))) })
		code, output := run(t, s.shell, line)
		if code != wantCode || (!strings.Contains(output, "p/a") && !strings.Contains(output, ": s/a")) {
			t.Errorf("exit code %d, want %d and the name of the key:\n%s", code, wantCode, output)
		}
		s.expect("p/", want, "after the plan")
		_, advice, _ := strings.Cut(output, "error:")
		if c.name == "undo" && isAtomic { // the same undo would fail again
			expectOutput(t, s.shell, advised(advice)[0], print.ExitOK, "p/b")
		}
		for _, line := range advised(advice) {
			if code, text := run(t, s.shell, line); code == print.ExitUsage || code == print.ExitNotFound {
				t.Errorf("the advice %s has exit code %d:\n%s", line, code, text)
			}
		}
	})
}

// A plan that is one transaction leaves no mixture with another one, even if the two change different keys.
func TestAtomicImportsDoNotMix(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := openShop(t, func(*node.Config) {})
		line, _, _ := s.badDeploy(planCommands[1])
		for _, key := range []string{"p/same", "p/new"} {
			s.atWrite(1, func() { orPanic(s.admin.Put(t.Context(), key, []byte("other"))) })
			if code, output := run(t, s.shell, line); code != print.ExitFailed || s.keys("p/")["a"] != "bad" {
				t.Errorf("beside a write of %s, the exit code is %d:\n%s", key, code, output)
			}
		}
		s.atWrite(1, func() { orPanic(s.admin.Put(t.Context(), "p/session", nil, client.WithTTL(time.Hour))) })
		must(t, s.shell, line) // a key that -prune spares is no conflict
	})
}

// interrupted runs a line, and cancels it before its nth transaction.
func (s *shop) interrupted(line string, n int32) (code int, output string) {
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	s.atWrite(n, cancel)
	var b bytes.Buffer
	s.shell.Out.Out, s.shell.Err.Out = &b, &b
	code, _ = s.shell.Run(ctx, line)
	time.Sleep(time.Second) // a transaction that was on its way is executed
	return code, b.String()
}

// The line that an interrupted plan prints finishes it. Until then, no key that the source lacks is deleted.
func TestAdviceFinishesAnInterruptedPlan(t *testing.T) {
	forEachPlan(t, func(t *testing.T, s *shop, c planCommand, isAtomic bool) {
		line, _, want := s.badDeploy(c)
		code, output := s.interrupted(line, 1)
		if keys := s.keys("p/"); keys["b"] == "" && keys["fill/119"] == "" {
			t.Errorf("a key was deleted before all were put:\n%s", output)
		}
		if code == print.ExitOK { // the answer was faster than the interruption
			s.expect("p/", want, "after the plan")
			return
		}
		lines := advised(output[strings.Index(output, "error:"):])
		if len(lines) != 1 {
			t.Fatalf("exit code %d:\n%s", code, output)
		}
		code, text := run(t, s.shell, lines[0])
		if code != print.ExitOK && (c.name != "move" || len(s.keys("s/")) > 0) {
			t.Errorf("%s has exit code %d:\n%s", lines[0], code, text)
		}
		s.expect("p/", want, "after the advice")
	})
}

// The line from before the first write undoes both the interrupted run and the run that has finished it.
func TestWarningSaysHowToUndoAllOfALargePlan(t *testing.T) {
	forEachPlan(t, func(t *testing.T, s *shop, c planCommand, isAtomic bool) {
		if isAtomic {
			return
		}
		line, _, _ := s.badDeploy(c)
		before := s.keys("")
		_, output := s.interrupted(line, 1)
		warning, _, isFound := strings.Cut(output, "Keep this advice")
		if !isFound {
			t.Fatalf("the warning lacks the undo:\n%s", output)
		}
		lines := advised(warning)
		run(t, s.shell, lines[0]) // TestAdviceFinishesAnInterruptedPlan judges this run
		for _, line := range lines[1:] {
			must(t, s.shell, line)
		}
		s.expect("", before, "after "+warning)
	})
}

func TestUndoOfALargePlanSparesOtherUsers(t *testing.T) {
	forEachPlan(t, func(t *testing.T, s *shop, c planCommand, _ bool) {
		ann := s.shellOf(s.user("ann", client.Grants{Read: []string{""}, Write: []string{""}}))
		line, _, _ := s.badDeploy(c)
		want := s.keys("")
		_, undo, _ := strings.CutLast(must(t, ann, line), "To undo")
		must(t, s.shell, "put p/later good; put s/later good")
		for _, line := range advised(undo) {
			must(t, ann, line)
		}
		want["p/later"], want["s/later"] = "good", "good"
		s.expect("", want, "after "+undo)
	})
}

func TestIfRevProtectsALaterFix(t *testing.T) {
	forEachPlan(t, func(t *testing.T, s *shop, c planCommand, _ bool) {
		if c.name == "undo" { // it never overwrites a later write
			return
		}
		ctx := t.Context()
		line, reviewed, want := s.badDeploy(c)
		refused := func(when string, revision uint64) {
			t.Helper()
			before := s.revision()
			code, output := run(t, s.shell, fmt.Sprint(line, " -if-rev ", revision))
			if code != print.ExitFailed || s.revision() != before {
				t.Errorf("%s, the exit code is %d:\n%s", when, code, output)
			}
			for _, line := range advised(output) {
				run(t, s.shell, line)
			}
			if s.revision() != before {
				t.Errorf("%s, the advice has changed keys:\n%s", when, output)
			}
		}
		orPanic(s.admin.Put(ctx, "p/fix", nil))
		refused("after a put", reviewed)
		reviewed = s.revision()
		orPanic(s.admin.Delete(ctx, "p/fix"))
		refused("after a deletion", reviewed)

		reviewed = s.revision()
		orPanic(s.admin.Put(ctx, "q/other", nil))
		orPanic(s.admin.Put(ctx, "p/gone", nil, client.WithTTL(time.Second)))
		orPanic(s.admin.Put(ctx, "p/session", []byte("up"), client.WithTTL(time.Hour)))
		time.Sleep(2 * time.Second)
		must(t, s.shell, fmt.Sprint(line, " -if-rev ", reviewed))
		want["session"] = "up 60m"
		s.expect("p/", want, "after the plan")

		if c.source == "" && !strings.HasPrefix(c.name, "revert") {
			orPanic(s.admin.Compact(ctx, s.revision()))
			refused("after a compaction", reviewed)
		}
	})
}

// A script gets the values that a plan would overwrite only with -prev.
func TestDryRunShowsOldValuesOnlyOnRequest(t *testing.T) {
	forEachPlan(t, func(t *testing.T, s *shop, c planCommand, _ bool) {
		line, revision, _ := s.badDeploy(c)
		if output := must(t, s.shell, line+" -dry-run"); !strings.Contains(output, "p/a\n-bad\n+old\n") {
			t.Errorf("a person sees:\n%s", output)
		}
		for _, format := range []string{"plain", "json", "csv"} {
			without := must(t, s.shell, line+" -dry-run -o "+format)
			with := must(t, s.shell, line+" -dry-run -prev -o "+format)
			if strings.Contains(without, "bad") || !strings.Contains(with, "bad") {
				t.Errorf("%s has\n%.300s\nand with -prev\n%.300s", format, without, with)
			}
			if !strings.Contains(without, fmt.Sprintf("Compared at revision %d.", revision)) {
				t.Errorf("%s does not name revision %d:\n%s", format, revision, without)
			}
		}
	})
}

// Before cluster version 6, the expiry of a key that was put with a TTL is lost with its lease.
func TestRevertNamesAKeyThatCannotComeBack(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := openShop(t, func(c *node.Config) { c.MaxClusterVersion = 5 })
		must(t, s.shell, "put p/a old; put p/s old -ttl 1h; put p/a bad; put p/s bad")
		expectOutput(t, s.shell, "revert p/ 3 -prefix -dry-run -exit-code", print.ExitNoAnswer, "not known: p/s")
		for _, wantCode := range []int{print.ExitUnknown, print.ExitFailed} { // the second run writes nothing
			code, output := run(t, s.shell, "revert p/ 3 -prefix")
			if code != wantCode || !strings.Contains(output, "not known: p/s") {
				t.Fatalf("exit code %d, want %d:\n%s", code, wantCode, output)
			}
			s.expect("p/", map[string]string{"a": "old", "s": "bad"}, "after the revert")
			if wantCode == print.ExitFailed {
				must(t, s.shell, advised(output)[0])
			}
		}
		if got := s.keys("p/")["s"]; got != "old 60m" {
			t.Errorf("after the advice, the key is %q", got)
		}
	})
}

// A plan of several transactions pushes its own source out of a small history, and is interrupted.
func TestLargeRevertSavesItsSource(t *testing.T) {
	temp := t.TempDir()
	for _, name := range []string{"TMPDIR", "TMP"} {
		t.Setenv(name, temp)
	}
	for _, c := range planCommands[3:6] {
		testsched.Virtual(t, func(t *testing.T) {
			s := openShop(t, func(c *node.Config) { c.Limits.MaxTxnOps, c.HistoryRevisions = fewOps, 10 })
			saved := func() []string { return orPanic(filepath.Glob(filepath.Join(temp, "kv-*"))) }
			line, _ := s.accident(c, nil, nil)
			_, output := s.interrupted(line, 2)
			lines := advised(output[:strings.Index(output, "\n")]) // before the first write
			files := saved()
			if len(files) != 1 || len(lines) == 0 || !strings.Contains(lines[len(lines)-1], files[0]) {
				t.Fatalf("%s has saved %q, and says:\n%s", c.name, files, output)
			}
			orPanic(s.admin.Put(t.Context(), "elsewhere", nil))
			orPanic(s.admin.Compact(t.Context(), s.revision()))
			must(t, s.shell, lines[len(lines)-1])
			s.expect("p/", withFillers(map[string]string{}), c.name+" after its advice")

			orPanic(0, os.Remove(saved()[0]))
			line, _ = s.accident(c, nil, nil)
			s.shell.Env.Host = nil
			if code, output := run(t, s.shell, line); code != print.ExitFailed || len(s.keys("p/")) > 0 {
				t.Errorf("%s without files has exit code %d:\n%s", c.name, code, output)
			}
			must(t, s.shellOf(s.admin), line)
			if files := saved(); len(files) > 0 {
				t.Errorf("%s has left %q", c.name, files)
			}
		})
	}
}

func TestPruneSparesWhatItHasNotRead(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s, dir := openShop(t, func(*node.Config) {}), t.TempDir()
		orPanic(0, os.Mkdir(filepath.Join(dir, ".git"), 0o700))
		for _, name := range []string{"a", ".htpasswd"} {
			orPanic(0, os.WriteFile(filepath.Join(dir, name), []byte("new"), 0o600))
		}
		must(t, s.shell, "put p/a old; put p/.htpasswd old; put p/.git/x old; put p/.gone old; put p/.gitignore old")
		must(t, s.shell, "import "+syntax.Quote(dir)+" p/ -prune")
		want := map[string]string{"a": "new", ".htpasswd": "old", ".git/x": "old"}
		s.expect("p/", want, "after the import")
		const partial = `{"header":{},"kvs":[{"key":"YQ==","value":"YQ=="}],"more":true}`
		for _, input := range []string{"404: Not Found", partial} {
			s.shell.Env.In = strings.NewReader(input)
			if code, output := run(t, s.shell, "import - p/ -prune"); code != print.ExitUsage {
				t.Errorf("%s: exit code %d:\n%s", input, code, output)
			}
		}
		s.expect("p/", want, "after the refusals")
	})
}

// The line of each refusal does what the user has probably meant.
func TestPrefixEndsWithItsSeparator(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s, dir := openShop(t, func(*node.Config) {}), t.TempDir()
		saved, exported := syntax.Quote(filepath.Join(dir, "all.kv")), syntax.Quote(filepath.Join(dir, "users.json"))
		must(t, s.shell, "put user:1 ann; put username x; backup "+saved)
		for _, line := range []string{
			"export " + exported + " user", "revert user 3 -prefix", "restore " + saved + " user",
			"import " + exported + " user",
		} {
			must(t, s.shell, "put username y; put user:1 ann")
			if !strings.HasPrefix(line, "export") {
				must(t, s.shell, "put user:1 bad")
			}
			code, output := run(t, s.shell, line)
			lines := advised(output)
			if code != print.ExitUsage || len(lines) != 1 || !strings.Contains(lines[0], " user:") {
				t.Fatalf("%s has exit code %d:\n%s", line, code, output)
			}
			must(t, s.shell, advised(output)[0])
			s.expect("user", map[string]string{":1": "ann", "name": "y"}, line)
		}
		for _, verb := range []string{"export " + exported, "import " + exported, "restore " + saved} {
			if code, output := run(t, s.shell, verb+" ''"); code != print.ExitUsage {
				t.Errorf("%s with an empty prefix has exit code %d:\n%s", verb, code, output)
			}
		}
		must(t, s.shell, "revert user 3 -prefix -as-is; expect get username == x")
	})
}
