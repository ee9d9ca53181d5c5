package script

import (
	"context"
	"encoding/json"
	"flag"
	"io"
	"strings"
	"testing"

	"kv/repl/command"
	"kv/repl/print"
)

// FuzzTyped: no line makes the advice fail, and JSON reaches its command as it was typed.
func FuzzTyped(f *testing.F) {
	for _, seed := range []string{`{"a": [1, "b c"]}`, `["it's", "\\"]`, `C:\x "a\q" #f00`, `a=1;b=2`, `$5 -n`, `[ [ {`, `> x`, "'", `*`, "[\n\"$a\"\n]", "1 @all within 0"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		var got []string
		keep := func(*flag.FlagSet) command.Run {
			return func(_ context.Context, _ *command.Env, args []string) (any, error) {
				got = args
				return nil, nil
			}
		}
		table := command.Table{{Commands: []*command.Command{{Name: "put", Args: "KEY [VALUE]", New: keep}, {Name: "txn", Args: "BLOCK", New: keep}}}}
		out := &print.Printer{Out: io.Discard, Format: print.Plain}
		s := New(new(command.Env), table, out, out)
		s.Env.Audience = command.OnPage
		s.table[1].Commands = nil // those of the shell may run without end
		s.Run(t.Context(), "put k "+value)
		isJSON := json.Valid([]byte(value)) && strings.ContainsAny(value[:1], "{[") && strings.TrimSpace(value) == value
		if isJSON && (len(got) != 2 || got[1] != value) {
			t.Errorf("put k %s stores %q", value, got)
		}
		s.Run(t.Context(), value)
	})
}
