//go:build slow

package lessons

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"kv/repl/command"
)

// TestSavedLesson: a lesson is the same however it was saved.
func TestSavedLesson(t *testing.T) {
	t.Parallel()
	const clean = "# My lesson\n# See a key.\n\n## Write it.\nput color \\\n  blue\nexpect get color == blue\n# Done.\n"
	file := filepath.Join(t.TempDir(), "my.kv")
	want, err := parse(file, clean)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{
		"\ufeff" + strings.ReplaceAll(clean, "\n", "\r\n"),
		strings.ReplaceAll(clean, "\n", "\r"),
		"\xfe\xff\x00" + strings.Join(strings.Split(clean, ""), "\x00"),
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		env := &command.Env{Person: command.Nobody{}, Host: &command.Host{}, State: new(command.State)}
		if got, err := find(env, file); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %+v, %v", text, got, err)
		}
	}
}
