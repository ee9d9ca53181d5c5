package keyfile_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"kv/repl/keyfile"
)

// read returns the keys of a file as "KEY=VALUE KEY=VALUE", followed by the notes, or the error.
func read(o keyfile.Options, file string) string {
	return show(func(note func(string)) keyfile.Records { return keyfile.Read(strings.NewReader(file), o, note) })
}

func show(read func(note func(string)) keyfile.Records) string {
	var all, notes []string
	for r, err := range read(func(text string) { notes = append(notes, "note: "+text) }) {
		if err != nil {
			return "error: " + err.Error()
		}
		if !r.Unread {
			all = append(all, r.Key+"="+string(r.Value))
		}
	}
	return strings.Join(append(all, notes...), " ")
}

// matches compares a result. A want that ends with … is a prefix.
func matches(got, want string) bool {
	prefix, cut := strings.CutSuffix(want, "…")
	return got == want || cut && strings.HasPrefix(got, prefix)
}

// checkAs reads files with options.
func checkAs(t *testing.T, o keyfile.Options, files map[string]string) {
	t.Helper()
	for file, want := range files {
		if got := read(o, file); !matches(got, want) {
			t.Errorf("%.200q as %+v\n got %.300s\nwant %.300s", file, o, got, want)
		}
	}
}

// checkBoth reads files with options and, unless that is an error, also without their format.
func checkBoth(t *testing.T, o keyfile.Options, files map[string]string) {
	t.Helper()
	checkAs(t, o, files)
	maps.DeleteFunc(files, func(_, want string) bool { return strings.HasPrefix(want, "error: ") })
	o.Format = ""
	checkAs(t, o, files)
}

func check(t *testing.T, format keyfile.Format, files map[string]string) {
	t.Helper()
	checkBoth(t, keyfile.Options{Format: format}, files)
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
		`[{"key":"db/","flags":0,"value":""},{"key":"db/host","flags":0,"value":"bG9j"}]`: "db/= db/host=loc",
		`[{"LockIndex":0,"Key":"a","Flags":42,"Value":null}]`:                             "a= note: Flags, as in line 1, are left out.",
		`{"header":{"revision":2},"kvs":[{"key":"YQ==","value":"MQ=="},{"key":"Yg=="}]}`:  "a=1 b=",
		`{"more":true,"kvs":[{"mod_revision":2,"key":"YQ==","value":"MQ=="}]}`:            "a=1 note: etcd has more keys…",
		`{"header":{"cluster_id":1,"member_id":2,"revision":1,"raft_term":2}}`:            "",
		`{"header":{"revision":2},"kvs":[{"key":"YQ=="},{"key":"Yg=="}]}`:                 "error: line 1: no key has a value…",
		`[{"key":"a","flags":0,"value":"not base64"}]`:                                    "error: line 1: the file has \"flags\"…",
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
		`{"key":"a","value":"1","ttl":-1}`:                                      `a=1`,

		`{"key":"a","value":"1","why":2}`: `a=1 note: Only keys and values are imported, not "why" in line 1.`,
		"":                                "",
		"{\"key\":\"a\",\"value\":1}\n{\"key\":\"b\"}": `error: line 2: key "b" has no value…`,
		"{\"key\":\"a\",\"value\":1}\n{\"key\":\"b\",": "error: line 2: the file ends within…",
		"\n\n{\"a\":1}":                          "error: line 3: the object has no key…",
		`{"key_hex":"61","value_base64":"/w=="}`: "a=\xff",
		`{"key":"a","Key":"b","value":1}`:        `error: line 1: duplicate name "Key"`,
		`{"key":"a","value":{"base64":"?"}}`:     "error: line 1: the value is not valid…",
	})
}

// The reason is the same in each release of Go, and names none of its types.
func TestInvalidBase64(t *testing.T) {
	t.Parallel()
	const reason = " is not valid: illegal base64 data at input byte 1"
	check(t, keyfile.JSONLines, map[string]string{
		`{"key":"b","value":{"base64":"/=="}}`: "error: line 1: the value" + reason,
		`{"key":{"base64":"/=="},"value":"b"}`: "error: line 1: the key" + reason,
		`{"key":"b","value_base64":"/=="}`:     "error: line 1: the value_base64" + reason,
	})
}

