package keys_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/repl/builtin/keys"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/testfilter"
	"kv/repl/shelltest/transcript"
	"kv/repl/syntax"
)

var table = command.Table{{Title: "Keys", Commands: keys.Commands}}

func TestTranscripts(t *testing.T) { transcript.Run(t, table) }

// run runs a line and returns its exit code and what it prints.
func run(t *testing.T, s *script.Session, line string) (int, string) {
	t.Helper()
	var b bytes.Buffer
	s.Out.Out, s.Err.Out = &b, &b
	code, _ := s.Run(t.Context(), line)
	return code, b.String()
}

// must is run for lines that have to succeed.
func must(t *testing.T, s *script.Session, line string) string {
	t.Helper()
	code, text := run(t, s, line)
	if code != print.ExitOK {
		t.Fatalf("%s: exit code %d\n%s", line, code, text)
	}
	return text
}

// value returns the value of a key.
func value(t *testing.T, s *script.Session, key string) string {
	t.Helper()
	r, err := s.Env.Client.Get(t.Context(), key)
	if err != nil || r.KV == nil {
		t.Fatalf("get %s: %v, %v", key, r.KV, err)
	}
	return string(r.KV.Value)
}

func TestPutStandardInput(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	all := make([]byte, 256)
	for i := range all {
		all[i] = byte(i)
	}
	for _, want := range []string{string(all), "", "\n", "no newline", "newline\n", "\r\n\r\n", strings.Repeat("x", 1<<20)} {
		s.Env.In = strings.NewReader(want)
		must(t, s, "put k -")
		if got := value(t, s, "k"); got != want {
			t.Errorf("%d bytes are stored as %d bytes: %.40q", len(want), len(got), got)
		}
	}
	before := value(t, s, "k")
	sizes := map[int]int{1536<<10 + 1: print.ExitFailed, 16<<20 + 1: print.ExitUsage, 1 << 40: print.ExitUsage}
	for size, want := range sizes {
		s.Env.In = io.LimitReader(zeros{}, int64(size))
		code, text := run(t, s, "put k -")
		if code != want || (!strings.Contains(text, "the maximum is") && !strings.Contains(text, "larger than")) {
			t.Errorf("%d bytes: exit code %d, %s", size, code, text)
		}
		if value(t, s, "k") != before {
			t.Errorf("%d bytes changed the value", size)
		}
	}
}

// TestInterruptStandardInput: a command that waits for input ends with its context, and changes nothing.
func TestInterruptStandardInput(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	must(t, s, "put k before")
	for _, line := range []string{"put k -", "restore -"} {
		ctx, cancel := context.WithCancel(t.Context())
		in, typed := io.Pipe()
		s.Env.In = in
		go func() {
			_, _ = typed.Write([]byte("half a val"))
			cancel()
		}()
		if code, _ := s.Run(ctx, line); code != print.ExitFailed || value(t, s, "k") != "before" {
			t.Errorf("%s: exit code %d, and k is %q", line, code, value(t, s, "k"))
		}
		typed.Close()
	}
}

// zeros is a reader without an end.
type zeros struct{}

func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}

// TestList: keys are read in pages of one revision, and no answer of a member is open while they are
// printed, so that a slow reader does not cut the list off.
func TestList(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	var open atomic.Value // the context of the last listing
	c, err := client.Dial(s.Env.Playground.Addresses(), client.WithDialOptions(grpc.WithChainStreamInterceptor(
		func(ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, next grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			if strings.HasSuffix(method, "/List") {
				open.Store(&ctx)
			}
			return next(ctx, d, cc, method, opts...)
		})))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	s.Env.Client = c
	const keys = 2500
	var want []string
	for i := range keys {
		want = append(want, fmt.Sprintf("k%04d\tv", i))
	}
	reversed := slices.Clone(want)
	slices.Reverse(reversed)
	for line, want := range map[string][]string{
		"list": want, "list -reverse": reversed, "list k -stale": want, "list -reverse -limit 1001": reversed[:1001],
		"list k1 -reverse": reversed[500:1500], "list -limit 2500": want,
	} {
		must(t, s, "delete '' -prefix -y")
		fill(t, c, keys)
		answer, err := s.Ask(t.Context(), line)
		if err != nil {
			t.Fatal(err)
		}
		n := 0
		for row, err := range reflect.ValueOf(answer).Seq2() {
			if !err.IsNil() {
				t.Fatalf("%s: %v", line, err)
			}
			if ctx := open.Load().(*context.Context); (*ctx).Err() == nil {
				t.Fatalf("%s: a member waits while key %d is printed", line, n)
			}
			got := string(row.Interface().(print.Liner).AppendLine(nil, syntax.AppendQuote))
			if n >= len(want) || got != want[n] {
				t.Fatalf("%s: key %d is %q", line, n, got)
			}
			if n++; n == 1 { // what changes meanwhile is not in the list
				must(t, s, "delete k2 -prefix; put k20 new")
			}
		}
		if n != len(want) {
			t.Errorf("%s: %d keys, want %d", line, n, len(want))
		}
	}
}

