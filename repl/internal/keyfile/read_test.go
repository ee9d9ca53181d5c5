package keyfile_test

import (
	"fmt"
	"strings"
	"testing"

	"kv/repl/internal/keyfile"
)

// read returns the keys of a file as "KEY=VALUE KEY=VALUE", followed by the notes and the error.
func read(format keyfile.Format, file string) string {
	var all, notes []string
	for r, err := range keyfile.Read(strings.NewReader(file), format, func(text string) { notes = append(notes, "note: "+text) }) {
		if err != nil {
			return "error: " + err.Error()
		}
		all = append(all, r.Key+"="+string(r.Value))
	}
	return strings.Join(append(all, notes...), " ")
}

// check reads files with their format and, unless that is an error, without it. A result that ends with … is a prefix.
func check(t *testing.T, format keyfile.Format, files map[string]string) {
	t.Helper()
	for file, want := range files {
		for _, format := range []keyfile.Format{format, ""} {
			got := read(format, file)
			if prefix, cut := strings.CutSuffix(want, "…"); got != want && !(cut && strings.HasPrefix(got, prefix)) {
				t.Errorf("%.200q as %q\n got %.200s\nwant %s", file, format, got, want)
			}
			if strings.HasPrefix(want, "error: ") {
				break
			}
		}
	}
}

func TestJSON(t *testing.T) {
	t.Parallel()
	check(t, keyfile.JSON, map[string]string{
		`{"db":{"v":1.10,"n":12345678901234567890,"e":1E3,"on":true,"no":null,"s":"$x\n"}}`: "db/v=1.10 db/n=12345678901234567890 db/e=1E3 db/on=true db/no=null db/s=$x\n",
		`{"a":["x",{"b":1},[]],"c":{}}`:           "a/0=x a/1/b=1 a/2=[] c={}",
		"{\n\"key\": \"a\",\n\"value\": \"b\"\n}": "key=a value=b",
		`{"header":{"revision":1},"count":2}`:     "header/revision=1 count=2",
		`{}`:                                      "",
		`[]`:                                      "",
		`[{"key":"a","value":{"base64":"/w=="},"revision":2,"version":1}]`:                "a=\xff",
		`[{"key":"a","value":"1","lease":7}]`:                                             "a=1 note: Keys with a lease, as in line 1…",
		`[{"key":"db/","flags":0,"value":""},{"key":"db/host","flags":0,"value":"bG9j"}]`: "db/= db/host=loc",
		`[{"LockIndex":0,"Key":"a","Flags":42,"Value":null}]`:                             "a= note: Flags, as in line 1, are left out.",
		`{"header":{"revision":2},"kvs":[{"key":"YQ==","value":"MQ=="},{"key":"Yg=="}]}`:  "a=1 b=",
		`{"more":true,"kvs":[{"mod_revision":2,"key":"YQ==","value":"MQ=="}]}`:            "a=1 note: etcd has more keys…",
		`{"header":{"cluster_id":1,"member_id":2,"revision":1,"raft_term":2}}`:            "",
		`{"header":{"revision":2},"kvs":[{"key":"YQ=="},{"key":"Yg=="}]}`:                 "error: line 1: no key has a value…",
		`[{"key":"a","flags":0,"value":"not base64"}]`:                                    "error: line 1: the record has \"flags\"…",
		`[{"key":"a","flags":"0","value":"MQ=="}]`:                                        "error: line 1: \"flags\" is not a number…",
		`{"key":"a","value":"b"}`:                                                         "error: line 1: the object may be one key…",
		"{\"a\":{\"x\":1},\n\"a\":{\"y\":2}}":                                             `error: line 2: duplicate name "a"`,
		"{\n\"a\":1,\n}":                                                                  "error: line 2: JSON allows no comma after the last item",
		"\n// note\n{}":                                                                   "error: line 2: JSON has no comments",
		"{\n\"a\":007}":                                                                   "error: line 2: invalid JSON…",
		"{\n\"a\":\"\\ud800\"}":                                                           "error: line 2: invalid JSON…",
		"{\n\"a\":\"Z\xfcrich\"}":                                                         "error: line 2: byte 0xfc is not UTF-8…",
		"{\n\"a\":[1":                                                                     "error: line 2: the file ends within…",
		"[{\"key\":\"a\",\"value\":1}":                                                    "error: line 1: the file ends within…",
		"{\"a\":1}\n{\"b\":2}":                                                            "error: line 2: more follows the object…",
		"[\n1]":                                                                           "error: line 2: expected {…",
		"1":                                                                               "error: line 1: expected an object or a list",
		" \n":                                                                             "error: the file is empty",
		"```json\n{}\n```":                                                                "error: line 1: ``` is the code fence…",
		`{"kv_backup":1,"cluster_id":"5e"}`:                                               "error: the file is a backup; `restore` loads it",
		strings.Repeat(`{"a":`, 101):                                                      "error: line 1: the nesting is deeper than 100 levels",
		`{"` + strings.Repeat("a", 4096) + `":[1]}`:                                       "error: line 1: the names above this level…",
	})
}