func TestInvalidEncodingNamesNothingOfGo(t *testing.T) {
	t.Parallel()
	check(t, keyfile.JSONLines, map[string]string{
		`{"key":"b","value":{"Base64":5,"base64":""}}`: "error: line 1: the value is not valid: duplicate name…",
		`{"key":"b","value_hex":"a"}`:                  "error: line 1: the value_hex is not valid: odd length…",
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
		"Parameter,Value,Unit\na,1,s":                 "a=1 note: Only keys and values are imported, not the other columns: unit.",
		"value;setting_name\n1;a":                     "a=1",
		"sep=;\nparameter;value\na;1":                 "a=1",
		"Setting,Value\n\nkey,value\na,1":             "a=1 note: What is above…",
		"flag,value\na,1":                             `a=1 note: Line 1 is read as the header, with the keys in column "flag".`,
		"time,host,value\n1,a,2":                      "error: line 1: no header names the columns…",
		"parameter,value\na,1\nparameter,value":       "error: line 3: the row is a second header…",
		"key,value\n":                                 "",
		"":                                            "error: the file is empty",
		"a,1\nb,2":                                    "error: line 1: no header names the columns…",
		"a,1\nkey,value\nb,2":                         "error: line 1: this may be a key or a title…",
		"key,value,Value\na,1,2":                      `error: line 1: two columns are named "value"`,
		"title\nkey,value\na,1,5":                     "error: line 3: the row has more cells than the header…",
		"key,value\na,\"1\n2\"\nb;2":                  "error: line 4: expected a key and a value, separated by ','",
		"key,value\n,1":                               "error: line 2: the key is empty",
		"key,value\na,1\nKey,Value":                   "error: line 3: the row is a second header…",
		"title\nkey,value\na,\"1\nb,2\nc,3":           "error: line 3: extraneous or missing \"…",
		"key,value\na,5\" disk":                       "error: line 2: bare \"…",
		"key,value\na,1\nb,Z\xfcrich":                 "error: line 3: byte 0xfc is not UTF-8…",
		"key,value\na,\xc3":                           "error: line 2: byte 0xc3 is not UTF-8…",
		"key,value (escaped)\na,'C:\\dir":             "error: line 2: a cell that begins with ' has an invalid escape…",
		"PK\x03\x04":                                  "error: the file is not text…",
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
		`["a"]`:                      "error: line 1: expected {…",
		"a: |\n  setting,value\n":    "a=setting,value\n",
		"A='\n[section]\n'\n":        "A=\n[section]\n",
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
		"a.b = [1, {c = 0x1F}]\n[[d.e]]\nf = '''\n'''\n[d.e.g]", "! c\na\\ b : \\u00e9\\\n  x\xe9", "- id: 1\n  b: &b [~]\n- {id: x, c: *b}\n---\na: 1",
		"a: &a {x: !!binary MQ==}\nb: {<<: [*a]}", "title\n\nkey;value (escaped)\n'a\\x00;\"1\n\"", "export A='a'\\''\n' # c\nB=\"\\n\"",
	} {
		f.Add(seed)
	}
	f.Add("A=`a #b`\nB=`\n`")
	f.Add("a: \"\\/\"\nb: *c")
	f.Fuzz(func(t *testing.T, file string) {
		for format := range strings.SplitSeq(keyfile.ReadFormats+"|", "|") {
			for r, err := range keyfile.Read(strings.NewReader(file), keyfile.Options{Format: keyfile.Format(format)}, func(string) {}) {
				if err == nil && (r.Line < 1 || r.Line > len(file)) {
					t.Errorf("%q: key %q is in line %d", format, r.Key, r.Line)
				}
			}
		}
	})
}

func TestConsul(t *testing.T) {
	t.Parallel()
	const noFlags = `[{"key":"greeting","value":"aGVsbG8="},{"key":"port","value":"ODA4MA=="}]`
	const plain = `[{"Key":"env","Flags":0,"Value":"prod"},{"Key":"a/","Flags":0,"Value":null}]`
	checkAs(t, keyfile.Options{}, map[string]string{noFlags: "error: all values look like base64…"})
	checkAs(t, keyfile.Options{Format: keyfile.JSON}, map[string]string{noFlags: "greeting=aGVsbG8= port=ODA4MA=="})
	checkAs(t, keyfile.Options{Format: keyfile.ConsulPlain}, map[string]string{plain: "env=prod a/="})
	many := strings.Repeat(`{"key":"a","value":"AAAA"}`+"\n", 10_000)
	check(t, keyfile.JSON, map[string]string{
		`[{"key":"a","value":"MQ==","mod_revision":2}]`: "a=MQ==",

		plain: `error: the file has "flags" like an export of Consul, but plain words…`,

		`[{"key":"a","flags":0,"value":"/w=="}]`: "a=\xff",
		`[{"key":"a","flags":0,"value":"MQ=="},{"key":"b","value":"Mg=="},{"key":"c","value":"AAEC"}]`: "a=1 b=2 " +
			"c=\x00\x01\x02",
		`[{"key":"port","value":"8080"}]`: "port=8080",
		`[{"key":"a","value":"MQ=="},{"key":"b","flags":0,"value":"Mg=="},{"key":"c","value":"Mw=="}]`: "a=1 b=2 c=3",
		`[{"key":"a","value":"x"},` + "\n" + `{"key":"b","flags":0,"value":"Mg=="}]`:                   `error: line 1: the file has "flags"…`,
	})
	check(t, keyfile.JSONLines, map[string]string{many + `{"key":"b","flags":0,"value":""}`: `error: line 10001: the record has "flags"…`})
	checkAs(t, keyfile.Options{Format: keyfile.Consul}, map[string]string{
		noFlags:                       "greeting=hello port=8080",
		plain:                         "env=\xa6\xba\x1d a/=",
		`[{"key":"a/","value":null}]`: "a/=",
		`[{"key":"a","value":"x"}]`:   "error: line 1: the value is not base64…",
	})
}

func TestDocument(t *testing.T) {
	t.Parallel()
	const file = "---\n# empty\n---\na: 1\n---\n- b\n---\nc: 3\n---\n"
	for document, want := range []string{
		"error: line 6: a second document begins; the file has 3, so choose one with -document 1 to -document 3",
		"a=1", "error: line 6: expected a mapping…", "c=3", "error: there is no document 4; the file has 3",
	} {
		checkAs(t, keyfile.Options{Document: uint64(document)}, map[string]string{file: want})
	}
	checkAs(t, keyfile.Options{Document: 1}, map[string]string{"{}": "error: -document is for YAML, but the file is read as JSON"})
}

func TestForeignFormats(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, file, want string }{
		{"a.ini", "[db]\nport=1", "error: the file is INI, which `import` does not read; put its values in quotes…"},
		{"", "; settings\n[db]\nhost=a", "error: the file is INI…"},
		{"", "[db]\nhost=a", "error: line 2: invalid TOML…"},
		{"a.ini", "a=1", "a=1"},
		{"a.ini", "a=1 ; one", "error: the file is INI…"},
		{"a.tfvars", "a = \"x y\"\nb = 2", "a=x y b=2"},
		{"a.tfvars", "a = [1]", "error: the file is HCL…"},
		{"a.jsonc", `{"a":1}`, "a=1"},
		{"a.properties", `{\rtf1\ansi`, "error: the file is not text: it is rich text…"},
		{"a.properties", `<?xml version="1.0"?>`, `error: line 1: "<?xml version=…`},
		{"", `<?xml version="1.0"?><a/>`, "error: the file is XML or HTML…"},
		{"a.tfvars", "a = {\n}", "error: the file is HCL…"},
		{"", "# c\njob \"a\" {\n}", "error: the file is HCL…"},
		{"a.jsonc", "// c\n{}", "error: the file is JSON5…"},
		{"a.json", "SQLite format 3\x00\x10", "error: the file is an SQLite database…"},
		{"a.db", strings.Repeat("\x00", 16) + "\xed\xda\x0c\xed", "error: the file is an etcd snapshot…"},
		{"", "a.csv" + strings.Repeat("\x00", 252) + "ustar\x00", "error: the file is a tar archive…"},
		{"a.xlsx", "PK\x03\x04", "error: the file is not text: it is a ZIP archive or a document such as .xlsx…"},
		{"", "REDIS0011=1", "REDIS0011=1"},
	} {
		checkAs(t, keyfile.Options{Name: c.name}, map[string]string{c.file: c.want})
	}
}

