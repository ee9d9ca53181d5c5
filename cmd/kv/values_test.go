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