func TestJSONLines(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 100_000)
	check(t, keyfile.JSONLines, map[string]string{
		"{\"key\":\"a\",\"value\":1.10}\n\n {\"Value\":{\"x\": [1]},\"KEY\":7}": `a=1.10 7={"x": [1]}`,
		`{"key":"a","value":"` + long + `"}`:                                    "a=" + long,
		`{"key":"a","value":"1","why":2}`:                                       `a=1 note: Only keys and values are imported, not "why" in line 1.`,
		"":                                                                      "",
		"{\"key\":\"a\",\"value\":1}\n{\"key\":\"b\"}":                          `error: line 2: key "b" has no value…`,
		"{\"key\":\"a\",\"value\":1}\n{\"key\":\"b\",":                          "error: line 2: the file ends within…",
		"\n\n{\"a\":1}":                                                         "error: line 3: the object has no key…",
		`{"key_hex":"61","value_base64":"/w=="}`:                                "a=\xff",
		`{"key":"a","Key":"b","value":1}`:                                       `error: line 1: duplicate name "Key"`,
		`{"key":"a","value":{"base64":"?"}}`:                                    "error: line 1: the value is not valid…",
	})
}

func TestYAML(t *testing.T) {
	t.Parallel()
	laughs := "a0: &a0 [x,x,x,x,x,x,x,x,x,x]\n"
	for i := range 9 {
		laughs += fmt.Sprintf("a%d: &a%[1]d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*a%d,", i), 10))
	}
	check(t, keyfile.YAML, map[string]string{
		"# c\n---\nv: 1.10\nz: 007\nno: no\nn: 12345678901234567890\nd: 2026-01-02\nx: $x\nnil: ~\nempty:\n---\n": "v=1.10 z=007 no=no n=12345678901234567890 d=2026-01-02 x=$x nil=~ empty=",
		"db:\n  hosts: [a, b]\n  none: []\n  pem: |\n    x\n    y\n":                                              "db/hosts/0=a db/hosts/1=b db/none=[] db/pem=x\ny\n",
		"a: &a {x: 1, y: 2}\nb:\n  <<: *a\n  y: 3\nc: *a\n":                                                       "a/x=1 a/y=2 b/y=3 b/x=1 c/x=1 c/y=2",
		"a: !!binary |\n  /w\n  ==\nb: !!str 1":                                                                   "a=\xff b=1",
		"a:\n  x: 1\na:\n  y: 2":                                                                                  `error: line 3: duplicate key "a", which is also in line 1`,
		"a: 1\n---\nb: 2":                                                                                         "error: line 3: a second document begins…",
		"- a":                                                                                                     "error: line 1: expected a mapping…",
		"a:\n\tb: 1":                                                                                              "error: line 2: found character that cannot start any token; line 2 is indented with a tab…",
		"a:\n  b:\u00a01":                                                                                         "error: line 2: a no-break space is neither…",
		"a:\n\u00a0\u00a0b: 1":                                                                                    "error: line 2: a no-break space is neither…",
		"a:\n  b:\u00a01\n  c: 2":                                                                                 "error: line 3: mapping values are not allowed in this context; line 2 has a no-break space…",
		"a: 1\nb: !Ref x":                                                                                         "error: line 2: the meaning of the tag !Ref is not known…",
		"a: {{ x }}":                                                                                              "error: line 1: a list or a mapping cannot be a key…",
		"a: 1\nb: Z\xfcrich":                                                                                      "error: line 2: byte 0xfc is not UTF-8…",
		"a: &a {b: *a}":                                                                                           "error: line 1: the nesting is deeper than 100 levels",
		"a: &a {<<: *a}":                                                                                          "error: line 1: the nesting is deeper than 100 levels",
		laughs:                                                                                                    "error: line 5: the aliases expand to more than 100000 nodes…",
		"a: " + strings.Repeat("x", 4<<20):                                                                        "error: YAML is limited to 4 MiB…",
	})
}

