package script_test

import (
	"context"
	"io"
	"runtime"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
)

// endless repeats a text.
type endless string

func (e endless) Read(b []byte) (int, error) {
	return copy(b, strings.Repeat(string(e), max(len(b)/len(e), 1))), nil
}

// playWithTxn runs a script in a session that also has a `txn` and a `put` which do nothing.
func playWithTxn(t *testing.T, r io.Reader) (code int, errs string) {
	nothing := func(context.Context, *command.Env, []string) (any, error) { return nil, nil }
	all := append(table(), command.Group{Commands: []*command.Command{
		{Name: "txn", Args: "BLOCK", Run: nothing},
		{Name: "put", Args: "KEY VALUE", Run: nothing, InTransaction: command.JoinsTransaction},
	}})
	var b strings.Builder
	s := script.New(&command.Env{}, all, &print.Printer{Out: io.Discard}, &print.Printer{Out: &b, Format: print.Plain})
	defer s.Close()
	return s.Play(t.Context(), r, "", nil), b.String()
}

func TestLimits(t *testing.T) {
	testsched.Slow(t)
	megabytes := "set a xxxx\n" + strings.Repeat("set a $a$a\n", 21) // 8 MiB
	var copies string
	for _, name := range "bcdefghij" {
		copies += "set " + string(name) + " $a\n"
	}
	for _, c := range []struct{ begin, repeated, want string }{
		{strings.Repeat("set a = ", 100) + "echo\n", "", "inside of each other"},
		{strings.Repeat("every -n 1 0 ", 100) + "echo\n", "", "inside of each other"},
		{"set a x\n", "set a $a$a\n", "variables in this command"},
		{megabytes + "txn 'put a $a; put b $a; put c $a'\n", "", "variables in this command"},
		{megabytes + copies, "", "all variables"},
		{megabytes + "set b = every 0 echo $a\n", "", "too much to keep"},
		{"txn\n", "put a 1\n", "10000 lines"},
		{megabytes + "txn\n", "put a $a\n", "16 MiB"},
		{"txn '" + strings.Repeat("put a 1;", 10_001) + "'\n", "", "10000 lines"},
		{"echo '", strings.Repeat("x", 99) + "\n", "8 MiB"},
		{"echo ", "x", "a line is longer than 8 MiB"},
		{`echo "`, "$a\n", "100,000 words"},
		{"", "\x00", "not text"},
		{"set a x\n", "set a = echo $a$a\n", "variables in this command"},
		{"echo ", "a \\\n", "100,000 words"},
		{strings.Repeat("fail;", 100_001) + "\n", "", "100,000 words"},
	} {
		var r io.Reader = strings.NewReader(c.begin)
		if c.repeated != "" {
			r = io.MultiReader(r, endless(c.repeated))
		}
		if code, errs := playWithTxn(t, r); code != print.ExitUsage || !strings.Contains(errs, c.want) {
			t.Errorf("want %q, got exit code %d and %.200q", c.want, code, errs)
		}
	}
}

// The test is not parallel, because it counts the allocations of the process.
func TestTransactionIsLinear(t *testing.T) {
	allocated := func(lines int) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		text := "txn\n" + strings.Repeat("put a 1\n", lines) + "commit\n"
		if code, errs := playWithTxn(t, strings.NewReader(text)); code != 0 {
			t.Fatal(errs)
		}
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	if small, large := allocated(500), allocated(5000); large > 13*small {
		t.Errorf("500 lines take %d bytes, and 5000 take %d", small, large)
	}
}
