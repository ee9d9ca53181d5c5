package safefile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadFileHasALimit(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, make([]byte, maxFileBytes), 0o600); err != nil {
		t.Fatal(err)
	}
	if data, err := ReadFile(name); len(data) != maxFileBytes || err != nil {
		t.Errorf("at the limit: %d bytes, %v", len(data), err)
	}
	if err := os.Truncate(name, maxFileBytes+1); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadFile(name); err == nil || !strings.Contains(err.Error(), "16 MiB") {
		t.Errorf("beyond the limit: %v", err)
	}
}
