//go:build slow

package repl

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/session"
	"kv/repl/shelltest/transcript"
)

// youngAndCompacted runs a test on a new cluster, and on one whose history is compacted before each line, as that of a
// cluster is on which hours pass between two lines.
func youngAndCompacted(t *testing.T, test func(*typist)) {
	t.Run("young", func(t *testing.T) { withTypist(t, 1, true, test) })
	t.Run("compacted", func(t *testing.T) {
		withTypist(t, 1, true, func(p *typist) {
			p.isCompacted = true
			test(p)
		})
	})
}

// compact leaves what an automatic compaction always leaves: the newest revision, and the keys right before it.
func (p *typist) compact() {
	c := p.session.Env.Client
	now, err := c.Status(p.Context(), "")
	if err == nil && now.OldestRevision < now.Revision-1 {
		_, err = c.Compact(p.Context(), now.Revision-1)
	}
	if err != nil {
		p.Fatal(err)
	}
}

// pastes types the commands that the last line has shown in backquotes. key takes the place of KEY.
func (p *typist) pastes(key string) {
	p.Helper()
	filled := strings.NewReplacer("KEY", key)
	var lines []string
	for _, match := range regexp.MustCompile("`([^`]*)`").FindAllStringSubmatch(p.shown, -1) {
		lines = append(lines, filled.Replace(match[1]))
	}
	if len(lines) == 0 {
		p.Fatalf("there is nothing to paste in: %s", p.shown)
	}
	p.types(strings.Join(lines, "; "), 0)
}

func (p *typist) agrees() {
	transcript.PersonIn(p.session.Env).Confirms = func(string) bool { return true }
}

func TestUndoLinesWork(t *testing.T) {
	t.Parallel()
	youngAndCompacted(t, func(p *typist) {
		p.agrees()
		p.types("put u/a 0; backup $dir/old; export $dir/old.json", 0)
		for _, line := range []string{
			"delete u/ -prefix", "txn 'delete u/ -prefix'", "restore $dir/old",
			"restore $dir/old u/", "import $dir/old.json u/ -prune",
		} {
			p.types("put u/a 1; put u/b 1; "+line, 0, "To undo")
			p.pastes("u/a")
			p.types("expect get u/a == 1; expect get u/b == 1", 0)
		}
		for _, line := range []string{
			"import $dir/old.json", "copy v/ u/ -prefix -force", "move v/ u/ -prefix -force",
		} {
			p.types("put v/a 2; put u/a precious", 0)
			p.types(line, 0)
			p.pastes("")
			p.types("expect get u/a == precious; expect get v/a == 2", 0)
		}
		p.types("lease grant 1h; put u/a precious -lease 1; put u/c 1 -lease 1; lease revoke 1", 0)
		if p.pastes(""); !strings.Contains(p.shown, "precious") {
			p.Errorf("after lease revoke, the advised line shows: %s", p.shown)
		}
	})
}

func TestPruneAsks(t *testing.T) {
	t.Parallel()
	withTypist(t, 1, true, func(p *typist) {
		asked := ""
		transcript.PersonIn(p.session.Env).Confirms = func(question string) bool {
			asked = question
			return false
		}
		p.types("put u/a 1; export $dir/u.json u/; put u/b 1; import $dir/u.json u/ -prune; expect get u/b == 1", 0)
		if !strings.HasPrefix(asked, "  delete  u/b  1\n") || !strings.HasSuffix(asked, "Import?") {
			p.Errorf("the question is %q", asked)
		}
		p.types("import $dir/u.json u/ -prune -y", 0, "1 deleted")
	})
}

