//go:build slow

package keys

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/repl/syntax"
)

// noVariables is a session without variables.
func noVariables(name string) (string, error) { return "", errors.New("no $" + name) }

func TestParseBlock(t *testing.T) {
	t.Parallel()
	b, err := parseBlock(`
		if value a = 'x y'; if mod b != 3; if version c > 2; if create d <= 4; if lease e >= 5; if value f < z
		if absent g; if present h   # comments are allowed
		put a 1 -lease 3 -prev; put b -ttl 30s -- -2; get a
		delete c; delete d -prefix
		list u/; list
		else
		get a; put a 2`, noVariables)
	if err != nil {
		t.Fatal(err)
	}
	want := client.Txn{
		If: []client.Compare{
			client.ValueIs("a", []byte("x y")),
			{Key: "b", Field: client.FieldModRevision, Relation: client.NotEqual, Number: 3},
			{Key: "c", Field: client.FieldVersion, Relation: client.Greater, Number: 2},
			{Key: "d", Field: client.FieldCreateRevision, Relation: client.LessOrEqual, Number: 4},
			{Key: "e", Field: client.FieldLease, Relation: client.GreaterOrEqual, Number: 5},
			{Key: "f", Field: client.FieldValue, Relation: client.Less, Value: []byte("z")},
			client.Absent("g"), client.Present("h"),
		},
		Then: []client.Op{
			client.OpPut("a", []byte("1"), client.WithLease(3), client.Prev()),
			client.OpPut("b", []byte("-2"), client.WithTTL(30*time.Second)),
			client.OpGet("a"),
			client.OpDelete("c"),
			client.OpDeleteRange(client.Prefix("d")),
			client.OpList(client.Prefix("u/")),
			client.OpList(client.Range{}),
		},
		Else: []client.Op{client.OpGet("a"), client.OpPut("a", []byte("2"))},
	}
	if got := b.Txn; !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

// FuzzBlock: every text is a transaction that makes sense, or an error about the way it is written
// that names a line.
func FuzzBlock(f *testing.F) {
	for _, seed := range []string{
		"if absent a; put a 1; else; get a", "put a 1\nput a 2", "if value a = '\xff'; delete a -prefix; list -- -x",
		`put "\x00" "" -ttl 1s -prev; else; else; delete a b`, "if if if if", "put a -lease -1", "get -help", "put $x ${y}", "else", "",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		b, err := parseBlock(text, noVariables)
		if err != nil {
			if statements, _ := syntax.Parse(text); len(statements) > 0 && !strings.Contains(err.Error(), "line ") {
				t.Fatalf("%q: %v names no line", text, err)
			}
			return
		}
		if len(b.If)+len(b.Then) == 0 || len(b.Else) > 0 && len(b.If) == 0 || len(b.thenText) != len(b.Then) || len(b.elseText) != len(b.Else) {
			t.Fatalf("%q is %+v", text, b)
		}
	})
}