// TestEnvBackquotes: no value keeps the backquotes that Node.js takes for quotes.
func TestEnvBackquotes(t *testing.T) {
	t.Parallel()
	const refused = "error: line 2: backquotes are quotes for Node.js…"
	check(t, keyfile.Env, map[string]string{
		"A=1\nNOTE=`order #12`":     refused,
		"A=1\nB=`x\nC=2`":           refused,
		"A=1\nB=`x\n# y\n# z`\nC=2": refused,
		"A=1\nB=`x\ny\n`":           refused,
		"A=1\nB=`date` # now":       refused,
		"A=x`y":                     "A=x`y",
		"A='`order #12`'":           "A=`order #12`",
	})
}

func TestYAMLEscapedSlash(t *testing.T) {
	t.Parallel()
	check(t, keyfile.YAML, map[string]string{
		`url: "http:\/\/x"`:                        "url=http://x",
		`"a\/b": ["\\/", "\\\/", 'c\/', d\/ ] #\/`: `a/b/0=\/ a/b/1=\/ a/b/2=c\/ a/b/3=d\/`,
		"a: |\n  \"\\/\"\n":                        "a=\"\\/\"\n",
	})
}

func TestYAMLErrorsHaveLines(t *testing.T) {
	t.Parallel()
	block := "# c\n\ndb:\n" + strings.Repeat("  a: [1,\n    2]\n", 16) + "  b:\n"
	check(t, keyfile.YAML, map[string]string{
		block + "    c: 1\n   d: 2\ne: 3\n":               "error: line 38: did not find expected key",
		block + "  - 1\n  c\ne: 3\n":                      "error: line 38: could not find expected ':'",
		block + "    c: 'x\ne: 3\n":                       "error: line 37: found unexpected end of stream",
		block + "    c: \"x\" y\ne: 3\n":                  "error: line 37: did not find expected key",
		block + "    [x\n    ,'y'\n    ,'z' 'w'\n    ]\n": "error: line 39: did not find expected ',' or ']'",
		"%YAML 1.2\n---\na: 1\n":                          "a=1",
		"# c\n%YAML 1.2\n---\na: |\n  %YAML 1.2\n":        "a=%YAML 1.2\n",
		`a: "\q"`:             "error: line 1: found unknown escape character",
		"a: b: c\nd: 1":       "error: line 1: mapping values are not allowed…",
		"a: 1\nb: *x\nc: 2":   "error: line 2: unknown anchor…",
		"a: 1\nb: 2\nc: \x7f": "error: line 3: control characters are not allowed",
	})
}