func TestRevertOnCompactedHistory(t *testing.T) {
	t.Parallel()
	withTypist(t, 1, true, func(p *typist) {
		p.isCompacted = true
		p.types("put color blue; put other 1; put color oops", 0) // revisions 2 to 4
		p.types("history color", 0, "oops 2 2000-", " blue")
		p.typesUnasked("revert color 1", print.ExitFailed, "compacted", "`revert color 2`")
		p.pastes("")
		p.types("expect get color == blue; put other 2; delete color", 0) // revisions 5 to 7
		p.typesUnasked("revert color 5; expect get color == blue", 0)

		// Revision 2 is gone for good. Version 2 is the present one, and a write would push out version 1.
		p.types("put other 3; put color oops", 0)
		p.typesUnasked("revert color 2", print.ExitFailed, "compacted")
		if strings.Contains(p.shown, "`") {
			p.Errorf("the advice is useless: %s", p.shown)
		}
		p.types("get color -rev 8", print.ExitFailed, "compacted")
		p.types("compare color -rev 8", print.ExitNoAnswer, "compacted")
		p.session.Env.Audience = command.Unattended // a script
		p.types("revert color 8; expect get color == blue", 0)
	})
}

func TestUndoAfterAQuietNight(t *testing.T) {
	t.Parallel()
	const age = time.Minute
	withTypist(t, 1, true, func(p *typist) {
		p.agrees()
		p.types("put a 1; put b 2; txn 'delete a; delete b'", 0)
		time.Sleep(3 * age)
		p.types("revert a 3", 0)
		time.Sleep(age / 20)
		p.types("revert b 3; expect get b == 2", 0)
	}, func(c *node.Config) { c.HistoryAge = age })
}

// fill gives keys with a prefix a value.
func (p *typist) fill(prefix string, keys int, value string) {
	for from := 0; from < keys; from += 50 {
		var txn client.Txn
		for i := from; i < min(from+50, keys); i++ {
			txn.Then = append(txn.Then, client.OpPut(fmt.Sprint(prefix, i), []byte(value)))
		}
		if _, err := p.session.Env.Client.Txn(p.Context(), txn); err != nil {
			p.Fatal(err)
		}
	}
}

func TestLargeChangesHaveNoUndo(t *testing.T) {
	t.Parallel()
	const warning, noUndo = "an undo may not be possible", "There is no undo"
	for _, c := range []struct {
		name    string
		a, b    int    // the numbers of keys with these prefixes. The files have the keys of a/
		value   string // of the keys
		line    string
		warns   bool
		verdict string
	}{
		{"deletes", 0, 500, "v", "restore $dir/a", true, noUndo},
		{"adds only", 500, 0, "v", "delete a/ -prefix; restore $dir/a", false, noUndo},
		{"adds and deletes", 500, 1, "v", "delete a/ -prefix; restore $dir/a", true, noUndo},
		{"fits", 0, 290, "v", "restore $dir/a", false, "To undo"},
		{"lies across the limit", 0, 5 * 64, "v", "restore $dir/a", true, "To undo"},
		{"has too many bytes", 0, 4 * 64, strings.Repeat("v", 2000), "restore $dir/a", true, noUndo},
		{"copies", 500, 1, "v", "put b/0 w; copy a/ b/ -prefix -force", true, noUndo},
		{"copies to new keys", 500, 0, "v", "copy a/ b/ -prefix", false, "500 keys copied"},
		{"moves", 250, 1, "v", "put b/0 w; move a/ b/ -prefix -force", true, noUndo},
		{"imports", 500, 1, "v", "put b/0 w; import $dir/a.json b/", true, noUndo},
		{"is one transaction", 0, 500, "v", "delete b/ -prefix", false, "To undo"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			withTypist(t, 1, true, func(p *typist) {
				p.agrees()
				p.fill("a/", c.a, c.value)
				p.types("backup $dir/a; export $dir/a.json a/", 0)
				p.fill("b/", c.b, c.value)
				p.types(c.line, 0, c.verdict)
				if before, _, warns := strings.Cut(p.shown, warning); warns != c.warns {
					p.Errorf("the command says: %s", p.shown)
				} else if warns && strings.Count(before, "OK") != strings.Count(c.line, ";") {
					p.Errorf("the warning comes after the answer: %s", p.shown)
				}
				if c.verdict == "To undo" {
					time.Sleep(time.Second) // for the compactor
					_, p.shown, _ = strings.CutLast(p.shown, "To undo")
					p.pastes("")
					p.types(fmt.Sprintf("expect list b/ -count == %d", c.b), 0)
				}
			}, func(c *node.Config) { c.HistoryRevisions, c.HistoryBytes, c.Limits.MaxTxnOps = 300, 100_000, 64 })
		})
	}
}