// fill puts n keys, k0000 and so on.
func fill(t *testing.T, c *client.Client, n int) {
	t.Helper()
	var txn client.Txn
	for i := range n {
		txn.Then = append(txn.Then, client.OpPut(fmt.Sprintf("k%04d", i), []byte("v")))
		if len(txn.Then) < 100 && i+1 < n {
			continue
		}
		if _, err := c.Txn(t.Context(), txn); err != nil {
			t.Fatal(err)
		}
		txn.Then = nil
	}
}

// TestListLargeValues: a page ends before it fills the memory.
func TestListLargeValues(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	for _, key := range []string{"big", "big1", "big2", "big3", "big4"} {
		if _, err := s.Env.Client.Put(t.Context(), key, bytes.Repeat([]byte("x"), 1<<20)); err != nil {
			t.Fatal(err)
		}
	}
	for _, line := range []string{"list big", "list big -reverse"} {
		line += " | " + testfilter.CountLines
		if got := strings.TrimSpace(must(t, s, line)); got != "5" {
			t.Errorf("%s: %s", line, got)
		}
	}
}

// TestScreen: a person sees the first 100 keys, programs get all.
func TestScreen(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	fill(t, s.Env.Client, 150)
	for line, want := range map[string]int{
		"list": 100 + 2, "list -limit 0": 150 + 1, "list -limit 120": 120 + 2, "list -limit 150": 150 + 1,
		"list -o plain": 150, "list | " + testfilter.Cat: 150, "set all = list; echo $all": 150,
	} {
		text, remark := must(t, s, line), fmt.Sprintf("There are %d more keys. `-limit 0` shows all.\n", 150+2-want)
		if n := strings.Count(text, "\n"); n != want || strings.HasSuffix(text, remark) != (want%10 == 2) {
			t.Errorf("%s: %d lines, want %d:\n…%s", line, n, want, text[max(0, len(text)-80):])
		}
	}
}

// TestTerminal: a terminal never gets control characters from a key or a value.
func TestTerminal(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	const evil = "\x1b]52;c;ZXZpbA==\a\u009b2J\u202egnp.exe\r"
	if err := s.Set("v", evil); err != nil {
		t.Fatal(err)
	}
	for _, p := range []*print.Printer{s.Out, s.Err} {
		p.Terminal, p.Color = true, false
	}
	must(t, s, "put $v $v -ttl 1h; put $v $v")
	for _, line := range []string{
		"put $v $v -prev", "get $v", "get $v -raw", "get $v -all", "get $v -stale", "list", "tree", "find $v", "find -value $v", "history $v", "watch -from-rev 1 -count 1 -prev",
		"txn 'get $v; put $v $v -prev; list'", "txn 'gte $v'", "txn \"get '$v'; put '$v' '$v'; put '$v.' '$v' -ttl 1h; delete '$v..'\"", "txn 'put $v 1; put $v 2'", "put $v -if-rev $v", "put $v 1 -at $v", "get $v -rev $v", "put $v -file $v",
		"delete $v -prev", "get $v", "backup -", "backup $v/$v", "restore $v", "lease renew $v", "$v", "put $v $v -ttl 1h; lease list 2",
	} {
		for _, format := range []print.Format{print.Table, print.Plain, print.JSON} {
			s.Out.Format = format
			_, text := run(t, s, line)
			if text == "" || strings.ContainsAny(text, "\x1b\a\r\u009b\u202e") {
				t.Errorf("%s as %s: %q", line, format, text)
			}
		}
		must(t, s, "put $v $v")
	}
}