// The parser notices these mistakes in a later line, or knows no line.
func TestYAMLErrorsNameTheCause(t *testing.T) {
	t.Parallel()
	check(t, keyfile.YAML, map[string]string{
		"a: 1\nb\n\n  c: 2\n":        "error: line 2: could not find expected ':'",
		"a:\n  b: [1, 2\nc:\n  d: 3": "error: line 3: did not find expected ',' or ']'",
		"a: [\n  1\n]: b":            "error: line 3: mapping values are not allowed…",
		"üüüüüüüü: 1\r\nb\r\n  c: 2": "error: line 2: could not find expected ':'",
		"a: üüüüüüüü\nb: c: d\ne: [": "error: line 2: mapping values are not allowed…",
		"a: 1\nb: [1, 2\n":           "error: line 2: did not find expected ',' or ']'",
		"a: üüüü\nb: \x1b\nc: 3\n":   "error: line 2: control characters are not allowed",
		"a: 1\nb: \uffff\n":          "error: line 2: control characters are not allowed",
	})
}

func TestYAMLAliases(t *testing.T) {
	t.Parallel()
	checkAs(t, keyfile.Options{Document: 2}, map[string]string{"a: &x 1\n---\nb: *x": "b=1"})
	// Nearly all nodes come from aliases, which the parser's own limit would refuse.
	file := "a: &a [" + strings.Repeat("x,", 300) + "]\nb: [" + strings.Repeat("*a,", 300) + "]"
	check(t, keyfile.YAML, map[string]string{file: "a/0=x a/1=x…"})
}

func TestJSONAsYAML(t *testing.T) {
	t.Parallel()
	checkAs(t, keyfile.Options{Format: keyfile.YAML}, map[string]string{
		"{\n\"a\": [1, {\"b\":\"\\/\"}]\n}\n": "a/0=1 a/1/b=/",
		"{\n\"a\": 1,\n\"a\": 2}":             `error: line 3: duplicate key "a", which is also in line 2`,
		"# c\n---\n{a: 1,\na: 2}":             `error: line 4: duplicate key "a", which is also in line 3`,
		"{{ a }}: 1":                          "error: line 1: a list or a mapping cannot be a key…",
		"[1]":                                 "error: line 1: expected a mapping…",
	})
}

