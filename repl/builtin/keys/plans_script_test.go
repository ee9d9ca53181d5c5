//go:build slow

package keys_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

// These tests try what a script gets from the commands that change many keys, and the lines that they offer.

// answer runs a line that must succeed, and returns only its standard output.
func (s *shop) answer(line string) string {
	s.t.Helper()
	var out, notes strings.Builder
	s.shell.Out.Out, s.shell.Err.Out = &out, &notes
	if code, _ := s.shell.Run(s.t.Context(), line); code != print.ExitOK {
		s.t.Fatalf("%s has exit code %d:\n%s", line, code, &notes)
	}
	return out.String()
}

func TestScriptGetsOnlyARevisionThatItCanUndo(t *testing.T) {
	forEachPlan(t, func(t *testing.T, s *shop, c planCommand, isAtomic bool) {
		line, _, _ := s.badDeploy(c)
		before, want := s.keys("p/"), ""
		if isAtomic {
			want = fmt.Sprintln(s.revision() + 1)
		}
		if got := s.answer(line + " -o plain"); got != want {
			t.Fatalf("the answer is %q, want %q", got, want)
		}
		if c.name != "move" {
			if got := s.answer(line + " -o plain"); got != "" {
				t.Errorf("without a change, the answer is %q", got)
			}
		}
		if isAtomic {
			must(t, s.shell, "undo "+want)
			s.expect("p/", before, "after the undo")
		}
	})
}

func TestUndoRevisionIsSetOnlyAfterAWrite(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		must(t, s.shell, "put p/a 1; put p/b 1; put p/c 1; put p/d 1")
		for _, line := range []string{
			"copy p/a q/a", "revert q/a 2", "delete p/b", "delete p/c -prefix", "txn 'delete p/d'", "undo 2",
			"revert p/ 3 -prefix",
		} {
			for _, want := range []uint64{s.revision() + 1, 0} {
				var got struct {
					UndoRevision uint64 `json:"undo_revision"`
				}
				answer := s.answer(line + " -o json")
				orPanic(0, json.Unmarshal([]byte(answer), &got))
				if got.UndoRevision != want || !strings.Contains(answer, "undo_revision") {
					t.Errorf("%s answers %s, want the revision %d", line, answer, want)
				}
			}
		}
		if got := s.answer("revert q/a 2 -o plain"); got != "" {
			t.Errorf("a revert of an absent key answers %q", got)
		}
		for _, line := range []string{"undo ''", "revert p/a ''", "revert p/ '' -prefix", "copy p/a q -if-rev ''"} {
			expectRun(t, s.shell, line, print.ExitUsage, "")
		}
	})
}

func TestLargeDeletionOffersUndo(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := openShop(t, func(c *node.Config) { c.Limits.MaxTxnOps = fewOps })
		for i := range fillers {
			orPanic(s.admin.Put(t.Context(), fmt.Sprintf("p/fill/%03d", i), []byte("old")))
		}
		output := must(t, s.writer("ann"), "delete p/ -prefix")
		must(t, s.shell, "put p/later good; "+advised(output)[0])
		s.expect("p/", withFillers(map[string]string{"later": "good"}), "after "+output)
	})
}

// The file of an interrupted run has expiries, leases and deletions, and respects what was written afterwards.
func TestSavedChangesFinishARunWithoutTheHistory(t *testing.T) {
	temp := t.TempDir()
	for _, name := range []string{"TMPDIR", "TMP"} {
		t.Setenv(name, temp)
	}
	for _, c := range planCommands[3:6] {
		testsched.Virtual(t, func(t *testing.T) {
			s := openShop(t, func(c *node.Config) { c.Limits.MaxTxnOps, c.HistoryRevisions = fewOps, 10 })
			must(t, s.shell, "lease grant 1h -id 7")
			old, bad := []byte("old"), []byte("bad")
			source := []client.Op{
				client.OpPut("p/ttl", old, client.WithTTL(time.Hour)), client.OpPut("p/held", old, client.WithLease(7)),
				client.OpPut("p/changed", []byte("\xff")), client.OpPut("p/fixed", old),
			}
			line, _ := s.accident(c, source, []client.Op{
				client.OpDelete("p/ttl"), client.OpDelete("p/held"), client.OpPut("p/changed", bad),
				client.OpPut("p/fixed", bad), client.OpPut("p/new", bad), client.OpPut("p/kept", bad),
			})
			_, output := s.interrupted(line, 1)
			finish := advised(output[strings.Index(output, "error:"):])[0]
			must(t, s.shell, "put p/fixed good; put p/kept good; put p/later good; put p/fill/001 good")
			orPanic(s.admin.Compact(t.Context(), s.revision()))
			must(t, s.shell, "delete p/fill/001")
			time.Sleep(10 * time.Minute)

			expectRun(t, s.shell, finish, print.ExitUnknown, "3 keys cannot be taken back")
			want := withFillers(map[string]string{
				"ttl": "old 50m", "held": "old lease 7", "changed": "\xff", "fixed": "good", "kept": "good",
				"later": "good",
			})
			delete(want, "fill/001")
			s.expect("p/", want, c.name+" after its advice")

			file := orPanic(filepath.Glob(filepath.Join(temp, "kv-*")))[0]
			name := syntax.Quote(file)
			for _, line := range []string{"import " + name, "backup -verify " + name} {
				expectRun(t, s.shell, line, print.ExitFailed, "")
			}
			expectRun(t, openShop(t, func(*node.Config) {}).shell, finish, print.ExitFailed, "another cluster")
			orPanic(0, os.Truncate(file, 1000))
			expectRun(t, s.shell, finish, print.ExitFailed, "truncated")
			orPanic(0, os.Remove(file))
		})
	}
}

