//go:build slow

package command

import (
	"flag"
	"slices"
	"strings"
	"testing"
)

func TestKVLineShowsNoPassword(t *testing.T) {
	t.Parallel()
	got := KVLine(strings.Fields("a:1 --user root:a -user=root:a:b -user root -password a --password=a -password")...)
	want := "kv a:1 --user root:PASSWORD -user=root:PASSWORD -user root " +
		"-password PASSWORD --password=PASSWORD -password"
	if got != want {
		t.Errorf("got %s", got)
	}
}

// FuzzSplitFlags: no word is lost, and a valid line has the same flags and arguments afterwards.
func FuzzSplitFlags(f *testing.F) {
	for _, line := range []string{"a -addr b c", "--endpoints=b -y a -- -addr c", "-addr -y -y", "-x a -addr", "- -5"} {
		f.Add(line)
	}
	read := func(words []string) (*flag.FlagSet, []string, error) {
		set := new(flag.FlagSet)
		addr := set.String("addr", "", "")
		set.Bool("y", false, "")
		args, err := SetFlags(set, words)
		return set, append(slices.Clone(args), *addr, set.Lookup("y").Value.String()), err
	}
	f.Fuzz(func(t *testing.T, line string) {
		words := strings.Split(line, " ")
		set, want, err := read(words)
		flags, others := SplitFlags(set, words)
		all := slices.Concat(flags, others)
		if !slices.Equal(slices.Sorted(slices.Values(all)), slices.Sorted(slices.Values(words))) {
			t.Fatalf("%q became %q and %q", words, flags, others)
		}
		if _, got, _ := read(all); err == nil && !slices.Equal(got, want) {
			t.Errorf("%q means %q, but %q means %q", words, want, all, got)
		}
	})
}
