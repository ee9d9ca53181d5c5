//go:build slow

package cluster

import (
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"

	"kv/client"
	"kv/repl/print"
)

func TestJudgeHashes(t *testing.T) {
	t.Parallel()
	at := func(index uint64, hash string) hashed {
		return hashed{Value: same{Hash: hash, Index: index}}
	}
	silent := hashed{Err: client.ErrUnreachable}
	late := hashed{Err: client.ErrTimeout}
	none := print.Verdict(99)
	for _, c := range []struct {
		answers []hashed
		groups  string
		kind    print.Verdict
		text    string
	}{
		{[]hashed{at(7, "a")}, "[[n1]]", none, ""},
		{[]hashed{at(7, "a"), at(7, "a"), at(7, "a")}, "[[n1 n2 n3]]", none, ""},
		{[]hashed{at(7, "a"), at(7, "b"), at(7, "a")}, "[[n1 n3] [n2]]", print.Violated, "after log entry 7"},
		{[]hashed{at(7, "a"), at(7, "b"), silent}, "[[n1] [n2]]", print.Violated, "after log entry 7"},
		{[]hashed{at(7, "a"), late, at(7, "a")}, "[[n1 n3]]", print.Undecided, "n2: did not reach the log entry"},
		{[]hashed{silent, silent, at(7, "a")}, "[[n3]]", print.Undecided, "Only n3 can be compared"},
		{[]hashed{silent, silent}, "[]", print.Undecided, "No member can be compared"},
		{[]hashed{at(7, "a"), at(8, "b")}, "[]", print.Undecided, "never at the same log entry"},
	} {
		for i := range c.answers {
			c.answers[i].Member = fmt.Sprint("n", i+1)
		}
		groups, err := judgeHashes(c.answers)
		names := [][]string{}
		for _, g := range groups {
			names = append(names, g.Members)
		}
		verdict := &print.VerdictError{Kind: none}
		errors.As(err, &verdict)
		if fmt.Sprint(names) != c.groups || verdict.Kind != c.kind || !strings.Contains(verdict.Text, c.text) {
			t.Errorf("%v: %v, %v", c, names, err)
		}
	}
}

// sequence yields keys written as KEY=VALUE, and an error for "!".
func sequence(text string) iter.Seq2[client.KeyValue, error] {
	return func(yield func(client.KeyValue, error) bool) {
		for word := range strings.FieldsSeq(text) {
			key, value, _ := strings.Cut(word, "=")
			if word == "!" {
				yield(client.KeyValue{}, client.ErrUnreachable)
				return
			}
			if !yield(client.KeyValue{Key: key, Value: []byte(value)}, nil) {
				return
			}
		}
	}
}

func TestCompare(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		sources []string
		want    string // what differs
		fails   bool
	}{
		{[]string{"a=1 b=2", "a=1 b=2"}, "", false},
		{[]string{"", ""}, "", false},
		{[]string{"a=1 b=2", "b=2"}, "a[1 -]", false},
		{[]string{"", "b=2"}, "b[- 2]", false},
		{[]string{"a=1 b=2 d=4", "a=1 b=3 c=1", "b=2 d=4"}, "a[1 1 -] b[2 3 2] c[- 1 -] d[4 - 4]", false},
		{[]string{"a=1 b=2 !", "a=2 b=2 c=3"}, "a[1 2]", true},
		{[]string{"!", "a=2"}, "", true},
		{[]string{"a=1 b=1 c=1 d=1 e=1"}, "", false},
		{[]string{"a=1 b=1 c=1 d=1 e=1", ""}, "a[1 -] b[1 -] c[1 -] d[1 -]", false}, // ends after four
	} {
		var sources []iter.Seq2[client.KeyValue, error]
		for _, s := range c.sources {
			sources = append(sources, sequence(s))
		}
		var got []string
		err := compare(sources, func(key string, has []*client.KeyValue) bool {
			values := make([]string, len(has))
			for i, kv := range has {
				if values[i] = "-"; kv != nil {
					values[i] = string(kv.Value)
				}
			}
			got = append(got, fmt.Sprint(key, values))
			return len(got) < 4
		})
		if strings.Join(got, " ") != c.want || (err != nil) != c.fails {
			t.Errorf("%q: %v, %v; want %s", c.sources, got, err, c.want)
		}
	}
}
