//go:build slow

package repl

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
)

// answerCase is a script that runs after `set v = get src`. The file $sub passes its first argument to put. Before the
// script, the key dst has the value old.
type answerCase struct {
	stored, script string
	dst            string // the value of dst afterwards
}

// answersAsFlags are refused.
var answersAsFlags = []answerCase{
	{stored: "-file=local.txt", script: `put dst "$v"`},
	{stored: "--file=local.txt", script: `put dst $v`},
	{stored: "-run=touch ran", script: `watch "$v"`},
	{stored: "-prefix", script: `delete d $v -y`},
	{stored: "-recurse", script: `delete d $v -y`},
	{stored: "-help", script: `put dst $v`},
	{stored: "-", script: `put dst $v`},
	{stored: "-", script: `put dst -file $v`},
	{stored: "-", script: `import -- $v`},
	{stored: "-", script: `delete d ${v}prefix -y`},
	{stored: "--", script: `put dst $v -if-absent`},
	{stored: "-prev", script: `put dst -keep-lease $v`},
	{stored: "-prev", script: `put dst -ttl=5 $v`},
	{stored: "-prev", script: `put dst -at -- $v`},
	{stored: "-prev", script: `set e ''; put dst $e$v`},
	{stored: "-n=1", script: `every $v 1s put dst new`},

	{stored: "-prev", script: `set w $v; set x "$w"; put dst $x`},
	{stored: "-prev", script: `set w = echo -- $v; put dst $w`},
	{stored: "-prev", script: `set w = put dst $v`},
	{stored: "-prev", script: `every -n 1 1s put dst $v`},
	{stored: "-prev", script: `expect put dst $v`},
	{stored: "-prev", script: `source $sub $v`},
	{stored: "-prev", script: `source $sub -- $v`},
	{stored: "-prev", script: `source $sub -- $v -prev`},
	{stored: "-", script: `source $sub $v -o plain`},

	{stored: "-prefix", script: `txn 'delete d $v'`},
	{stored: "-prefix", script: `txn 'get a; DEL d $v'`},
	{stored: "-reverse", script: `txn 'ls $v'`},
	{stored: "--", script: `txn 'if absent $v a; put dst new'`},
	{stored: "-prefix", script: `set op delete; txn '$op d $v'`},
	{stored: "-prefix", script: `txn; delete d $v; commit`},
	{stored: "-prefix", script: `txn; get d; edit 1 delete d $v; commit`},
}

// answersAsText work.
var answersAsText = []answerCase{
	{"-5", `put dst $v`, "-5"},
	{"-----BEGIN", `put dst $v`, "-----BEGIN"},
	{"- item", `put dst $v`, "- item"},
	{"-prev", `put dst -- $v`, "-prev"},
	{"-", `put -- dst $v`, "-"},
	{"--", `put dst -- $v`, "--"},
	{"-prev", `put dst a$v`, "a-prev"},
	{"-prev", `list -from $v`, "old"},
	{"-", `echo $v`, "old"},
	{"-", `expect get src == $v`, "old"},
	{"-prev", `expect get src == $v`, "old"},
	{"-prev", `expect put dst $v fails with usage`, "old"},
	{"60", `put dst new -ttl $v`, "new"},
	{"60", `set f -ttl=$v; put dst new $f`, "new"},
	{"prev", `put dst new -$v`, "new"},
	{"", `put dst new ${v}-prev`, "new"},
	{"-prev", `set v -prev; put dst new $v`, "new"},
	{"-prev", `set f -prev; set g $f; put dst new $g`, "new"},
	{"-keep-value", `source $sub -- -keep-value $v`, "old"},
	{"-", `txn 'put dst $v'`, "-"},
	{"-prev", `txn 'put dst -- $v'`, "-prev"},
	{"-prev", `txn; put dst -- $v; list -from $v; commit`, "-prev"},

	{"new", `txn "put dst $v"`, "new"},
	{"-5", `txn "put dst $v"`, "-5"},
	{"[::1]:80", `txn "put dst $v"`, "[::1]:80"},
	{"l’été", `txn "put dst $v"`, "l’été"},
	{"x; y", `set r = put dst new; txn "if mod dst = $r; put dst newer"`, "newer"},
	{"x; y", `set v 'put dst new; get dst'; txn $v`, "new"},
	{"new", `set b "put dst $v; get dst"; txn $b`, "new"},
}

