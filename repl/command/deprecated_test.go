package command

import (
	"flag"
	"testing"
)

func TestChoice(t *testing.T) {
	t.Parallel()
	const help = "sort by `key|value`, in 100 %s of cases"
	var got string
	f := new(flag.FlagSet)
	Choice(f, &got, "sort", help)
	if err := f.Set("sort", "value"); err != nil || got != "value" || f.Lookup("sort").Usage != help {
		t.Errorf("got %q, %v, with the help %q", got, err, f.Lookup("sort").Usage)
	}
	if err := f.Set("sort", "size"); err == nil {
		t.Error("a word that the help does not name is accepted")
	}
}
