package keyfile_test

import (
	"errors"
	"io"
	"strings"
	"testing"

	"kv/internal/safefile"
	"kv/node/nodetest/testsched"
	"kv/repl/keyfile"
)

// endless repeats a text, and counts the bytes that it has given.
type endless struct {
	text string
	read int
}

func (e *endless) Read(b []byte) (int, error) {
	n := copy(b, strings.Repeat(e.text, len(b)/len(e.text)+2)[e.read%len(e.text):])
	e.read += n
	return n, nil
}

func TestEndlessRecord(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, c := range []struct {
		format          keyfile.Format
		begin, repeated string
		mostMiB         int
	}{
		{keyfile.JSON, `{"a":"`, "x", 34},
		{keyfile.CSV, "key,value\na,\"", "\n", 6},
		{keyfile.Env, `a="`, "x\n", 11},
		{keyfile.Properties, "a=", "x\\\n", 16},
		{keyfile.Properties, "a=", `\n`, 101},
	} {
		rest := &endless{text: c.repeated}
		file := io.MultiReader(strings.NewReader(c.begin), rest)
		var err error
		for _, err = range keyfile.Read(file, keyfile.Options{Format: c.format}, func(string) {}) {
		}
		if !errors.As(err, new(safefile.LimitError)) || rest.read > c.mostMiB<<20 {
			t.Errorf("%+v: got %v after %d bytes", c, err, rest.read)
		}
	}
}

// The limits are those of one record, and the escapes of a large value do not count against it.
func TestLongRecordsAreRead(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for format, file := range map[keyfile.Format]string{
		keyfile.JSON:       `{"a":"` + strings.Repeat(`\u0000`, 6<<20) + `"}`,
		keyfile.Properties: strings.Repeat("#"+strings.Repeat("x", 1<<20)+"\n", 34) + "a=1",
	} {
		if got := read(keyfile.Options{Format: format}, file); !strings.HasPrefix(got, "a=") {
			t.Errorf("%s: got %.100q", format, got)
		}
	}
}