func TestCSVCells(t *testing.T) {
	t.Parallel()
	const padded = `error: line 2: the key "a   " has white space around it…`
	check(t, keyfile.CSV, map[string]string{"key , value\na   , 1": padded, "key,value (escaped)\n'a ,1": "a =1"})
	checkAs(t, keyfile.Options{KeyField: "id"}, map[string]string{"id  , n\na   , 1": padded})
	commas := strings.Repeat(",", 100_000)
	check(t, keyfile.CSV, map[string]string{
		"key,value\na,\"1\n2\"\n" + commas + "\n":         "error: line 4: the row has more than 100000 cells",
		"key,value\na,\"" + commas + "\"":                 "a=" + commas,
		"key,value\n" + commas[1:] + "\na,1" + commas[2:]: "a=1",
	})
}

// Without a name or -format, a line that likely formats read differently is refused.
func TestGuessedFormat(t *testing.T) {
	t.Parallel()
	const refused = "error: line 1: the meaning of this line depends on the file's format; give "
	checkAs(t, keyfile.Options{}, map[string]string{
		"db.password=pass #1":       refused + "-format properties or -format env",
		"password=pass #1":          refused + "-format properties or -format env",
		`dir=C:\\data`:              refused + "-format properties or -format env",
		`URL=jdbc\:h2`:              refused + "-format properties or -format env",
		`db.name="shop"`:            refused + "-format toml or -format properties or -format env",
		`hosts = ["a", "b"]`:        refused + "-format toml…",
		`name = "caf\u00e9"`:        refused + "-format toml…",
		"text = '''\na'''":          refused + "-format toml…",
		"db.password: pass #1":      refused + "-format properties or -format yaml",
		"db.port=5432\nname='a #1'": "db.port=5432 name=a #1",
		"PORT=80 # c\nHOSTS=[1]":    "PORT=80 HOSTS=[1]",
		"export port=80 # c":        "port=80",
		"port: 80 # c":              "port=80",
		"a.b: 1 # c\nd:\n  e: 2":    "a.b=1 d/e=2",
	})
}

// No key with a lease or a time to live becomes permanent without DropLease.
func TestLease(t *testing.T) {
	t.Parallel()
	for _, file := range []string{
		`{"key":"a","value":"1","lease":7}`,
		`{"key":"a","ttl":300,"value":"1"}`,
		`{"key":"a","value":"1","expires_at":"2030-01-01"}`,
		`[{"Key":"a","Flags":0,"Value":"MQ==","Session":"adf4238a"}]`,
		`{"header":{},"kvs":[{"key":"YQ==","value":"MQ==","lease":7587869}]}`,
		"key,value,lease\na,1,7",
		"TTL;Key;Value\n60;a;1",
	} {
		if got := read(keyfile.Options{}, file); !strings.Contains(got, "give -drop-lease") {
			t.Errorf("%s is read as %s", file, got)
		}
		checkAs(t, keyfile.Options{DropLease: true}, map[string]string{file: "a=1"})
	}
	checkAs(t, keyfile.Options{}, map[string]string{
		`{"key":"a","value":"1","lease":null}`:             "a=1",
		"key,value,lease\na,1,\nb,2,0\nc,3":                "a=1 b=2 c=3",
		`{"key":"a","value":"1","lease":7,"lease_id":"7"}`: "error: line 1: the key expires…",
	})
}

// TestListing reads the output of `list -o csv`, also that of earlier releases.
func TestListing(t *testing.T) {
	t.Parallel()
	const header = "key,key_base64,value,value_base64,mod_revision,lease\n"
	check(t, keyfile.CSV, map[string]string{
		header + "a,,,'+A==,2,\nb,,,+A==,2,":           "a=\xf8 b=\xf8",
		header + "a,,'=1,PTE=,2,\nb,,=1,PTE=,2,":       "a==1 b==1",
		header + "key,,value,,2,\n\" \",,1,,2,":        "key=value  =1",
		header + "a,,edited,PTE=,2,":                   `error: line 2: the value "edited" differs from its base64…`,
		header + "a,,,?,2,":                            "error: line 2: the value is not base64…",
		header + "a,,1,,2,\n" + header:                 "error: line 3: the row is a second header…",
		header + "a,,,,2,\nb,,,,2,":                    "error: no key has a value…",
		"key_hex,value_hex,revision\n61,31,2\n62,ff,2": "a=1 b=\xff",
		"key_hex,value_hex\n61,3":                      "error: line 2: the value is not hexadecimal…",
	})
	check(t, keyfile.JSONLines, map[string]string{
		`{"key":"a","value":null,"mod_revision":2}`: `error: line 1: key "a" has no value, as in the output of…`,
	})
}
