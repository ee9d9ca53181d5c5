//go:build slow

package page_test

import (
	"os"
	"path/filepath"
	"testing"

	"kv/repl/shelltest/browse"
)

// TestSnapStubIsNoBrowser: Ubuntu's chromium-browser without its snap does not fail the tests that need a browser.
func TestSnapStubIsNoBrowser(t *testing.T) {
	const stub = "#!/bin/sh\nif ! [ -x /snap/bin/kv-missing ]; then exit 1; fi\n"
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "chromium-browser"), []byte(stub), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	t.Setenv("KV_BROWSER", "")
	t.Run("is skipped", func(t *testing.T) {
		browse.Open(t, "about:blank")
		t.Error("the stub has opened a page")
	})
}
