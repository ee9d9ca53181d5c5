package keyfile_test

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"kv/node/nodetest/testsched"
	"kv/repl/keyfile"
)

// samples have the keys a=Zürich and b=2, in two parts that are each a file of their own.
var samples = map[string][2]string{
	"a.json":        {"[{\"key\":\"a\",\"value\":\"Zürich\"}]\n", "[{\"key\":\"b\",\"value\":2}]\n"},
	"a.jsonl":       {"{\"key\":\"a\",\"value\":\"Zürich\"}\n", "{\"key\":\"b\",\"value\":2}\n"},
	"a.yaml":        {"# c\na: Zürich\n", "b: 2\n"},
	"a.toml":        {"a = \"Zürich\"\n", "b = 2\n"},
	"a.env":         {"# c\na=Zürich\n", "b=2\n"},
	"a.properties":  {"a=Zü\\\n  rich\n", "b=2\n"},
	"a.csv":         {"key,value\na,Zürich\n", "\"b\",2\n"},
	"semicolon.csv": {"sep=;\nKey;Value;\n;;\na;Zürich;\n", "b;2;\n"},
	"a.tsv":         {"# Settings\n\nvalue\tkey\nZürich\ta\n", "2\tb\n"},
}

func encode(t *testing.T, e encoding.Encoding, text string) string {
	t.Helper()
	saved, err := e.NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	return saved
}

// A file is read the same in each encoding and with each line end, or it is refused with the flag that reads it.
func TestSavedFiles(t *testing.T) {
	t.Parallel()
	const keys = "a=Zürich b=2"
	for name, parts := range samples {
		for _, end := range []string{"\n", "\r\n", "\r", "\r\r\n"} {
			for _, c := range []struct {
				encoding.Encoding
				needs string
			}{
				{unicode.UTF8, ""},
				{unicode.UTF8BOM, ""},
				{unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), ""},
				{unicode.UTF16(unicode.BigEndian, unicode.UseBOM), ""},
				{unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), "utf-16le"},
				{unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), "utf-16be"},
				{charmap.Windows1252, "windows-1252"},
			} {
				first, second := strings.ReplaceAll(parts[0], "\n", end), strings.ReplaceAll(parts[1], "\n", end)
				whole, joined := encode(t, c, first+second), encode(t, c, first)+encode(t, c, second)
				checkAs(t, keyfile.Options{Name: name, Encoding: c.needs}, map[string]string{whole: keys, joined: keys})
				got := read(keyfile.Options{Name: name}, whole)
				if c.needs != "" && !strings.HasSuffix(got, "as in -encoding "+c.needs) {
					t.Errorf("%s in %s without the flag: %s", name, c.needs, got)
				}
			}
		}
	}
}

func TestDamagedFiles(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	wide := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	for name, parts := range samples {
		long := parts[0] + strings.Repeat("\n", 100_000)
		for file, want := range map[string]string{
			parts[0] + "\x00" + parts[1]:                 "has a NUL byte",
			long + "\x00":                                "has a NUL byte",
			parts[0] + encode(t, wide, parts[1]):         "has a NUL byte",
			encode(t, wide, parts[0]) + "\x00\xd8\n\x00": "not valid in the file's encoding",
			encode(t, wide, long) + "b":                  "not valid in the file's encoding",
		} {
			got := read(keyfile.Options{Name: name}, file)
			isNamed := strings.Contains(got, want) || strings.Contains(got, "is not UTF-8")
			if !strings.HasPrefix(got, "error: ") || !isNamed {
				t.Errorf("%s, %.60q: %s, want %q", name, file, got, want)
			}
		}
		// The first of two files lacks its last newline.
		got := read(keyfile.Options{Name: name}, strings.TrimSpace(parts[0])+"\ufeff"+parts[1])
		if !strings.HasPrefix(got, "error: ") {
			t.Errorf("%s, joined within a line: %q", name, got)
		}
	}
}

// The first character is no ASCII, so it does not tell the order of the bytes.
func TestUnknownEncoding(t *testing.T) {
	t.Parallel()
	file := encode(t, unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), "имя=1\n")
	if got := read(keyfile.Options{Name: "a.properties"}, file); !strings.HasSuffix(got, "with -encoding") {
		t.Error(got)
	}
}

