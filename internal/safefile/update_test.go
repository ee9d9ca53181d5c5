package safefile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestLastCheckCanKeepTheOldFile(t *testing.T) {
	for want, verdict := range map[string]error{"new": nil, "old": errors.New("the file has changed")} {
		name := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(name, []byte("old"), 0o600); err != nil {
			t.Fatal(err)
		}
		err := WriteFile(name, WriteOptions{LastCheck: func() error { return verdict }}, func(w io.Writer) error {
			_, err := io.WriteString(w, "new")
			return err
		})
		if got, _ := os.ReadFile(name); string(got) != want || !errors.Is(err, verdict) {
			t.Errorf("the file has %q, want %q; error: %v", got, want, err)
		}
	}
}