// TestConfirm: a command asks before it destroys much, and changes nothing without a yes.
func TestConfirm(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, testConfirm)
}

func testConfirm(t *testing.T) {
	s := transcript.Start(t, table, 1)
	file := filepath.Join(t.TempDir(), "all.kv")
	must(t, s, "put a/1 1; put a/2 2; backup "+file+"; put a/1 3; put b 1")
	for _, c := range []struct{ line, question string }{
		{"delete a/ -prefix", "Delete the 2 keys that begin with a/?"},
		{"delete b -prefix", ""}, // one key
		{"put b 1; delete '' -prefix", "The prefix is empty. Delete all keys (3)?"},
		{"compact 4", "Discard the history before revision 4?"},
		{"restore " + file, "1 key to put, 1 to delete, 1 unchanged, 0 skipped because of a lease. Restore?"},
		{"restore " + file + " -dry-run", ""},
		{"delete a/ -prefix -y", ""},
		{"restore " + file + " -y", ""},
		{"compact 4 -y", ""},
		{"restore " + file, ""}, // nothing to do
	} {
		asked := ""
		transcript.PersonIn(s.Env).Confirms = func(question string) bool { asked = question; return false }
		before := must(t, s, "list -o json")
		s.Env.Audience = command.Unattended
		if strings.Contains(c.line, "''") { // only a person is asked about all keys
			s.Env.Audience = command.Typed
		}
		text := must(t, s, c.line)
		if !strings.HasSuffix(asked, c.question) || (asked == "") != (c.question == "") {
			t.Errorf("%s asks %q", c.line, asked)
		}
		if c.question != "" && (!strings.HasSuffix(text, "Nothing was changed.\n") || !strings.HasPrefix(c.line, "put") && must(t, s, "list -o json") != before) {
			t.Errorf("%s was not confirmed, and did something: %s", c.line, text)
		}
	}
}

// TestEdit: an edited value never overwrites another client's change, and is not lost.
func TestEdit(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	must(t, s, "put k one")
	var shown, edited string
	var meanwhile func()
	transcript.PersonIn(s.Env).Edits = func(text []byte) ([]byte, error) {
		if shown = string(text); meanwhile != nil {
			meanwhile()
		}
		return []byte(edited), nil
	}
	edit := func(code int, want string) {
		t.Helper()
		if got, text := run(t, s, "edit k"); got != code || shown != want {
			t.Errorf("exit code %d, want %d; the editor shows %q, want %q\n%s", got, code, shown, want, text)
		}
	}
	edited = "two"
	edit(print.ExitOK, "one")
	meanwhile, edited = func() { must(t, s, "put k other") }, "three"
	edit(print.ExitFailed, "two")
	if got := value(t, s, "k"); got != "other" {
		t.Errorf("the value is %q", got)
	}
	meanwhile = nil
	edit(print.ExitOK, "three")
	if got := value(t, s, "k"); got != "three" {
		t.Errorf("the value is %q", got)
	}
	must(t, s, "put k three -ttl 1h")
	edited = "four"
	edit(print.ExitOK, "three")
	if r, err := s.Env.Client.Get(t.Context(), "k"); err != nil || r.KV.Lease == 0 {
		t.Errorf("the key has lost its lease: %+v, %v", r.KV, err)
	}
	must(t, s, "put k three")
	edited = ""
	edit(print.ExitOK, "three")
	must(t, s, "expect get k == three; delete k")
	edited = "new"
	edit(print.ExitOK, "")
	must(t, s, "expect get k == new")
}

// TestEditJSON: one field of a line changes and nothing else. Broken JSON is stored only after a yes, and is never lost.
func TestEditJSON(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	must(t, s, `put k '{"on":false,"n":1.10}'`)
	for _, c := range []struct {
		edits   []string // pairs of old and new text, one for each time that the editor opens
		answers string
		want    string
	}{
		{[]string{`"on": false`, `"on": tru`, "tru", "true"}, "y", `{"on":true,"n":1.10}`},
		{[]string{"1.10", "2.x"}, "nn", `{"on":true,"n":1.10}`},
		{[]string{"2.x", "2.0"}, "y", `{"on":true,"n":2.0}`}, // goes on with the text that was kept
		{[]string{"}", ""}, "ny", "{\n  \"on\": true,\n  \"n\": 2.0\n"},
	} {
		transcript.PersonIn(s.Env).Edits = func(text []byte) ([]byte, error) {
			edited := strings.Replace(string(text), c.edits[0], c.edits[1], 1)
			c.edits = c.edits[2:]
			return []byte(edited), nil
		}
		transcript.PersonIn(s.Env).Confirms = func(string) bool {
			yes := c.answers[0] == 'y'
			c.answers = c.answers[1:]
			return yes
		}
		must(t, s, "edit k")
		if got := value(t, s, "k"); got != c.want || len(c.edits) > 0 || c.answers != "" {
			t.Errorf("the value is %q, want %q; left: %q, %q", got, c.want, c.edits, c.answers)
		}
	}
}