func TestMarkInKey(t *testing.T) {
	t.Parallel()
	const refused = "error: line 1: the line has an invisible byte order mark…"
	checkAs(t, keyfile.Options{}, map[string]string{
		"{\"\ufeffa\": 1}":                  refused,
		"{\"key\":\"\ufeffa\",\"value\":1}": refused,
		"\"\ufeffa\": 1":                    refused,
		"{\"a\": \"\ufeff1\"}":              "a=\ufeff1",
	})
}

func TestLists(t *testing.T) {
	t.Parallel()
	const want = "a/0/b/0:a a/1/c:a d/e:d/e f: "
	for name, file := range map[string]string{
		"a.json": `{"a":[{"b":[1]},{"c":2}],"d":{"e":[]},"f":3}`,
		"a.yaml": "a:\n- b: [1]\n- c: 2\nd: {e: []}\nf: 3",
		"a.toml": "a = [{b = [1]}, {c = 2}]\nd.e = []\nf = 3",
	} {
		if got := listsOf(t, name, file); got != want {
			t.Errorf("%s: %s", name, got)
		}
	}
	if got := listsOf(t, "a.toml", "[[a]]\nb = 1\n[c]\nd = 2\n[[a]]"); got != "a/0/b:a c/d: a/1:a " {
		t.Errorf("an array of tables: %s", got)
	}
}

// listsOf returns each key with its Record.List.
func listsOf(t *testing.T, name, file string) (text string) {
	t.Helper()
	for r, err := range keyfile.Read(strings.NewReader(file), keyfile.Options{Name: name}, func(string) {}) {
		if err != nil {
			t.Fatal(err)
		}
		text += r.Key + ":" + r.List + " "
	}
	return text
}

func TestRemarksInTable(t *testing.T) {
	t.Parallel()
	const comment, footer = "error: line 3: this may be a comment…", "error: line 4: this may be a footer…"
	check(t, keyfile.CSV, map[string]string{
		"key,value\na,1\n# exported,today":            comment,
		"key,value\na,1\n#todo, later":                comment,
		"key,value\na,1\n# the end":                   comment,
		"key,value\na,1\n\nTotal,1":                   footer,
		"key;value\na;1\n;\nExported by Kim;":         "error: line 4: this may be a title…",
		"key,value\na,1\n\nsite name,x\nb,2":          "a=1 site name=x b=2",
		"key,value\na,1\n\nRows:,1":                   footer,
		"key,value\na,1\nb,2\nSaved on May 5, 2026":   footer,
		"key,value\n#general,chat\n\n#random,\n#,1":   "#general=chat #random= #=1",
		"key,value\n\"# of jobs\",4":                  "# of jobs=4",
		"key,value\na,1\ntotal,2\nsite name,\" x\"":   "a=1 total=2 site name= x",
		"key,value\nsite name,x\n\ntime zone,UTC":     "site name=x time zone=UTC",
		"key, value\na, 1\nsite name, x\n#general, y": "a=1 site name=x #general=y",
		"key,key_base64,value\n# a,,1":                "# a=1",
		"key,value (escaped)\n'# a,1":                 "# a=1",
	})
	checkAs(t, keyfile.Options{Format: keyfile.CSV, KeyField: "id"}, map[string]string{"id,n\n7,1\n\nTotal,1": footer})
}

// Excel for the Mac ends rows with CR, and the lines within a cell with LF.
func TestTableOfMac(t *testing.T) {
	t.Parallel()
	checkAs(t, keyfile.Options{}, map[string]string{"\"key\",\"value\"\r\"a\",\"x\ny\"\r\"b\",\"2\"": "a=x\ny b=2"})
}

func TestFieldsThatAreNoLease(t *testing.T) {
	t.Parallel()
	checkAs(t, keyfile.Options{}, map[string]string{
		"key,value,session\na,1,morning":         `a=1 note: Only keys and values are imported, not "session".`,
		`[{"name":"www","value":"x","ttl":300}]`: "error: line 1: the object has no key…",
	})
}
