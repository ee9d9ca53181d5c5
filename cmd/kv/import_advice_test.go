//go:build unix

package main

import (
	"strings"
	"testing"
)

// The -format of import is no other name for -o, so the line that an error shows has it only once.
func TestAdviceKeepsFormatOfImport(t *testing.T) {
	t.Parallel()
	address, _ := oneNode(t)
	const file = `[{"Key":"env","Flags":0,"Value":"prod"}]`
	refused := call(t, file, "import", "-", "-format", "json", "-addr", address)
	refused.expect(t, 2, "import - -format consul-plain")
	if strings.Contains(refused.err, "-format json") {
		t.Error(refused.err)
	}
}
