package keyfile_test

import (
	"encoding/csv"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"kv/client/backup"
	"kv/node/nodetest/testsched"
	"kv/repl/keyfile"
)

var formats = []keyfile.Format{
	keyfile.JSON, keyfile.JSONLines, keyfile.YAML, keyfile.CSV, keyfile.TSV, keyfile.Env, keyfile.Shell,
}

func hasVariables(format keyfile.Format) bool {
	return format == keyfile.Env || format == keyfile.Shell
}

func sorted(keys map[string]string) keyfile.Records {
	return func(yield func(backup.Record, error) bool) {
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			if !yield(backup.Record{Key: key, Value: []byte(keys[key])}, nil) {
				return
			}
		}
	}
}

// writer is flat or keyfile.WriteNested.
type writer func(io.Writer, keyfile.Format, keyfile.Records, func(string)) error

func (w writer) file(format keyfile.Format, keys map[string]string) (file, notes string, err error) {
	var text strings.Builder
	err = w(&text, format, sorted(keys), func(note string) { notes += note })
	return text.String(), notes, err
}

func flat(w io.Writer, format keyfile.Format, records keyfile.Records, _ func(string)) error {
	return keyfile.Write(w, format, records)
}

func write(format keyfile.Format, keys map[string]string) (string, error) {
	file, _, err := writer(flat).file(format, keys)
	return file, err
}

// roundTrip checks that keys are read as they were written, with and without the format. It reports whether the format
// holds them.
func roundTrip(t *testing.T, w writer, format keyfile.Format, keys map[string]string) bool {
	t.Helper()
	file, _, err := w.file(format, keys)
	if err != nil {
		all := strings.Join(slices.Concat(slices.Collect(maps.Keys(keys)), slices.Collect(maps.Values(keys))), " ")
		mayRefuse := hasVariables(format) || (format == keyfile.JSON && !utf8.ValidString(all))
		refused := mayRefuse && strings.Contains(err.Error(), "cannot hold key") || strings.Contains(err.Error(), "output of etcdctl")
		if !refused || file != "" {
			t.Fatalf("%s of %q: %v after %q", format, keys, err, file)
		}
		return false
	}
	for _, as := range []keyfile.Format{format, ""} {
		got := map[string]string{}
		for r, err := range keyfile.Read(strings.NewReader(file), keyfile.Options{Format: as}, func(note string) { t.Errorf("%q: %s", file, note) }) {
			if err != nil {
				t.Fatalf("%s as %q: %v\n%q", format, as, err, file)
			}
			got[r.Key] = string(r.Value)
		}
		if !maps.Equal(got, keys) {
			t.Fatalf("%s as %q:\n got %q\nwant %q\nfile %q", format, as, got, keys, file)
		}
	}
	return true
}

// pieces mean something in one of the formats, a spreadsheet or a shell.
var pieces = []string{
	"a", "B_1", "key", "value", "Value", "kvs", "header", "base64", "kv_backup", "flags", "export ", "sep=;", " (escaped)", "key,value\n",
	"1.10", "007", "no", "null", "~", "true", "12345678901234567890", "1e3", "<<", "---", "```", "!!binary ", "&x", "*x", "? ", ": ", "- ",
	"=", "+", "@", "$x", "${x}", "$(echo x)", "`echo x`", "'", `"`, `\`, `\n`, `\x41`, "#", " #", ",", ";", "|", "/", "{", "}", "[", "]",
	" ", "\t", "\n", "\r", "\r\n", "\x00", "\x1b", "\x7f", "\xff", "\xc3", "ü", "😀", "\u0085", "\u00a0", "\u2028", "\ufeff", "\ufffd", "\uffff",
	strings.Repeat("k", 1021),
}

func randomText(random *rand.Rand) string {
	var text strings.Builder
	for range random.IntN(5) {
		text.WriteString(pieces[random.IntN(len(pieces))])
	}
	return text.String()
}

func TestRoundTrip(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	const seed, rounds = 1, 300
	random := rand.New(rand.NewPCG(seed, 0))
	for _, format := range formats {
		held := 0
		for range rounds {
			keys := map[string]string{}
			for i := range random.IntN(4) {
				key := randomText(random)
				if hasVariables(format) && random.IntN(10) > 0 {
					key = fmt.Sprint("K", i)
				}
				keys[key] = randomText(random)
			}
			if roundTrip(t, flat, format, keys) {
				held++
			}
		}
		if held < rounds/2 {
			t.Errorf("%s holds only %d of %d sets of keys", format, held, rounds)
		}
	}
}

func FuzzRoundTrip(f *testing.F) {
	f.Add("key", "value", "value", "key")
	f.Add("", "", " ", "\r\n")
	f.Add("A", "'\\\n", "kv_backup", "cluster_id")
	f.Fuzz(func(t *testing.T, k1, v1, k2, v2 string) {
		for _, format := range formats {
			roundTrip(t, flat, format, map[string]string{k1: v1, k2: v2})
		}
	})
}

// A cell that a spreadsheet would run or convert is escaped, and only then the header says so.
func TestCSVStaysText(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		"=1+1": "'=1+1", "+1": "'+1", "-5": "'-5", "@SUM(A1)": "'@SUM(A1)", " =1": "' =1", "\t=1": `'\x09=1`, "＝1": "'＝1", "'a": "''a",
		"a;=1+1": `'a\x3b=1+1`, "007": "'007", "1.10": "'1.10", "12345678901234567890": "'12345678901234567890", "1e3": "'1e3",
		"2026-01-02": "'2026-01-02", "SEPT2": "'SEPT2", "9:30 PM": "'9:30 PM", "50%": "'50%", "true": "'true",
		"": "", "5432": "5432", "localhost": "localhost", "a, b\nc": "a, b\nc", `C:\new`: `C:\new`, "no": "no", "v1.10": "v1.10", "a=b": "a=b",
	} {
		file, err := write(keyfile.CSV, map[string]string{"k": value})
		rows, invalid := csv.NewReader(strings.NewReader(file)).ReadAll()
		if err != nil || invalid != nil || rows[1][1] != want || (rows[0][1] == "value") != (want == value) {
			t.Errorf("%q is written as %q, want the cell %q; %v, %v", value, file, want, err, invalid)
		}
	}
}

// A parser that converts values finds only text in exported YAML.
func TestYAMLStaysText(t *testing.T) {
	t.Parallel()
	file, err := write(keyfile.YAML, map[string]string{"no": "1.10", "007": "null"})
	var got map[any]any
	if invalid := yaml.Unmarshal([]byte(file), &got); err != nil || invalid != nil || got["no"] != "1.10" || got["007"] != "null" {
		t.Errorf("%q is %v; %v, %v", file, got, err, invalid)
	}
}

// What is too large to be imported as YAML is not exported as YAML.
func TestLargeYAML(t *testing.T) {
	t.Parallel()
	if file, err := write(keyfile.YAML, map[string]string{"a": "1", "b": strings.Repeat("x", 4<<20)}); err == nil || file != "" {
		t.Errorf("%d bytes, %v", len(file), err)
	}
}
