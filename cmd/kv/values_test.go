package main

import (
	"strings"
	"testing"

	"kv/repl/print"
)

// The variables of `kv playground -serve` can be copied from a narrow terminal.
func TestVariablesStayWhole(t *testing.T) {
	t.Parallel()
	v := variables{Addresses: "127.0.0.1:40001,127.0.0.1:40002,127.0.0.1:40003"}
	var shown strings.Builder
	p := print.Printer{Out: &shown, Format: print.Table, Terminal: true, Size: func() (int, int) { return 40, 24 }}
	must(t, p.Value(v, 0))
	if shown.String() != v.Plain()+"\n" {
		t.Errorf("the terminal shows:\n%s", &shown)
	}
}

// The answer of `kv login` is broken between words for a person, and stays a string for programs.
func TestSentenceIsBrokenOnlyForPeople(t *testing.T) {
	t.Parallel()
	const text = "OK  logged in as alice. The credentials are in alice.pem"
	show := func(answer any, format print.Format) string {
		var shown strings.Builder
		p := print.Printer{Out: &shown, Format: format, Terminal: true, Size: func() (int, int) { return 40, 24 }}
		must(t, p.Value(answer, 0))
		return shown.String()
	}
	for _, format := range []print.Format{print.Table, print.Plain, print.JSON, print.JSONLines, print.CSV} {
		got, want := show(sentence(text), format), show(text, format)
		if format == print.Table {
			want = "OK  logged in as alice. The credentials\n    are in alice.pem\n"
		}
		if got != want {
			t.Errorf("%v: got %q, want %q", format, got, want)
		}
	}
}
