package textfile_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"kv/internal/textfile"
)

func TestDecode(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"":                            "",
		"a":                           "a",
		"\ufeff\ufeffa\r\nb\nc":       "a\nb\nc",
		"# don't\ra\rb\r":             "# don't\na\nb\n",
		"a\rb\r\nc\n":                 "a\nb\nc\n",
		"put a 'x\ry'\n":              "put a 'x\ry'\n",
		"a\r\n'x\ry'\r\n":             "a\n'x\ry'\n",
		`"a","b"` + "\r\"x\ny\"\r":    "\"a\",\"b\"\n\"x\ny\"\n",
		"Kim's\r\"x\ny\"\r":           "Kim's\n\"x\ny\"\n",
		`a="\"` + "\r\"\n":            `a="\"` + "\r\"\n",
		"a\r\r\nb\r\r\n":              "a\nb\n",
		"Z\xfcrich":                   "Z\xfcrich",
		"\xff\xfea\x00\r\x00":         "a\n",
		"\xfe\xff\xd8\x3d\xde\x00":    "😀",
		"\ufeffa\r\n\ufeffb \ufeff":   "a\nb \ufeff",
		"\ufeff\ufffd":                "\ufffd",
		"\xff\xfe\n\x00\xff\xfea\x00": "\na",
	} {
		if got, err := textfile.Decode([]byte(file)); err != nil || string(got) != want {
			t.Errorf("%q is read as %q, %v; want %q", file, got, err, want)
		}
	}
}

func TestErrors(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"\xff\xfe\x00\x00a\x00\x00\x00": "UTF-32",
		"\x1f\x8b\x08\x00":              "gzip",
		"PK\x03\x04\x14\x00":            ".xlsx",
		"a\x00\xfc\x00":                 "UTF-16 without a byte order mark",
		"\x00a\x00\xfc":                 "UTF-16 without a byte order mark",
		"a\nb\x00":                      "line 2 has a NUL byte",
		"\xff\xfea\x00\x00\x00":         "line 1 has a NUL byte",
		"\xff\xfea\x00b":                "line 1 has a character that is not valid",
		"\xff\xfe\x3d\xd8a\x00":         "line 1 has a character that is not valid",
	} {
		if _, err := textfile.Decode([]byte(file)); !errors.Is(err, textfile.ErrNotText) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v; want %q", file, err, want)
		}
	}
	if _, err := io.ReadAll(textfile.NewReader(iotest.TimeoutReader(strings.NewReader("P")))); !errors.Is(err, iotest.ErrTimeout) {
		t.Errorf("a source that fails once: %v", err)
	}
}

func TestReadFile(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(name, []byte("\ufeffa\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := textfile.ReadFile(name); err != nil || string(got) != "a\n" {
		t.Errorf("%q, %v", got, err)
	}
}

// A line from a pipe is returned without waiting for the next one, once there are enough bytes for a mark.
func TestPipe(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"ls\n", "a\r\n", "\ufeffa\n"} {
		in, out := io.Pipe()
		go io.WriteString(out, line)
		got := make([]byte, 8)
		if n, err := textfile.NewReader(in).Read(got); err != nil || !bytes.HasSuffix(got[:n], []byte("\n")) {
			t.Errorf("%q is read as %q, %v", line, got[:n], err)
		}
	}
}

// No file makes the reader panic, and a text is the same however it is saved and in whatever pieces it arrives.
func FuzzReader(f *testing.F) {
	f.Add("a 'b'\n\n😀 ü\n")
	f.Add(strings.Repeat("日本\n", 2000))
	f.Add("\xff\xfe\r\x00\x00\xd8")
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := textfile.Decode([]byte(text)); err != nil && !errors.Is(err, textfile.ErrNotText) {
			t.Fatal(err)
		}
		isChanged := strings.ContainsAny(text, "\r\x00\ufffd") || strings.Contains(text, "\n\ufeff")
		if !utf8.ValidString(text) || isChanged {
			return
		}
		text = "# " + text
		for _, end := range []string{"\n", "\r\n", "\r"} {
			saved := "\ufeff" + strings.ReplaceAll(text, "\n", end)
			wide, err := unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewEncoder().String(saved)
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range []io.Reader{strings.NewReader(saved), strings.NewReader(wide), iotest.OneByteReader(strings.NewReader(wide))} {
				if got, err := io.ReadAll(textfile.NewReader(r)); err != nil || string(got) != text {
					t.Fatalf("%q is read as %q, %v", saved, got, err)
				}
			}
		}
	})
}