// TestHistory: what the commands do is recorded, and never looks like a violation.
func TestHistory(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	transcript.PersonIn(s.Env).Edits = func([]byte) ([]byte, error) { return []byte("edited"), nil }
	file := filepath.Join(t.TempDir(), "all.kv")
	must(t, s, "put a old; lease grant 1h")
	for _, c := range []struct {
		line string
		ops  int
	}{
		{"set one = put a 1; get a; put a 2 -if-rev $one; expect put a 3 -if-rev $one fails; get a -stale; delete a; expect get a fails", 7},
		{"put a 1; expect get a -rev $one == 1; get a -all; list; history a", 1},
		{"put a 4; txn 'put a 5'; get a", 2},
		{"put a 4; revert a $one; get a", 2},
		{"edit a; get a", 3},
		{"backup " + file + "; put a 6; restore " + file + "; expect get a fails", 2},
		{"put a 7; delete a -prefix; expect get a fails", 2},
		{"put a 8; get a; put a -keep-value; get a", 3},
		{"put a 8; put a 9 -keep-lease; get a; delete a -prefix -prev; expect get a fails", 4},
		{"put a 7 -lease 1; lease revoke 1; expect get a fails", 2},
	} {
		must(t, s, "delete a")
		s.Env.History.Reset()
		s.Env.History.Own("a")
		must(t, s, c.line)
		if held := s.Env.History.Size(); held != c.ops {
			t.Errorf("%s: %d operations recorded, want %d", c.line, held, c.ops)
		}
		if r := s.Env.History.Check(); !r.Linearizable {
			t.Errorf("%s: %s", c.line, r.Reason)
		}
	}
}

// TestRestoreMeanwhile: a restore does not overwrite keys that other clients change meanwhile.
func TestRestoreMeanwhile(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	file := filepath.Join(t.TempDir(), "all.kv")
	must(t, s, "put a 1; put b 1; put c 1; backup "+file+"; put a 2; put b 2; put c 2")
	transcript.PersonIn(s.Env).Confirms = func(string) bool {
		_, err := s.Env.Client.Put(t.Context(), "b", []byte("3"))
		return err == nil
	}
	code, text := run(t, s, "restore "+file)
	isNamed := strings.Contains(text, "left out 1 key that other clients have changed: b\n")
	if code != print.ExitUnknown || !isNamed || !strings.Contains(text, "2 of 3 keys put") {
		t.Errorf("exit code %d\n%s", code, text)
	}
	must(t, s, "expect get a == 1; expect get b == 3; expect get c == 1")
}

// TestBackupFails: a backup that fails leaves the existing file unchanged, and no temporary one.
func TestBackupFails(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	dir := t.TempDir()
	file := filepath.Join(dir, "all.kv")
	must(t, s, "put a 1; backup "+file+"; put a 2")
	before, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if code, text := run(t, s, "backup "+file+" -force -rev 99"); code != print.ExitFailed {
		t.Errorf("exit code %d\n%s", code, text)
	}
	after, err := os.ReadFile(file)
	files, _ := os.ReadDir(dir)
	info, statErr := os.Stat(file)
	isPrivate := statErr == nil && (info.Mode().Perm() == 0o600 || runtime.GOOS == "windows") // which has no modes
	if err != nil || !isPrivate || !bytes.Equal(before, after) || len(files) != 1 {
		t.Errorf("%v, %v, %d files", info, err, len(files))
	}
}