func TestCSV(t *testing.T) {
	t.Parallel()
	check(t, keyfile.CSV, map[string]string{
		"key,value\na,1.10\nb,007\nc,=1+1\nd,'x\ne, y \nf,\n#g,\"1,\"\"2\"\"\n3\"":        "a=1.10 b=007 c==1+1 d='x e= y  f= #g=1,\"2\"\n3",
		"sep=;\r\nKey;VALUE;\r\n;;\r\na;1,5;\r\n  \r\nb;2;":                               "a=1,5 b=2",
		"\xff\xfek\x00e\x00y\x00\t\x00v\x00a\x00l\x00u\x00e\x00\n\x00a\x00\t\x00\xfc\x00": "a=ü",
		"key, value\na, \"1, 2\"":                     "a=1, 2",
		"Settings,\n,\nkey,value\na,1":                "a=1 note: What is above the header in line 3 is left out.",
		"Settings, March\nkey,value\na,1":             "a=1 note: What is above…",
		"# Exported: today\n,Value ,Name\n0,1,a":      "a=1",
		"key,name,value\na,b,1":                       `a=1 note: Only keys and values are imported, not the other columns: name.`,
		"key,value (escaped)\n'=a,'\\\\\\xff\nb,c\\d": "=a=\\\xff b=c\\d",
		"key,key_base64,value,value_base64\na,,,/w==": "a=\xff",
		"key,value\n":                       "",
		"":                                  "error: the file is empty",
		"a,1\nb,2":                          "error: line 1: no header names the columns…",
		"a,1\nkey,value\nb,2":               "error: line 1: this may be a key or a title…",
		"key,value,Value\na,1,2":            `error: line 1: two columns are named "value"`,
		"title\nkey,value\na,1,5":           "error: line 3: the row has more cells than the header…",
		"key,value\na,\"1\n2\"\nb;2":        "error: line 4: expected a key and a value, separated by ','",
		"key,value\n,1":                     "error: line 2: the key is empty",
		"key,value\na,1\nKey,Value":         "error: line 3: the row is a second header…",
		"title\nkey,value\na,\"1\nb,2\nc,3": "error: line 3: extraneous or missing \"…",
		"key,value\na,5\" disk":             "error: line 2: bare \"…",
		"key,value\na,1\nb,Z\xfcrich":       "error: line 3: byte 0xfc is not UTF-8…",
		"key,value\na,\xc3":                 "error: line 2: byte 0xc3 is not UTF-8…",
		"key,value (escaped)\na,'C:\\dir":   "error: line 2: a cell that begins with ' has an invalid escape…",
		"PK\x03\x04":                        "error: the file is not text…",
	})
}

func TestEnv(t *testing.T) {
	t.Parallel()
	check(t, keyfile.Env, map[string]string{
		"# c\n\nexport A=1.10\nB = a b  # c\nC=$x#y\nD=\nE= # c\nF=C:\\new\nG=a=b\nH=#f00": "A=1.10 B=a b C=$x#y D= E= F=C:\\new G=a=b H=#f00",
		"A='it'\\''s\n# $x\\n' # c\nB=\"${x} \\\"\\n\\d\"\nexport=1":                       "A=it's\n# $x\\n B=${x} \"\n\\d export=1",
		"A='x\nkey,value\n'": "A=x\nkey,value\n",
		"A=1\nB":             `error: line 2: expected NAME=value, but found "B"`,
		"A=1\n[section]":     "error: line 2: expected NAME=value…",
		"A=1\nB=\"x\nC=2":    "error: line 2: the quote is not closed",
		"A='it's'":           `error: line 1: "s'" follows the closing quote…`,
		"A=1\nB=2\rC=3\n":    "error: line 2: a carriage return…",
		"A=1\nB=Z\xfcrich\n": "error: line 2: byte 0xfc is not UTF-8…",
	})
}

func TestRecognizes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, head string
		want       bool
	}{
		{"a.csv", "a,1", true}, {"-", "\ufeffa: 1", true}, {"-", "put a 1", false},
		{"a.jsonl", "", false}, {"a.jsonl", `{"cluster":"kv","kv_backup":1}`, false}, {"a.json", "\x1f\x8b", false},
	} {
		if got := keyfile.Recognizes(c.name, []byte(c.head)); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestUnknownFormat(t *testing.T) {
	t.Parallel()
	check(t, "", map[string]string{
		"put a 1\n":                  "error: the file is not recognized…",
		"a: |\n  key,value\n  x,1\n": "error: the file may be CSV or YAML…",
	})
	for name, want := range map[string]keyfile.Format{"a/B.CSV": keyfile.CSV, ".env": keyfile.Env, "x/.env.local": keyfile.Env, "a.yml": keyfile.YAML, "a.txt": "", "-": ""} {
		if got := keyfile.FormatOf(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

// No file makes a parser panic, and each key comes with a line of the file.
func FuzzRead(f *testing.F) {
	for _, seed := range []string{
		`{"a":{"b":[1,null]}}`, `[{"key":"a","flags":0,"value":"MQ=="}]`, `{"header":{},"kvs":[{"key":"YQ=="}]}`, `{"key":"a","value":{"base64":""}}`,
		"a: &a {x: !!binary MQ==}\nb: {<<: [*a]}", "title\n\nkey;value (escaped)\n'a\\x00;\"1\n\"", "export A='a'\\''\n' # c\nB=\"\\n\"",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, file string) {
		for _, format := range append(formats, "") {
			for r, err := range keyfile.Read(strings.NewReader(file), format, func(string) {}) {
				if err == nil && (r.Line < 1 || r.Line > len(file)) {
					t.Errorf("%q: key %q is in line %d", format, r.Key, r.Line)
				}
			}
		}
	})
}
