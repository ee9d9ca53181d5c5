package words_test

import (
	"testing"

	"kv/internal/words"
)

func TestShellWordOnWindows(t *testing.T) {
	for text, want := range map[string]string{
		`data\node2`: `data\node2`, `C:\my data\`: `"C:\my data\\"`, "R&D": `"R&D"`, "it's": `"it's"`, "": `""`,
		`a "b"`: `"a ""b"""`, "a:1,b:2": `"a:1,b:2"`,
	} {
		if got := words.ShellWord(text); got != want {
			t.Errorf("%s becomes %s, want %s", text, got, want)
		}
	}
}
