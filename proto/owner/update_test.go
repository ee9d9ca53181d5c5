package owner

import (
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestUpdateYieldsToAnotherProgram(t *testing.T) {
	modified := time.Now().Add(-time.Hour).Truncate(time.Second)
	update := func(name, text string, meanwhile func(string) error) error {
		return WriteFile(name, WriteOptions{ModTime: modified}, func(w io.Writer) error {
			if err := meanwhile(name); err != nil {
				t.Fatal(err)
			}
			_, err := io.WriteString(w, text)
			return err
		})
	}
	nothing := func(string) error { return nil }
	for want, meanwhile := range map[string]func(string) error{
		"updated":     nothing,
		"overwritten": func(name string) error { return os.WriteFile(name, []byte("overwritten"), 0o600) },
		"replaced":    func(name string) error { return update(name, "replaced", nothing) },
		"":            os.Remove,
	} {
		name := filepath.Join(t.TempDir(), "file")
		if err := update(name, "old", nothing); err != nil {
			t.Fatal(err)
		}
		err := update(name, "updated", meanwhile)
		got, _ := os.ReadFile(name)
		if string(got) != want || (err == nil) != (want == "updated") {
			t.Errorf("the file has %q, want %q; error: %v", got, want, err)
		}
	}
}
