//go:build unix

package main

import "testing"

// On Windows, arguments are UTF-16, so none can carry a byte of Latin-1.
func TestNewClusterNeedsANameInUTF8(t *testing.T) {
	t.Parallel()
	const latin1 = "caf\xe9"
	n1 := newMember(t, "n1")
	for _, flags := range [][]string{{"-bootstrap"}, {"-peers", n1.address()}} {
		r := kv(t, n1.environment(), append([]string{"node", "-cluster", latin1}, flags...)...)
		r.expect(t, 1, `-cluster "caf\xe9" is not UTF-8`)
	}

	n1.start(t, n1.environment(), "-bootstrap")
	n1.ready(t)
	n1.kill(t)
	n1.start(t, n1.environment(), "-bootstrap", "-cluster", latin1) // an existing cluster ignores the flag
	n1.ready(t)
}
