//go:build slow

package command

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/repl/print"
)

func TestParse(t *testing.T) {
	t.Parallel()
	var set strings.Builder
	put := &Command{Name: "put", Args: "KEY VALUE [TEXT…]", New: func(f *flag.FlagSet) Run {
		set.Reset()
		var (
			ttl  time.Duration
			sort string
		)
		f.BoolFunc("prev", "", func(string) error { set.WriteString("prev "); return nil })
		Value(f, &ttl, "ttl", "end after this `TIME`", func(text string) (time.Duration, error) { set.WriteString("ttl " + text + " "); return Duration(text) })
		OneOf(f, &sort, "sort", "key|value", "sort by %s")
		return nil
	}}
	for line, want := range map[string]string{
		"a b":                "a b",
		"a b c d":            "a b c d",
		"-prev a --ttl 5s b": "prev ttl 5s a b",
		"a -ttl=5s b":        "ttl 5s a b",
		"a -5 -":             "a -5 -",
		"a -- -prev":         "a -prev",
		"-help a":            "flag: help requested",
		"":                   "put: KEY is missing",
		"a":                  "put: VALUE is missing",
		"a b -ttl":           "put: -ttl needs a value: TIME",
		"a b -ttl 5":         `put: invalid value "5" for -ttl: not a duration such as 500ms, 30s or 2h`,
		"a b -sort size":     `put: invalid value "size" for -sort: not one of key, value`,
		"a b -prve":          "put: unknown flag -prve; did you mean -prev?",
		"a -x":               "put: unknown flag -x; to pass it as text, put -- before it",
		"a b -x":             "put: unknown flag -x; here you can use -prev, -sort and -ttl",
	} {
		_, parsed, err := put.Parse(strings.Fields(line), nil)
		got := set.String() + strings.Join(parsed.Args, " ")
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q: %s, want %s", line, got, want)
		}
		usage, isUsage := errors.AsType[*print.UsageError](err)
		if err != nil && !errors.Is(err, flag.ErrHelp) && (!isUsage || usage.Command != put) {
			t.Errorf("%q: %v is no usage error of put", line, err)
		}
	}
	every := &Command{Name: "every", Args: "TIME COMMAND…", New: func(f *flag.FlagSet) Run { f.Int("n", 0, ""); return nil }}
	if _, parsed, err := every.Parse(strings.Fields("-n 2 1s get -stale a"), nil); err != nil ||
		!slices.Equal(parsed.Args, []string{"1s", "get", "-stale", "a"}) {
		t.Errorf("%q, %v", parsed.Args, err)
	}
	if _, _, err := every.Parse([]string{"1s"}, nil); err == nil || err.Error() != "every: COMMAND is missing" {
		t.Error(err)
	}
}

func TestNearest(t *testing.T) {
	t.Parallel()
	for word, want := range map[string]string{
		"gte": "get", "ptu": "put", "memebrs": "members", "statsu": "status", // swapped letters
		"lern": "learn", "pt": "put", "putt": "put", "tansfr": "transfer", "mmbrs": "members",
		"hist": "history", "g": "get", "stat": "status", "star": "start", // beginnings
		"xyz": "", "q": "", "": "", "cd": "", "pwd": "", "grep": "", "select": "", "python": "", "top": "",
	} {
		names := []string{"get", "put", "list", "history", "learn", "members", "start", "status", "transfer", "delete"}
		if got := Nearest(word, names); got != want {
			t.Errorf("%q: did you mean %q? want %q", word, got, want)
		}
	}
}

func TestRead(t *testing.T) {
	t.Parallel()
	get := &Command{Name: "get", Args: "KEY", New: func(f *flag.FlagSet) Run {
		f.Bool("stale", false, "")
		f.Bool("y", false, "")
		f.String("at", "", "")
		Value(f, new(uint64), "rev", "", Uint)
		return nil
	}}
	for line, want := range map[string]string{
		"a":                "{get [a] map[]}",
		"--at=n1 a -stale": "{get [a] map[at:n1 stale:true]}",
		"a @n1":            "{get [a] map[at:n1 stale:true]}",
		"a -rev 7 --yes":   "{get [a] map[rev:7 y:true]}",
		"a -stale=0 -y=1":  "{get [a] map[y:true]}",
		"-rev 2 -rev 2 a":  "{get [a] map[rev:2]}",
		"-stale -- -at":    "{get [-at] map[stale:true]}",
	} {
		_, parsed, err := get.Parse(strings.Fields(line), nil)
		got := fmt.Sprintf("{%s %s %s}", parsed.Name, parsed.Args, parsed.Flags)
		if err != nil || got != want {
			t.Errorf("%q: %s, %v; want %s", line, got, err, want)
		}
	}
}