func TestWarningOfNoUndoComesBeforeTheQuestion(t *testing.T) {
	t.Parallel()
	withTypist(t, 1, true, func(p *typist) {
		p.types("put a 1; backup $dir/a", 0)
		p.fill("b/", 200, "v")
		p.types("restore $dir/a", 0, "Restore?", "an undo may not be possible", "make a backup", "Nothing was changed.")
		p.types("restore $dir/a -dry-run", 0, "an undo may not be possible")
	}, func(c *node.Config) { c.HistoryRevisions, c.Limits.MaxTxnOps = 100, 128 })
}

// The history holds the move, but not the move and the revert of its source.
func TestUndoOfALargeMoveSavesItsTarget(t *testing.T) {
	t.Chdir(t.TempDir())
	withTypist(t, 1, true, func(p *typist) {
		p.agrees()
		p.fill("a/", 120, "a")
		p.fill("b/", 120, "b")
		p.types("move a/ b/ -prefix -force", 0, "an undo may not be possible")
		_, undo, _ := strings.CutLast(p.shown, "To undo")
		for i, line := range strings.Split(undo, "`") {
			if i%2 == 1 {
				p.types(line, 0)
				time.Sleep(time.Second) // for the compactor
			}
		}
		p.types("expect list a/ -count == 120; expect get a/0 == a; expect get b/0 == b; expect get b/119 == b", 0)
	}, func(c *node.Config) { c.HistoryRevisions, c.Limits.MaxTxnOps = 300, 128 })
}

// The history is fuller than its limit, because it keeps a large deletion as a whole. That says nothing about the undo.
func TestInterruptedLargeRestoreKeepsItsUndo(t *testing.T) {
	t.Parallel()
	withTypist(t, 1, true, func(p *typist) {
		p.agrees()
		p.fill("a/", 3000, "v")
		p.types("backup $dir/a; delete a/ -prefix; put precious 1", 0)
		ctx, interrupt := context.WithCancel(p.Context())
		defer interrupt()
		var out strings.Builder
		p.session.Err.Out = &out
		writes := 0
		count := func(call *kvv1.Call) func(string, bool) {
			if call.GetTxn() != nil {
				writes++
			}
			if writes == 5 { // two try the limits, and one deletes
				interrupt()
			}
			return nil
		}
		p.session.Run(session.WithObserver(ctx, onRequest(count)), "restore $dir/a -y")
		p.shown = out.String()
		p.pastes("")
		p.types("expect get precious == 1; expect list a/ -count == 0", 0)
	}, func(c *node.Config) { c.HistoryRevisions = 1000 })
}

// onRequest sees the requests of each command, one at a time.
type onRequest session.RequestObserver

func (see onRequest) Observe(ctx context.Context, c *session.Command) context.Context {
	var mu sync.Mutex
	c.OnRequest(func(call *kvv1.Call) func(string, bool) {
		mu.Lock()
		defer mu.Unlock()
		return see(call)
	})
	return ctx
}

// The refusal must come before the file is written, or else the suggested line would fail.
func TestStarInPrefixOfAFile(t *testing.T) {
	t.Parallel()
	withTypist(t, 1, true, func(p *typist) {
		dir, _ := p.session.Value("dir")
		for _, name := range []string{"backup", "export"} {
			line := name + " $dir/" + name + ".json "
			p.types(line+"'app/*'", print.ExitUsage, "not a wildcard", line+"app/")
			if _, err := os.Stat(filepath.Join(dir, name+".json")); err == nil {
				p.Errorf("%s has written its file: %s", name, p.shown)
			}
		}
	})
}
