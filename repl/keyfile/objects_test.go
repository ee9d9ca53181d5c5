package keyfile_test

import (
	"encoding/json"
	"strings"
	"testing"

	"kv/repl/keyfile"
)

func checkObjects(t *testing.T, format keyfile.Format, files map[string]string) {
	t.Helper()
	checkBoth(t, keyfile.Options{Format: format, KeyField: "id"}, files)
}

func TestJSONObjects(t *testing.T) {
	t.Parallel()
	checkObjects(t, keyfile.JSON, map[string]string{
		`[{"z": 1.10, "id": 12345678901234567890, "a": {"id": 1e3, "s": "\u00e9 <"}}]`: `12345678901234567890={"z":1.10,"id":12345678901234567890,"a":{"id":1e3,"s":"\u00e9 <"}}`,

		"{\"id\":\"a\"}\n{\"id\":\"b\",\"key\":1,\"value\":2}": `a={"id":"a"} b={"id":"b","key":1,"value":2}`,
		"[]":                                  "",
		"[{\"id\":1},\n{\"ID\":2,\n\"b\":3}]": `error: line 2: the object has no field "id", only "ID", "b"`,
		`{"users":[{"id":1}]}`:                `error: line 1: the object has no field "id", only "users"; if the objects are in one of its lists…`,
		`[{"id":null}]`:                       `error: line 1: the field "id" is neither a string nor a number…`,
		`[{"id":""}]`:                         `error: line 1: the field "id" is empty…`,
		"[{\"id\":1,\n\"id\":2}]":             `error: line 2: duplicate name "id"`,
		"[\n1]":                               `error: line 2: expected an object with the field "id"`,
		`[{"id":1}`:                           "error: line 1: the file ends within…",
	})
	checkObjects(t, keyfile.Env, map[string]string{"id=1": "error: -key-field is for CSV…"})
}

func TestCSVObjects(t *testing.T) {
	t.Parallel()
	checkObjects(t, keyfile.CSV, map[string]string{
		"name,id,n\n\"O'Neill, \"\"K\"\"\",007,1.10\n,8,": `007={"name":"O'Neill, \"K\"","id":"007","n":"1.10"} 8={"name":"","id":"8","n":""}`,

		"Users\n\nID; Name\n1; a\n;\n": `1={"ID":"1","Name":"a"} note: What is above the header in line 3 is left out.`,
		"ID\tid\n1\t2":                 `2={"ID":"1","id":"2"}`,
		"id\n1":                        `1={"id":"1"}`,
		",id,\n0,a,":                   `a={"id":"a"} note: Column 1 has no name and is left out.`,
		"a;b\n1;2":                     `error: line 1: no column is named "id"; the first row has "a", "b"`,
		"a,b\nid,2":                    "error: line 1: this may be a key or a title…",
		"id,a,a\n1,2,3":                `error: line 1: two columns are named "a"`,
		"id,a\n1":                      "error: line 2: the row has 1 of the 2 cells of the header",
		"id,a\n1,2,3":                  "error: line 2: the row has more cells than the header…",
		"id,a\n ,2":                    `error: line 2: the cell in column "id" is empty…`,
		"id,a\n1,2\nid,a":              "error: line 3: the row is a second header…",
	})
}

func TestYAMLObjects(t *testing.T) {
	t.Parallel()
	checkObjects(t, keyfile.YAML, map[string]string{
		"- id: 007\n  v: [1.10, 1e3, 0x1F, '1', no, True, ~, 2026-01-02, 123456789012345678901234567890]": `007={"id":"007",` +
			`"v":[1.10,1e3,"0x1F","1","no",true,null,"2026-01-02",123456789012345678901234567890]}`,

		"- &a {id: 1, b: {}}\n- {id: 2, <<: *a}": `1={"id":1,"b":{}} 2={"id":2,"b":{}}`,
		"id: a\nb: !!binary /w==":                `a={"id":"a","b":"/w=="}`,
		"- id: 1\n- name: b":                     `error: line 2: the object has no field "id", only "name"`,
		"- &a {id: 1, b: *a}":                    "error: line 1: the nesting is deeper than 100 levels",
	})
}

// Each value is a JSON object.
func FuzzObjects(f *testing.F) {
	for _, seed := range []string{`[{"id":1,"a":[{}]}]`, "title\n\nid;a\n1;\"x\n\"", "- &a {id: 1, b: [~, !!int 1, !!binary MQ==]}\n- {<<: *a, id: x}"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, file string) {
		for _, format := range []keyfile.Format{keyfile.JSON, keyfile.CSV, keyfile.YAML, ""} {
			for r, err := range keyfile.Read(strings.NewReader(file), keyfile.Options{Format: format, KeyField: "id"}, func(string) {}) {
				if err == nil && (r.Key == "" || !json.Valid(r.Value) || r.Value[0] != '{' || r.Line < 1 || r.Line > len(file)) {
					t.Errorf("%q: key %q in line %d has the value %s", format, r.Key, r.Line, r.Value)
				}
			}
		}
	})
}