// TestBackupOfASurvivor: a member that was restarted alone has applied only its newest snapshot, so
// its backup would be empty. It must fail, and leave an earlier backup alone.
func TestBackupOfASurvivor(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 3)
		p := s.Env.Playground
		file := filepath.Join(t.TempDir(), "all.kv")
		must(t, s, "put a 1; expect get a -all == 1 within 20s; backup "+file)
		before, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range p.Names() {
			if err := p.Kill(t.Context(), name); err != nil {
				t.Fatal(err)
			}
		}
		if err := p.Start(t.Context(), "n1"); err != nil {
			t.Fatal(err)
		}
		must(t, s, "expect get a -stale -at n1 fails with not-found within 20s")
		if code, text := run(t, s, "backup "+file+" -force -stale -at n1"); code != print.ExitFailed || !strings.Contains(text, "n1 has no leader") {
			t.Errorf("exit code %d\n%s", code, text)
		}
		if after, err := os.ReadFile(file); err != nil || !bytes.Equal(before, after) {
			t.Errorf("the earlier backup was changed: %v", err)
		}
	})
}

// TestThreeMembers: a watch goes on while leaders fail, and -all shows each member's own state.
func TestThreeMembers(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 3)
		p := s.Env.Playground
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		must(t, s, "put k 0; expect get k -all == 0 within 20s")

		watching, stop := context.WithCancel(ctx)
		lines, out := io.Pipe()
		ended := make(chan int, 1)
		watcher := script.New(&command.Env{Client: s.Env.Client}, table, &print.Printer{Out: out, Format: print.JSON}, &print.Printer{Out: io.Discard})
		go func() {
			code, _ := watcher.Run(watching, "watch k -from-rev 1")
			out.Close()
			ended <- code
		}()
		changes, killed := json.NewDecoder(lines), ""
		for i := range 4 {
			if i > 0 {
				if _, err := s.Env.Client.Put(ctx, "k", fmt.Append(nil, i)); err != nil {
					t.Fatal(err)
				}
			}
			var got struct{ Type, Value string }
			if err := changes.Decode(&got); err != nil || got.Type != "put" || got.Value != strconv.Itoa(i) {
				t.Fatalf("change %d: %+v, %v", i, got, err)
			}
			if i == 1 {
				must(t, s, "expect get k -all == 1 within 20s")
				if killed = p.Leader(); p.Kill(ctx, killed) != nil {
					t.Fatalf("cannot kill %q", killed)
				}
			}
		}
		stop()
		if code := <-ended; code != print.ExitOK {
			t.Errorf("Ctrl-C ends the watch with exit code %d", code)
		}

		for _, name := range p.Names() {
			if name != killed {
				must(t, s, "expect get k -stale -at "+name+" == 3 within 20s")
			}
		}
		text := must(t, s, "get k -all")
		if !regexp.MustCompile(`(?m)^`+killed+` +- +- +- +\S`).MatchString(text) || strings.Count(text, " 3 ") != 2 {
			t.Errorf("%s is down, and the others have 3:\n%s", killed, text)
		}
		if code, _ := run(t, s, "expect get k -all == 3"); code != print.ExitFailed {
			t.Errorf("all agree although %s is down: exit code %d", killed, code)
		}

		if err := p.Kill(ctx, p.Leader()); err != nil {
			t.Fatal(err)
		}
		impatient := s.Env.Client.Clone(client.WithTimeout(100 * time.Millisecond))
		defer impatient.Close()
		s.Env.Client = impatient
		waiting, giveUp := context.WithCancel(t.Context()) // a deadline would replace the timeout of the client
		defer time.AfterFunc(20*time.Second, giveUp).Stop()
		if code, _ := s.Run(waiting, "watch"); code == print.ExitOK || waiting.Err() != nil {
			t.Errorf("a watch without a leader: exit code %d, %v", code, waiting.Err())
		}
	})
}

func TestMoreKeysThanAPage(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	must(t, s, "lease grant 1h -id 7")
	for i := range 11 {
		var puts []client.Op
		for j := range 100 {
			puts = append(puts, client.OpPut(fmt.Sprint("key/", i, "/", j), []byte{byte('z' - i)}, client.WithLease(7)))
		}
		if _, err := s.Env.Client.Txn(t.Context(), client.Txn{Then: puts}); err != nil {
			t.Fatal(err)
		}
	}
	for _, line := range []string{"list -sort value -limit 0", "lease list 7"} {
		if n := strings.Count(must(t, s, line), "key/"); n != 1100 {
			t.Errorf("%s: %d keys, want 1100", line, n)
		}
	}
}
