//go:build slow

package testsched

import "testing"

// Otherwise `make test` would skip each test that calls Slow, and pass.
func TestSlowTagIsFound(t *testing.T) {
	if !hasSlowTag() {
		t.Error("the test binary was built with the tag slow, but does not say so")
	}
}