func TestTransferRefusesAFolderWithLongerNames(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		for i, longer := range []string{"v10/a", "v1beta/a", "v1.1/a", "v1-old"} {
			for _, verb := range []string{"copy", "move"} {
				p := fmt.Sprint(verb, i, "/")
				must(t, s.shell, fmt.Sprintf("put %sv1/a x; put %[1]s%s y", p, longer))
				line := fmt.Sprintf("%s %sv1 %[2]sv2 -prefix", verb, p)
				must(t, s.shell, advised(expectRun(t, s.shell, line, print.ExitUsage, longer))[0])
				s.expect(p+"v2", map[string]string{"/a": "x"}, "after the advice")
				must(t, s.shell, line+" -as-is")
				s.expect(p+"v2", map[string]string{"/a": "x", longer[2:]: "y"}, "with -as-is")
			}
		}
		must(t, s.shell, "put img1 a; put img2 b; put dir c; put dir/a d; move img pic -prefix; move dir new -prefix")
		s.expect("pic", map[string]string{"1": "a", "2": "b"}, "without a folder")
	})
}

// declining is a person who reads a question, and says no.
type declining struct {
	command.Person
	question string
}

func (d *declining) Confirm(question string) bool {
	d.question = question
	return false
}

func TestQuestionShowsEachKindOfChange(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		must(t, s.shell, "txn 'put p/gone1 v; put p/gone2 v; put p/gone3 v'")
		for _, value := range []string{"old", "bad"} {
			var ops []client.Op
			for i := range 9 {
				ops = append(ops, client.OpPut(fmt.Sprint("p/deploy", i), []byte(value)))
			}
			orPanic(s.admin.Txn(t.Context(), client.Txn{Then: ops}))
			if value == "old" {
				must(t, s.shell, "put p/order 1; delete p/gone -prefix")
			}
		}
		person := new(declining)
		s.shell.Env.Audience, s.shell.Env.Person = command.AtPrompt, person
		must(t, s.shell, "revert p/ 3 -prefix")
		const others = "8 more, which -dry-run shows: 7 to change and 1 to add"
		for _, want := range []string{"delete  p/order", "change  p/deploy0", "p/gone1", others} {
			if !strings.Contains(person.question, want) {
				t.Errorf("the question lacks %q:\n%s", want, person.question)
			}
		}
	})
}

func TestErrorOfAScriptHasNoStoredValue(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		must(t, s.shell, "put p/a hunter2 -ttl 4s")
		time.Sleep(3 * time.Second)
		orPanic(s.admin.KeepAlive(t.Context(), orPanic(s.admin.Get(t.Context(), "p/a")).KV.Lease))
		time.Sleep(2 * time.Second)
		must(t, s.shell, "put p/a bad")
		var output string
		for _, line := range []string{"revert p/a 2", "revert p/ 2 -prefix", "undo 3 -o json", "undo 3"} {
			var code int
			code, output = run(t, s.shell, line)
			if code == print.ExitOK || strings.Contains(output, "hunter2") {
				t.Errorf("%s has exit code %d:\n%s", line, code, output)
			}
		}
		must(t, s.shell, advised(output)[0])
		s.expect("p/", map[string]string{"a": "hunter2 60m"}, "after the advice")
	})
}

// The edge of what help and the manual promise.
func TestPromisedSizeIsOneTransaction(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		const changes, size = 10_000, 3584 << 10
		rows := slices.Repeat([]string{""}, changes)
		for i := range rows {
			key := fmt.Sprintf("p/%0*d", size/changes/2-len("p/"), i)
			rows[i] = key + ",v"
		}
		s.shell.Env.In = strings.NewReader("key,value\n" + strings.Join(rows, "\n"))
		if got := s.answer("import - -format csv -o plain"); got != "2\n" {
			t.Errorf("the import answers %q", got)
		}
	})
}
