package line

import (
	"bufio"
	"bytes"
	"io"
	"strings"
	"testing"
)

// Whatever a terminal sends, it is read to its end, and no text has control characters.
func FuzzKeys(f *testing.F) {
	for _, keys := range []string{"ab\x1b[A\x1b[3~\x18\x05\x00\n", "\x1b[200~a\r\nb~\x1b[201~c", "\x1b\x1b[[A\x1bOH\x1bb\x1bq\x18x", "日\x1b[99;99X\xff"} {
		f.Add([]byte(keys))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		terminal := &bursts{
			in: bufio.NewReader(bytes.NewReader(input)), awaitsWord: func(string) bool { return true },
			warn: func(string) {},
		}
		keys, err := io.ReadAll(&keyReader{terminal: terminal})
		if err != nil || bytes.ContainsAny(keys, "\x00\x1b\n") {
			t.Fatalf("%q becomes %q, %v", input, keys, err)
		}
		for i, text := range strings.Split(string(keys), string(keyText)) {
			if i%2 == 1 && strings.ContainsAny(text, "\x03\x04\r") {
				t.Fatalf("%q has the text %q", input, text)
			}
		}
	})
}

func TestPasteThatIsNotBracketed(t *testing.T) {
	t.Parallel()
	for sent, isPaste := range map[string]bool{
		"a\rb": true, "\ufeffa\rb\r": true, "a\u200db\rc": true, "\ra\rb": true, "\r\n\r\na\r\nb": true,
		"\r": false, "\r\r": false, "a\r": false, "\rg": false, "\rget k\r": false, "\x1b[A\ra": false,
	} {
		if got := rowsOfText.MatchString(sent); got != isPaste {
			t.Errorf("%q counts as a paste: %v", sent, got)
		}
	}
}

// On a busy machine, rows can arrive before the editor has shown the keys that were typed before them.
func TestPasteWhileEditorIsBehind(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		typed, shown string
		isValue      bool
	}{
		{"put k ", "put k ", true},
		{"put k ", "put k", true},
		{"put long-key '", "", true},
		{"get k", "get ", false},
		{" ", "", false},
		{"\x7f", "put k ", true},
	} {
		e := &Editor{cfg: Config{Paste: func(_, pasted string) string { return pasted }}, before: c.shown}
		sent := io.MultiReader(strings.NewReader(c.typed), strings.NewReader("a\rb\r"))
		terminal := &bursts{in: bufio.NewReader(sent), awaitsWord: e.awaitsWord}
		if typed, err := terminal.next(); typed != c.typed || err != nil {
			t.Fatalf("%+v: the first burst is %q, %v", c, typed, err)
		}
		if rows, err := terminal.next(); strings.HasPrefix(rows, pasteBegin) != c.isValue || err != nil {
			t.Errorf("%+v: the rows become %q, %v", c, rows, err)
		}
	}
}
