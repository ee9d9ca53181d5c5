package command

import (
	"flag"
	"strings"

	"kv/proto/dial"
)

// Address returns HOST:PORT for the ways in which people write a client address.
//
// Deprecated: Use dial.Address.
func Address(text string) string { return dial.Address(text) }

// Choice defines a flag whose value is one of the words in the backquotes of help, as in `table|plain|json`.
//
// Deprecated: Use OneOf.
func Choice[S ~string](f *flag.FlagSet, to *S, name, help string) {
	OneOf(f, to, name, strings.Split(help, "`")[1], "")
	f.Lookup(name).Usage = help
}