// answersAsCode are refused. If they have a dst, the error suggests a line that stores it.
var answersAsCode = []answerCase{
	{"x; delete dst", `txn "put dst $v"`, "x; delete dst"},
	{"x'; delete dst; get 'y", `txn "put dst '<$v>'" -y`, "<x'; delete dst; get 'y>"},
	{`x"; get "y`, `txn "put dst \"$v.\""`, `x"; get "y.`},
	{"new -prev", `txn "put dst $v"`, "new -prev"},
	{"$sub", `txn "put dst $v"`, "$sub"},
	{"", `txn "put dst $v"`, ""},
	{"-prefix", `txn "delete d $v"`, ""},
	{"delete dst", `txn $v`, ""},
	{"x; delete dst", `set b "put a $v"; set c $b; txn $c`, ""},
	{"x; delete dst", `every -n 1 1s txn "put a $v"`, ""},
	{"x; delete dst", `set r = txn "put a $v"`, ""},
	{"x; exit 9", `lock j -run "echo $v"`, ""},
	{"$(exit 9)", `watch j -count 1 "-run=echo $v"`, ""},
	{"x; exit 9", `lock j -- sh -c "echo $v"`, ""},
	{"x; exit 9", `lock j -- sh -c -e -- "echo $v"`, ""},
	{"x; exit 9", `lock j -- sh -ce "echo $v"`, ""},
	{"x; exit 9", `echo hi | sh -c "echo $v"`, ""},
	{"x; exit 9", `echo hi |cat|/bin/bash -ec "echo $v"`, ""},
	{"x; exit 9", `set r = echo hi | xargs sh -c "echo $v"`, ""},
	{"x; exit 9", `echo hi > /dev/null && eval "echo $v"`, ""},
	{"x; exit 9", `lock j -run 'sh -c "echo $v"'`, ""},
}

func TestAnswerNeverBecomesCode(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, Commands, 1)
		for _, c := range answersAsCode {
			code, errs, dst := c.run(t, s)
			if code != print.ExitUsage || !strings.Contains(errs, "would run as code") || dst != "old" {
				t.Errorf("%s, with %q: exit code %d, dst is %q, errors: %s", c.script, c.stored, code, dst, errs)
			}
			if c.dst == "" {
				continue
			}
			_, c.script, _ = strings.Cut(strings.ReplaceAll(errs, "line 2: ", ""), "write\n")
			if code, errs, dst := c.run(t, s); code != print.ExitOK || dst != c.dst {
				t.Errorf("%s, with %q: exit code %d, dst is %q, errors: %s", c.script, c.stored, code, dst, errs)
			}
		}
	})
}

func TestAnswerNeverBecomesAFlag(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, Commands, 1)
		for _, c := range answersAsFlags {
			code, errs, dst := c.run(t, s)
			namesDashes := strings.Contains(errs, "comes from the answer of a command") && strings.Contains(errs, " --")
			advisesLine := strings.Contains(errs, "`")
			if code != print.ExitUsage || !namesDashes || advisesLine || dst != "old" {
				t.Errorf("%s, with %q: exit code %d, dst is %q, errors: %s", c.script, c.stored, code, dst, errs)
			}
		}
		for _, c := range answersAsText {
			if code, errs, dst := c.run(t, s); code != print.ExitOK || dst != c.dst {
				t.Errorf("%s, with %q: exit code %d, dst is %q, errors: %s", c.script, c.stored, code, dst, errs)
			}
		}
	})
}

// run runs the script, and returns its exit code, its errors, and the value of dst.
func (c answerCase) run(t *testing.T, s *script.Session) (code int, errs, dst string) {
	t.Helper()
	sub := filepath.Join(t.TempDir(), "sub.kv")
	if err := os.WriteFile(sub, []byte("put dst $1"), 0o600); err != nil {
		t.Fatal(err)
	}
	var out, failures strings.Builder
	s.Out.Out, s.Err.Out = &out, &failures
	text := fmt.Sprintf("put dst old; put src -- $1; set sub $2; set v = get src\n%s", c.script)
	code = s.Play(t.Context(), strings.NewReader(text), "", []string{c.stored, sub})
	dst = "missing"
	if r, err := s.Env.Client.Get(t.Context(), "dst"); err == nil && r.KV != nil {
		dst = string(r.KV.Value)
	}
	return code, failures.String(), dst
}
